package layers

import (
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// layers lists the top-level directories from the bottom up. spec only embeds files.
var layers = []string{"spec", "internal", "impl", "checker", "fuzz"}

// The tests of impl and checker may import upward, because they need runs and their judges.
func TestImportsPointDownward(t *testing.T) {
	for _, f := range goFiles(t) {
		require.Contains(t, layers, topOf(f.pkg), "%s is in no layer", f.name)
		if isBelow(f.pkg, "checker/command") || f.isTest && !isBelow(f.pkg, "internal") {
			continue
		}
		for _, imported := range f.imports {
			if slices.Index(layers, topOf(imported)) > slices.Index(layers, topOf(f.pkg)) {
				t.Errorf("%s imports %s, which is in a higher layer", f.name, imported)
			}
			// The program check must not be a way around the rule.
			if isBelow(imported, "checker/command") && f.pkg != "checker/cmd/check" {
				t.Errorf("%s imports %s, which may import every layer", f.name, imported)
			}
		}
	}
}

// The proof covers the code of impl/paxos, and would not cover what that code imports.
func TestProtocolImportsNothingOfOurs(t *testing.T) {
	assert.Empty(t, importGraph(t).dependencies(t, "impl/paxos"))
}

// The Go specification is written from the TLA+ specification alone, and the sequential models
// judge the state machines. So they share no code with the implementation or with the checkers.
func TestModelsImportNothingOfOurs(t *testing.T) {
	graph := importGraph(t)
	assert.Empty(t, graph.dependencies(t, "checker/model"))
	assert.Empty(t, graph.dependencies(t, "checker/internal/sequential"))
}

// These would otherwise be compiled again after each edit of the protocol. And the explorer judges
// the protocol's code by package stategraph, so the two must share no code.
func TestSpecificationAndProverDoNotImportProtocol(t *testing.T) {
	graph := importGraph(t)
	for _, pkg := range []string{
		"checker/tlc", "checker/internal/cmd/prove", "checker/internal/cmd/modelcheck",
		"checker/internal/cmd/suite", "checker/internal/stategraph",
	} {
		assert.NotContains(t, graph.dependencies(t, pkg), "impl/paxos", pkg)
	}
}

// An oracle never calls what it judges. A checker may use the protocol, the state machines and the
// formats of what a run records.
func TestCheckersImportNoSimulatorOrServer(t *testing.T) {
	allowed := []string{
		"impl/paxos", "impl/bank", "impl/kv", "impl/batch",
		"impl/wire", "impl/journal", "impl/trace", "impl/trace/ballots", "impl/member/fullsim/tally",
	}
	// These programs produce runs, and hand them to the checkers.
	programs := []string{
		"checker/cmd", "checker/command", "checker/playground",
		"checker/internal/cmd/playmutant", "checker/internal/playback",
	}

	graph := importGraph(t)
	for pkg := range graph {
		if !isBelow(pkg, "checker") || isBelow(pkg, programs...) {
			continue
		}
		for _, used := range graph.dependencies(t, pkg) {
			// A checker can reach impl/internal only through one of the other packages.
			if isBelow(used, "impl") && !isBelow(used, "impl/internal") && !slices.Contains(allowed, used) {
				t.Errorf("%s depends on %s", pkg, used)
			}
		}
	}
}

// topOf returns the top-level directory of a package.
func topOf(pkg string) string {
	top, _, _ := strings.Cut(pkg, "/")
	return top
}

// isBelow reports whether a package is one of the directories, or lies below one.
func isBelow(pkg string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(pkg+"/", dir+"/") })
}

// A graph has the imports of each package, without those of its tests.
type graph map[string][]string

func importGraph(t *testing.T) graph {
	g := graph{}
	for _, f := range goFiles(t) {
		if !f.isTest {
			g[f.pkg] = append(g[f.pkg], f.imports...)
		}
	}
	return g
}

// dependencies returns the packages that pkg imports, directly or not.
func (g graph) dependencies(t *testing.T, pkg string) []string {
	_, exists := g[pkg]
	require.True(t, exists, "there is no package %s", pkg)

	found := map[string]bool{}
	var visit func(pkg string)
	visit = func(pkg string) {
		for _, imported := range g[pkg] {
			if !found[imported] {
				found[imported] = true
				visit(imported)
			}
		}
	}
	visit(pkg)
	return slices.Sorted(maps.Keys(found))
}

// A goFile is a source file. All its paths are relative to the root of the module.
type goFile struct {
	name    string
	pkg     string
	isTest  bool
	imports []string // only the packages of this module
}

// goFiles returns the files of this module, for every platform. It reads them itself, because the
// cache of go test would not notice a change that only go list has seen.
func goFiles(t *testing.T) (files []goFile) {
	err := testenv.WalkProject(testenv.Root(), func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isOutsideModule(name):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), testenv.Path(name), nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		f := goFile{name: name, pkg: path.Dir(name), isTest: strings.HasSuffix(name, "_test.go")}
		for _, spec := range parsed.Imports {
			if imported, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "multipaxos/"); ours {
				f.imports = append(f.imports, imported)
			}
		}
		files = append(files, f)
		return nil
	})
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(files, func(f goFile) bool { return len(f.imports) > 0 }), "found no imports")
	return files
}

// isOutsideModule reports whether the go command omits a directory from ./... .
func isOutsideModule(dir string) bool {
	_, err := os.Stat(testenv.Path(path.Join(dir, "go.mod")))
	return err == nil || path.Base(dir) == "testdata" || strings.HasPrefix(path.Base(dir), "_")
}
