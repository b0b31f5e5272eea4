package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/layers"
	"multipaxos/internal/testutil/testenv"
)

// This file chooses the packages that the part "test" tests. A plain make check tests the
// reference, and what the files that have changed since the base (see base.go) select:
//
//   - A file of the protocol or its specification selects nothing.
//   - A file in or below the directory of a package selects that package. Unless the file is a test
//     or a page of text, it also selects the direct and indirect importers of the package.
//   - The table readers names further packages for some files.
//   - A file that belongs to no package, to no separate module and to no row of readers selects all
//     packages. Examples are go.mod and the Makefile.

// alwaysTested lists the tools that are tested with the reference, because a change of the protocol
// or of the specification often breaks them.
var alwaysTested = []string{"impl/wire", "impl/disk", "checker/tracetlc", "internal/layers", "internal/mutant"}

// scanners lists the packages whose tests read the whole project. Each changed file outside the
// protocol selects them.
var scanners = []string{
	"internal/manual", "internal/system/ospath", "internal/testutil/testenv", "internal/text/webpage",
}

// readers lists the packages whose tests read or build files that they do not import.
var readers = []struct {
	files    *regexp.Regexp
	packages string
}{
	{regexp.MustCompile(`^docs/|\.md$`), "checker/command checker/command/internal/vectors " +
		"checker/internal/codeproof checker/internal/coreproof checker/nodes checker/tlc " +
		"fuzz/zoo/score impl/command impl/httpapi impl/member/fullsim"},
	{regexp.MustCompile(`^histories/`), "checker/command checker/command/internal/filekind " +
		"checker/command/internal/transcribe checker/tracepage fuzz/internal/explain fuzz/savedrun fuzz/triage " +
		"impl/scenario"},
	{regexp.MustCompile(`^spec/`), "checker/command checker/internal/cmd/suite checker/internal/flawdocs " +
		"checker/internal/rules checker/refine/journalmerge checker/tlc"},
	{regexp.MustCompile(`^checker/playground/(lessons|challenges)/`), "checker/playground/session impl/scenario"},
	{regexp.MustCompile(`^checker/tlc/replay/testdata/`), "checker/command/internal/filekind"},
	{regexp.MustCompile(`^checker/tracetlc/`), "checker/tlc"},
	{regexp.MustCompile(`^impl/examples/`), "checker/command/internal/realcluster"},
	{regexp.MustCompile(`^fuzz/testdata/`), "checker/command fuzz/zoo"},
	{regexp.MustCompile(`^impl/(cmd/cluster|command)/`), "checker/command impl/command"},
}

// protocolFile matches the protocol and its specification. Nearly all packages depend on these
// files, and the checks of the reference judge them. spec/service is not among them, because it
// specifies the server.
var protocolFile = regexp.MustCompile(
	`^(impl/paxos/[^/]+\.go|spec/((models|flaws|reads|proof)/)?[^/]+\.(tla|cfg|proof))$`)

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
	test := &selected[i]
	var changed []string
	if test.base, reason = findBase(); reason == nil {
		changed, reason = changedFiles(test.base.commit)
	}
	for _, file := range changed {
		if dir := separateModule(file); dir != "" && !slices.Contains(test.changedModules, dir) {
			test.changedModules = append(test.changedModules, dir)
		}
	}
	m, err := loadModule()
	if err != nil {
		return err // The part keeps its script, which tests all packages.
	}
	edited, reached, unknown := m.selectedBy(changed)
	if unknown != "" {
		reason = fmt.Errorf("%s has changed, and belongs to no package", unknown)
	}
	dirs, leftOut := m.choose(edited, reached, wantsAll || reason != nil)
	if slices.ContainsFunc(selected, func(p part) bool { return p.name == "paxos" }) {
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "impl/paxos" })
	}
	test.script = overlap + allTests(testenv.Commit, "'./"+strings.Join(dirs, " ./")+"'")
	test.leftOut = leftOut
	if wantsAll {
		return nil
	}
	return reason
}

// selectedBy returns the packages that hold one of the files, the other packages that the files
// select, and the first file that selects all packages.
func (m module) selectedBy(files []string) (edited, reached []string, unknown string) {
	var imported []string
	for _, file := range files {
		if protocolFile.MatchString(file) {
			continue
		}
		reached = append(reached, scanners...)
		owner := m.owner(file)
		isKnown := owner != "" || separateModule(file) != ""
		for _, r := range readers {
			if r.files.MatchString(file) {
				reached, isKnown = append(reached, strings.Fields(r.packages)...), true
			}
		}
		if !isKnown {
			unknown = cmp.Or(unknown, file)
		}
		edited = append(edited, owner)
		if !strings.HasSuffix(file, "_test.go") && !strings.HasSuffix(file, ".md") {
			imported = append(imported, owner)
		}
	}
	slices.Sort(imported)
	return edited, append(reached, m.importers(slices.Compact(imported))...), unknown
}

// choose returns the directories of the packages to test. The edited packages come first, because
// they are the likeliest to fail. leftOut counts the packages with tests that only all would add.
func (m module) choose(edited, reached []string, all bool) (dirs []string, leftOut int) {
	var others []string
	for _, dir := range slices.Sorted(maps.Keys(m)) {
		switch {
		case slices.Contains(edited, dir):
			dirs = append(dirs, dir)
		case layers.ClassOf(dir) == layers.Reference, slices.Contains(alwaysTested, dir), slices.Contains(reached, dir):
			others = append(others, dir)
		case isLeftToCI(dir): // Not even all includes it.
		case all:
			others = append(others, dir)
		case m[dir].hasTests:
			leftOut++
		}
	}
	return append(dirs, others...), leftOut
}

func isLeftToCI(dir string) bool {
	return slices.ContainsFunc(strings.Fields(packagesLeftToCI), func(pattern string) bool {
		tree, isTree := strings.CutSuffix(strings.TrimPrefix(pattern, "./"), "/...")
		return dir == tree || isTree && strings.HasPrefix(dir, tree+"/")
	})
}
