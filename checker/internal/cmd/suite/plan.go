package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/layers"
	"multipaxos/internal/testutil/testenv"
)

// This file chooses the packages that the part "test" tests. A plain make check tests the
// reference, and each other package that a change reaches (see inputs.go). If it cannot tell what
// has changed, it tests all packages.

// mainBranch has passed CI, so a package that is the same as on this branch needs no new test.
const mainBranch = "origin/main"

// alwaysTested lists the tools that are tested with the reference, because a change of the protocol
// or of the specification often breaks them.
var alwaysTested = []string{"impl/wire", "impl/disk", "checker/tracetlc", "internal/layers", "internal/mutant"}

var (
	// protocolFile matches the protocol and its specification. Nearly all packages depend on these
	// files, and the checks of the reference judge them, so a change of them selects no package.
	// spec/service is not among them, because it specifies the server.
	protocolFile = regexp.MustCompile(
		`^(impl/paxos/[^/]+\.go|spec/((models|flaws|reads|proof)/)?[^/]+\.(tla|cfg|proof))$`)

	// buildFile matches the files that can change the result of any test.
	buildFile = regexp.MustCompile(`^(go\.(mod|sum|work)|Makefile)$|^internal/make/`)
)

// isPlainCheck reports whether the arguments allow leaving out the unchanged packages.
func isPlainCheck(args []string) bool {
	return slices.Equal(args, []string{"check"}) && os.Getenv("CI") == ""
}

// planTests gives the part "test" its packages, if that part is selected. If wantsAll is false, and
// all packages must be tested nevertheless, it returns the reason.
func planTests(selected []part, wantsAll bool) (reason error) {
	i := slices.IndexFunc(selected, func(p part) bool { return p.name == "test" })
	if i < 0 {
		return nil
	}
	changed, reason := changedFiles()
	if j := slices.IndexFunc(changed, buildFile.MatchString); j >= 0 {
		reason = fmt.Errorf("%s has changed", changed[j])
	}
	selected[i].changedModules = separateModules(changed)
	m, err := loadModule()
	if err != nil {
		return err // The part keeps its script, which tests all packages.
	}
	dirs, leftOut := m.choose(changed, wantsAll || reason != nil)
	if slices.ContainsFunc(selected, func(p part) bool { return p.name == "paxos" }) {
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "impl/paxos" })
	}
	selected[i].script = overlap + allTests(testenv.Commit, "'./"+strings.Join(dirs, " ./")+"'")
	selected[i].leftOut = leftOut
	if wantsAll {
		return nil
	}
	return reason
}

// choose returns the directories of the packages to test. The packages with a changed file come
// first, because they are the likeliest to fail. leftOut counts the packages with tests that only
// all would add.
func (m module) choose(changed []string, all bool) (dirs []string, leftOut int) {
	changed = slices.DeleteFunc(slices.Clone(changed), protocolFile.MatchString)
	var edited, others []string
	for _, dir := range m.dirs {
		switch {
		case slices.ContainsFunc(changed, func(file string) bool { return m.owner(file) == dir }):
			edited = append(edited, dir)
		case layers.ClassOf(dir) == layers.Reference || slices.Contains(alwaysTested, dir) || m.reaches(changed, dir):
			others = append(others, dir)
		case isLeftToCI(dir): // Not even all includes it.
		case all:
			others = append(others, dir)
		case len(m.packages[dir].testFiles()) > 0:
			leftOut++
		}
	}
	return append(edited, others...), leftOut
}

func isLeftToCI(dir string) bool {
	return slices.ContainsFunc(strings.Fields(packagesLeftToCI), func(pattern string) bool {
		tree, isTree := strings.CutSuffix(strings.TrimPrefix(pattern, "./"), "/...")
		return dir == tree || isTree && strings.HasPrefix(dir, tree+"/")
	})
}

// separateModules returns the directories of the other Go modules that hold one of the files.
func separateModules(files []string) (dirs []string) {
	for _, file := range files {
		file, _, _ = strings.Cut(file, "/testdata/") // A module there is only the input of a test.
		for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
			if _, err := os.Stat(path.Join(dir, "go.mod")); err == nil {
				dirs = append(dirs, dir)
				break
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// changedFiles lists the files that differ from the merge base with mainBranch, whether they are
// committed, uncommitted or untracked. It lists a moved file under both names.
func changedFiles() ([]string, error) {
	// Without cat-file, a copy that an enclosing repository ignores would never seem to change.
	const script = `base=$(git merge-base HEAD refs/remotes/` + mainBranch + `)
		git cat-file -e "$base:./go.mod"
		git diff -z --name-only --no-renames --relative "$base" --
		git ls-files -z --others --exclude-standard`
	output, err := exec.Command("sh", "-ec", script).Output()
	if err != nil {
		return nil, errors.New("git cannot compare this directory with " + mainBranch)
	}
	return strings.FieldsFunc(string(output), func(r rune) bool { return r == 0 }), nil
}
