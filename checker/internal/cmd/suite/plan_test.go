package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func write(t *testing.T, name, text string) {
	if filepath.Ext(name) == ".go" {
		text = "package p\n" + text
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
}

// inClone makes a repository with the module "m" the working directory, and commits the files. A
// Go file gets its package clause here.
func inClone(t *testing.T, files map[string]string) {
	t.Chdir(testenv.NewRepository(t))
	write(t, "go.mod", "module m\n\ngo 1.27\n")
	write(t, ".gitignore", ".bin\n")
	for name, text := range files {
		write(t, name, text)
	}
	sh(t, "mkdir .bin; git add .; git commit -qm base")
}

// smallProject has packages with the classes of the real packages of their names.
var smallProject = map[string]string{
	"impl/paxos/a.go": "", "impl/sim/a.go": "", "impl/wire/a.go": "",
	"impl/member/a.go": `import _ "m/impl/paxos"`, "impl/member/a_test.go": "", "impl/member/testdata/ä b": "data",
	"checker/nodes/a_test.go": "", "checker/explore/a_test.go": "",
}

func sh(t *testing.T, script string) string {
	output, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return string(output)
}

// planned returns the packages of the part "test", in their order.
func planned(t *testing.T, names string, wantsAll bool) (packages string, leftOut int, reason error) {
	selected, err := selectParts(parts, []string{names})
	require.NoError(t, err)
	reason = planTests(selected, wantsAll)
	test := selected[slices.IndexFunc(selected, func(p part) bool { return p.name == "test" })]
	_, packages, _ = strings.Cut(test.script, "packages=")
	packages, _, _ = strings.Cut(packages, ";")
	return strings.ReplaceAll(strings.Trim(packages, "'"), "./", ""), test.leftOut, reason
}

func TestPlanFollowsGit(t *testing.T) {
	const (
		reference = "impl/sim impl/wire" // impl/paxos has a part of its own
		server    = "impl/member " + reference
		all       = "checker/nodes impl/member " + reference
		noBase    = "git has no earlier commit of this directory to compare with"
		unknown   = " has changed, and belongs to no package"
		commit    = "echo >> impl/member/a.go; git commit -qam edit; "
		pass      = "git rev-parse HEAD > " + passedFile + "; "
	)
	for script, want := range map[string]struct {
		packages string
		leftOut  int
		reason   string
	}{
		"true":                       {reference, 2, ""},
		"echo >> impl/paxos/a.go":    {reference, 2, ""},
		"echo >> impl/member/a.go":   {server, 1, ""},
		"touch impl/member/new.txt":  {server, 1, ""},
		"rm impl/member/testdata/*":  {server, 1, ""},
		"touch checker/explore/data": {"checker/explore " + reference, 2, ""},

		"git mv impl/member/testdata checker/nodes":            {all, 0, ""},
		"mkdir docs; touch docs/a.png":                         {"checker/nodes " + reference, 1, ""},
		"git update-index --assume-unchanged impl/member/a.go": {server, 1, ""},
		"git update-index --skip-worktree impl/member/a.go":    {server, 1, ""},

		commit: {server, 1, ""},
		commit + "git update-ref refs/remotes/origin/main HEAD": {server, 1, ""},
		commit + pass: {reference, 2, ""},
		commit + pass + "git reset -q --hard HEAD~": {server, 1, ""},
		commit + "echo 0123abcd > " + passedFile:    {server, 1, ""},
		commit + "touch " + passedFile:              {server, 1, ""},

		"echo >> go.mod":     {all, 0, "go.mod" + unknown},
		"touch impl/new.txt": {all, 0, "impl/new.txt" + unknown},
		"rm -rf .git":        {all, 0, noBase},
		"rm -r .git/logs":    {all, 0, noBase},
	} {
		t.Run(script, func(t *testing.T) {
			inClone(t, smallProject)
			sh(t, script)
			packages, leftOut, reason := planned(t, "check", false)
			assert.Equal(t, want.packages, packages)
			assert.Equal(t, want.leftOut, leftOut)
			if want.reason == "" {
				assert.NoError(t, reason)
			} else {
				assert.EqualError(t, reason, want.reason)
			}
		})
	}
}

func TestPlanOfAllPackages(t *testing.T) {
	inClone(t, smallProject)
	packages, leftOut, reason := planned(t, "test", true)
	assert.Equal(t, "checker/nodes impl/member impl/paxos impl/sim impl/wire", packages)
	assert.Zero(t, leftOut)
	assert.NoError(t, reason)

	// It includes whatever a plain make check would test.
	write(t, "checker/explore/data", "")
	packages, _, _ = planned(t, "check", true)
	assert.Equal(t, "checker/explore checker/nodes impl/member impl/sim impl/wire", packages)

	write(t, "impl/member/a.go", "import (")
	packages, leftOut, reason = planned(t, "check", false)
	assert.Contains(t, packages, "$(go list ")
	assert.Zero(t, leftOut)
	assert.EqualError(t, reason, "go list ./... fails")
}

func TestPlanNamesChangedModules(t *testing.T) {
	inClone(t, smallProject)
	write(t, "impl/peers/go.mod", "module peers\n")
	write(t, "impl/examples/go.mod", "module examples\n")
	sh(t, "git add .; git commit -qm modules; git rev-parse HEAD > "+passedFile)
	for _, file := range []string{"impl/peers/a/a.go", "impl/peers/a/testdata/b", "impl/member/testdata/go.mod"} {
		write(t, file, "")
	}
	selected, err := selectParts(parts, []string{"test"})
	require.NoError(t, err)
	require.NoError(t, planTests(selected, false))
	assert.Equal(t, []string{"impl/peers"}, selected[0].changedModules)
}

func TestCopyThatGitIgnoresHasNoBase(t *testing.T) {
	inClone(t, smallProject)
	sh(t, "mkdir copy; cp -R go.mod impl copy; echo copy > .git/info/exclude")
	t.Chdir("copy")
	_, err := findBase()
	assert.Error(t, err)
}

func TestLinkedWorktreeHasBaseOfItsClone(t *testing.T) {
	inClone(t, smallProject)
	want, err := findBase()
	require.NoError(t, err)
	sh(t, "git commit -q --allow-empty -m untested; git worktree add -q .bin/linked")
	t.Chdir(".bin/linked")
	got, err := findBase()
	require.NoError(t, err)
	assert.Equal(t, want, got)
}

func TestOnlyPassWithCleanTreeIsRecorded(t *testing.T) {
	for _, c := range []struct{ before, meanwhile string }{
		{"echo >> go.mod", "git restore go.mod"},
		{"touch new", "true"},
		{"git update-index --assume-unchanged go.mod", "true"},
		{"true", "echo >> go.mod"},
		{"true", "echo >> go.mod; git commit -qam edit"},
	} {
		inClone(t, nil)
		sh(t, c.before)
		tested := cleanCommit()
		sh(t, c.meanwhile)
		recordPass(tested)
		assert.NoFileExists(t, passedFile, "%+v", c)
	}
}

func TestFileSelectsItsPackageAndImporters(t *testing.T) {
	m := module{
		"lib": {}, "lib/sub": {},
		"direct":   {imports: []string{"lib"}},
		"indirect": {imports: []string{"direct"}},
		"tester":   {testImports: []string{"indirect"}},
		"beyond":   {imports: []string{"tester"}},
		"embedder": {testImports: []string{"lib/sub/testdata"}},
	}
	for file, want := range map[string]string{
		"lib/a.go":               "lib direct indirect tester",
		"lib/testdata/a":         "lib direct indirect tester",
		"lib/a_test.go":          "lib",
		"lib/README.md":          "lib",
		"lib/sub/testdata/a.txt": "lib/sub embedder",
	} {
		assert.ElementsMatch(t, strings.Fields(want), chosen(m, file), file)
	}
}

// chosen returns the packages that a plain make check tests after a change of the files.
func chosen(m module, files ...string) []string {
	edited, reached, unknown := m.selectedBy(files)
	dirs, _ := m.choose(edited, reached, unknown != "")
	return dirs
}

func TestOnlyPlainCheckIsNarrow(t *testing.T) {
	t.Setenv("CI", "")
	assert.True(t, isPlainCheck([]string{"check"}))
	assert.False(t, isPlainCheck([]string{"build", "test"}))
	assert.False(t, isPlainCheck([]string{"check", "check-deep"}))
	t.Setenv("CI", "true")
	assert.False(t, isPlainCheck([]string{"check"}))
}

func TestChangesOfThisProjectSelectTheirTests(t *testing.T) {
	t.Chdir(testenv.Root())
	m, err := loadModule()
	require.NoError(t, err)
	always := chosen(m)
	assert.Subset(t, always, alwaysTested)
	assert.Subset(t, always, strings.Fields("impl/paxos impl/sim checker/model checker/refine fuzz fuzz/runs"))
	assert.NotContains(t, always, "impl/member")
	assert.Subset(t, chosen(m, "LICENSE"), scanners)
	for _, r := range readers {
		assert.Subset(t, slices.Collect(maps.Keys(m)), strings.Fields(r.packages))
	}

	protocol := strings.Fields("impl/paxos/acceptor.go spec/Paxos.tla spec/models/a.cfg spec/proof/a.proof")
	assert.Equal(t, always, chosen(m, protocol...))

	for file, want := range map[string]string{
		"impl/internal/member/router/a.go": "impl/internal/member/router impl/member impl/member/fullsim impl/command",
		"impl/journal/testdata/v2.journal": "impl/journal checker/refine/journalmerge",
		"impl/paxos/testdata/a.txt":        "impl/scenario",
		"spec/service/Service.tla":         "checker/refine/journalmerge",
		"docs/reference/http.md":           "internal/manual impl/httpapi",
	} {
		assert.Subset(t, chosen(m, file), strings.Fields(want), file)
	}

	// The table readers must keep up with the tests that read the files of other packages.
	reading := regexp.MustCompile(`testenv\.Path\("([^"]+)"`)
	choices := map[string][]string{} // by file
	for dir := range m {
		tests, err := filepath.Glob(dir + "/[^.]*_test.go")
		require.NoError(t, err)
		for _, test := range tests {
			source, err := os.ReadFile(test)
			require.NoError(t, err)
			for _, match := range reading.FindAllStringSubmatch(string(source), -1) {
				file := strings.ReplaceAll(match[1], "[^.]*", "a")
				if filepath.Ext(file) == "" {
					file = filepath.Join(file, "a")
				}
				if file == "spec/a" || protocolFile.MatchString(file) || m.owner(file) == dir {
					continue
				}
				if choices[file] == nil {
					choices[file] = chosen(m, file)
				}
				isChosen := slices.Contains(choices[file], dir)
				assert.True(t, isChosen || isLeftToCI(dir), "%s reads %s: add its package to readers", test, match[1])
			}
		}
	}
}

// The program check takes long to compile, and the tests of impl/paxos find most bugs.
func TestLikeliestFailureComesFirst(t *testing.T) {
	selected, err := selectParts(parts, []string{"check"})
	require.NoError(t, err)
	assert.Equal(t, "paxos", selected[0].name)
	isBuilt := false
	for _, p := range selected {
		assert.False(t, isBuilt && p.claim == modelChecked, "%s waits for the programs", p.name)
		assert.False(t, !isBuilt && strings.Contains(p.script, ".bin/"), "%s does not wait for the programs", p.name)
		isBuilt = isBuilt || p.name == "build"
	}

	selected, err = selectParts(parts, []string{"check check-deep"})
	require.NoError(t, err)
	assert.NotEqual(t, "paxos", selected[0].name, "CI would run these tests twice")
}

func TestPartSpecNeedsProgramCheckOnlyToDraw(t *testing.T) {
	selected, err := selectParts(parts, []string{"spec"})
	require.NoError(t, err)
	const small, large = "run ./checker/internal/cmd/modelcheck --tier ", "run ./checker/cmd/check spec --tier "
	for settings, want := range map[string]struct {
		commands string
		passes   bool
	}{
		"true":               {small + "smoke\n", true},
		"TIER=flaws":         {small + "flaws\n", true},
		"MODEL='S1 crash'":   {large + "smoke S1 crash\n", true},
		"MODEL=a FAILS=spec": {large + "smoke a\n", false},
		"FAILS=modelcheck":   {small + "smoke\n" + large + "smoke\n", false}, // even if the second run passes
	} {
		const fakeGo = `TIER= MODEL= FAILS=nothing; go() { echo "$*"; case "$*" in *$FAILS*) return 1;; esac; }; `
		output, err := exec.Command("sh", "-ec", fakeGo+settings+"; "+selected[0].script).Output()
		assert.Equal(t, want.commands, string(output), settings)
		assert.Equal(t, want.passes, err == nil, settings)
	}
}
