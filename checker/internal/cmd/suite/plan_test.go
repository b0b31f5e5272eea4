package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// inModule makes a new module "m" with the given files the working directory. A Go file gets its
// package clause here.
func inModule(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module m\n\ngo 1.27\n")
	for name, text := range files {
		write(t, name, text)
	}
}

func write(t *testing.T, name, text string) {
	if filepath.Ext(name) == ".go" {
		text = "package p\n" + text
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
}

// inClone makes a small clone the working directory. Its packages have the classes of the real
// packages with their names.
func inClone(t *testing.T) {
	testenv.NeedProgram(t, "git")
	for _, variable := range os.Environ() { // A hook of git would point these at the user's repository.
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "GIT_") {
			t.Setenv(name, "")
			require.NoError(t, os.Unsetenv(name))
		}
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	inModule(t, map[string]string{
		"impl/paxos/a.go": "", "impl/sim/a.go": "", "impl/wire/a.go": "",
		"impl/member/a.go": `import _ "m/impl/paxos"`, "impl/member/a_test.go": "", "impl/member/testdata/ä b": "data",
		"checker/nodes/a_test.go": "", "checker/explore/a_test.go": "",
	})
	sh(t, `git init -q -b main; git config user.name t; git config user.email t@example.org
		git add .; git commit -qm base; git update-ref refs/remotes/origin/main HEAD`)
}

func sh(t *testing.T, script string) {
	output, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", output)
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
		noBase    = "git cannot compare this directory with origin/main"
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

		"echo >> impl/member/a.go; git commit -qam edit":                                {server, 1, ""},
		"git mv impl/member/testdata checker/nodes":                                     {all, 0, ""},
		"git checkout -q -t -b b; git rm -qr impl/member/testdata; git commit -qm edit": {server, 1, ""},
		// Only the remote has changed.
		"echo >> impl/member/a.go; git commit -qam edit; git update-ref refs/remotes/origin/main HEAD; " +
			"git reset -q --hard HEAD~": {reference, 2, ""},

		"echo >> go.mod": {all, 0, "go.mod has changed"},
		"touch Makefile": {all, 0, "Makefile has changed"},
		"mkdir -p internal/make; touch internal/make/a.mk": {all, 0, "internal/make/a.mk has changed"},
		"rm -rf .git": {all, 0, noBase},
		"git update-ref -d refs/remotes/origin/main":           {all, 0, noBase},
		"git checkout -q --orphan b; git commit -qm unrelated": {all, 0, noBase},
	} {
		t.Run(script, func(t *testing.T) {
			inClone(t)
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
	inClone(t)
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
	inClone(t)
	write(t, "impl/peers/go.mod", "module peers\n")
	write(t, "impl/examples/go.mod", "module examples\n")
	sh(t, "git add .; git commit -qm modules; git update-ref refs/remotes/origin/main HEAD")
	for _, file := range []string{"impl/peers/a/a.go", "impl/peers/a/testdata/b", "impl/member/testdata/go.mod"} {
		write(t, file, "")
	}
	selected, err := selectParts(parts, []string{"test"})
	require.NoError(t, err)
	require.NoError(t, planTests(selected, false))
	assert.Equal(t, []string{"impl/peers"}, selected[0].changedModules)
}

func TestCopyThatGitIgnoresHasNoBase(t *testing.T) {
	inClone(t)
	sh(t, "mkdir copy; cp -R go.mod impl copy; echo copy > .git/info/exclude")
	t.Chdir("copy")
	_, err := changedFiles()
	assert.Error(t, err)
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
	always, leftOut := m.choose(nil, false)
	assert.Subset(t, always, alwaysTested)
	assert.Subset(t, always, strings.Fields("impl/paxos impl/sim checker/model checker/refine fuzz fuzz/runs"))
	assert.NotContains(t, always, "impl/member")
	assert.Positive(t, leftOut)

	protocol := strings.Fields("impl/paxos/acceptor.go spec/Paxos.tla spec/models/a.cfg spec/proof/a.proof")
	dirs, _ := m.choose(protocol, false)
	assert.Equal(t, always, dirs)

	for file, want := range map[string]string{
		"impl/internal/member/router/a.go": "impl/internal/member/router impl/member impl/member/fullsim impl/command",
		"impl/journal/testdata/v2.journal": "impl/journal checker/refine/journalmerge",
		"impl/paxos/testdata/a.txt":        "impl/scenario",
		"spec/service/Service.tla":         "checker/refine/journalmerge",
		"docs/reference/http.md":           "internal/manual impl/httpapi",
	} {
		dirs, _ := m.choose([]string{file}, false)
		assert.Subset(t, dirs, strings.Fields(want), file)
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
