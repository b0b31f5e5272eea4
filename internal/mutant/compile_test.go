package mutant

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/internal/testutil/testenv"
)

// TestMutantsCompile type-checks the packages that each mutant edits. After a rename, a diff may
// still apply although it does not compile, and many mutants are built only before a release.
func TestMutantsCompile(t *testing.T) {
	testenv.Need(t, testenv.CI)
	project := newModule(projectRoot)
	for _, m := range projectMutants(t) {
		assert.NoError(t, project.typeCheck(m), m.Path)
	}
}

func TestStaleMutantIsDetected(t *testing.T) {
	example := newModule(writeFiles(t, map[string]string{
		"go.mod":       "module multipaxos\n",
		"a/a.go":       "package a\n\nconst A = 1\n",
		"a/a_test.go":  "package a\n\nconst inTest = A\n",
		"a/ignored.go": "//go:build ignore\n\npackage a\n",
		"b/b.go":       "package b\n\nimport \"multipaxos/a\"\n\nconst B = a.A\n",
	}))
	const addsName = "--- a/a.go\n@@\n const A = 1\n+const Added = 2\n"
	const usesName = "--- b/b.go\n@@\n-const B = a.A\n+const B = a.Added\n"
	assert.NoError(t, example.typeCheck(mustParse(t, "T", addsName+usesName)))

	for text, want := range map[string]string{
		usesName: "undefined: a.Added",
		"--- a/a_test.go\n@@\n const inTest = A\n+const _ = gone\n": "undefined: gone",
		"--- a/ignored.go\n@@\n package a\n+const _ = 1\n":          "a/ignored.go is in no package",
	} {
		assert.ErrorContains(t, example.typeCheck(mustParse(t, "T", text)), want)
	}
}

const importPrefix = "multipaxos/"

// A module has the unmodified packages and files, which all mutants share.
type module struct {
	root     string
	files    *token.FileSet
	listed   map[string]listedPackage // by import path
	parsed   map[string]*ast.File     // by path below root
	compiled types.Importer
}

// A listedPackage is the output of go list.
type listedPackage struct {
	ImportPath, Export         string
	GoFiles, TestGoFiles, Deps []string
}

func newModule(root string) *module {
	m := &module{root: root, files: token.NewFileSet(),
		listed: map[string]listedPackage{}, parsed: map[string]*ast.File{}}
	m.compiled = importer.ForCompiler(m.files, "gc", func(importPath string) (io.ReadCloser, error) {
		return os.Open(m.listed[importPath].Export)
	})
	return m
}

// list compiles a package and its dependencies, and describes the package. The build tag adds the
// files of the proof, which a mutant may edit.
func (m *module) list(importPath string) (listedPackage, error) {
	if p, ok := m.listed[importPath]; ok {
		return p, nil
	}
	var stderr strings.Builder
	cmd := exec.Command("go", "list", "-tags=proof", "-deps", "-export",
		"-json=ImportPath,Export,GoFiles,TestGoFiles,Deps", importPath)
	cmd.Dir, cmd.Stderr = m.root, &stderr
	output, err := cmd.Output()
	if err != nil {
		return listedPackage{}, fmt.Errorf("go list %s: %w: %s", importPath, err, &stderr)
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return p, err
		}
		m.listed[p.ImportPath] = p
	}
	return m.listed[importPath], nil
}

// typeCheck returns the first error in the Go packages that a mutant edits.
func (m *module) typeCheck(mutant Mutant) error {
	edited, err := mutant.Apply(m.root)
	if err != nil {
		return err
	}
	mutated := &mutatedModule{module: m, edited: edited, checked: map[string]*types.Package{}}
	for file := range edited {
		if path.Ext(file) == ".go" {
			mutated.packages = append(mutated.packages, importPrefix+path.Dir(file))
		}
	}
	for file := range edited {
		if path.Ext(file) != ".go" {
			continue
		}
		p, err := m.list(importPrefix + path.Dir(file))
		if err != nil {
			return err
		}
		if !slices.Contains(slices.Concat(p.GoFiles, p.TestGoFiles), path.Base(file)) {
			return fmt.Errorf("%s is in no package that this test checks", file)
		}
		if _, err := mutated.Import(p.ImportPath); err != nil {
			return err
		}
	}
	return nil
}

// A mutatedModule is a module with one mutant.
type mutatedModule struct {
	*module
	edited   map[string]string // texts, by path below root
	packages []string          // import paths of the edited files
	checked  map[string]*types.Package
}

// Import checks a package from its source if the mutant edits the package or one of its
// dependencies. Otherwise it reads the compiled package.
func (m *mutatedModule) Import(importPath string) (*types.Package, error) {
	if checked := m.checked[importPath]; checked != nil {
		return checked, nil
	}
	p, err := m.list(importPath)
	if err != nil {
		return nil, err
	}
	isEdited := func(importPath string) bool { return slices.Contains(m.packages, importPath) }
	if !isEdited(importPath) && !slices.ContainsFunc(p.Deps, isEdited) {
		return m.compiled.Import(importPath)
	}

	files, err := m.parsePackage(p)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: m}
	m.checked[importPath], err = config.Check(importPath, m.files, files, nil)
	return m.checked[importPath], err
}

// parsePackage parses the files of a package, with its tests if the mutant edits one of them.
func (m *mutatedModule) parsePackage(p listedPackage) ([]*ast.File, error) {
	dir, names := strings.TrimPrefix(p.ImportPath, importPrefix), p.GoFiles
	if slices.ContainsFunc(p.TestGoFiles, func(name string) bool { return m.edited[path.Join(dir, name)] != "" }) {
		names = slices.Concat(names, p.TestGoFiles)
	}
	var files []*ast.File
	for _, name := range names {
		file, err := m.parseFile(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

func (m *mutatedModule) parseFile(name string) (file *ast.File, err error) {
	if text, ok := m.edited[name]; ok {
		return parser.ParseFile(m.files, name, text, parser.SkipObjectResolution)
	}
	if m.parsed[name] == nil {
		m.parsed[name], err = parser.ParseFile(m.files, path.Join(m.root, name), nil, parser.SkipObjectResolution)
	}
	return m.parsed[name], err
}
