package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file finds the inputs of a package's tests: the code that they import or build, the files
// that this code embeds, and the files that the tests read. All of that comes from the source, so
// there is no list that could go stale. Where the source does not show which file a test reads, the
// test counts as reading every file.
//
// A pattern is a path from the module's root, in the syntax of path.Match. A pattern that matches a
// directory covers all files below it.

// everyFile is the pattern that covers the whole checkout.
const everyFile = "*"

// A module has the packages below the working directory.
type module struct {
	path     string
	dirs     []string              // of the packages in ./...
	packages map[string]*goPackage // by directory; also the packages in testdata that code imports
}

// A goPackage is a package as go list describes it.
type goPackage struct {
	ImportPath string
	Module     struct {
		Path string
		Main bool
	}
	DepOnly                            bool // the package is not in ./...
	Imports, TestImports, XTestImports []string
	GoFiles, TestGoFiles, XTestGoFiles []string
	EmbedPatterns                      []string
}

func (p *goPackage) testFiles() []string { return slices.Concat(p.TestGoFiles, p.XTestGoFiles) }

func loadModule() (module, error) {
	output, err := exec.Command("go", "list", "-deps", "-json=ImportPath,Module,DepOnly,Imports,TestImports,"+
		"XTestImports,GoFiles,TestGoFiles,XTestGoFiles,EmbedPatterns", "./...").Output()
	if err != nil {
		return module{}, errors.New("go list ./... fails")
	}
	m := module{packages: map[string]*goPackage{}}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		p := new(goPackage)
		if err := decoder.Decode(p); err != nil {
			return module{}, fmt.Errorf("the output of go list is unreadable: %w", err)
		}
		if !p.Module.Main {
			continue
		}
		m.path = p.Module.Path
		dir := path.Join(".", strings.TrimPrefix(p.ImportPath, m.path))
		m.packages[dir] = p
		if !p.DepOnly {
			m.dirs = append(m.dirs, dir)
		}
	}
	slices.Sort(m.dirs)
	return m, nil
}

// owner returns the directory of the nearest package that holds a file, or ".".
func (m module) owner(file string) string {
	dir := path.Dir(file)
	for dir != "." && m.packages[dir] == nil {
		dir = path.Dir(dir)
	}
	return dir
}

// onlyForItsPackage matches the files that cannot affect an importer, unless they are embedded.
var onlyForItsPackage = regexp.MustCompile(`_test\.go$|\.md$|/testdata/`)

// reaches reports whether one of the files is an input of the tests in dir.
func (m module) reaches(files []string, dir string) bool {
	if len(files) == 0 {
		return false
	}
	code, patterns := m.inputs(dir)
	return slices.ContainsFunc(files, func(file string) bool {
		owner := m.owner(file)
		return covers(patterns, file) || code[owner] && !onlyForItsPackage.MatchString(strings.TrimPrefix(file, owner))
	})
}

// inputs returns the packages whose code the tests in dir use, and patterns for their other inputs.
func (m module) inputs(dir string) (code map[string]bool, patterns []string) {
	p := m.packages[dir]
	code, patterns = map[string]bool{}, []string{dir}
	for _, name := range p.testFiles() {
		patterns = append(patterns, m.namedIn(path.Join(dir, name), dir)...)
	}
	// A test may compile a program of its testdata, whose imports go list does not show.
	_ = filepath.WalkDir(path.Join(dir, "testdata"), func(file string, _ fs.DirEntry, _ error) error {
		if path.Ext(file) == ".go" {
			patterns = append(patterns, m.namedIn(file, dir)...)
		}
		return nil // Most packages have no testdata.
	})

	// A test that names the directory of a package may build that package.
	imports := slices.Concat(p.TestImports, p.XTestImports)
	for _, other := range m.dirs {
		if covers(patterns, other) {
			imports = append(imports, m.packages[other].ImportPath)
		}
	}
	for i := 0; i < len(imports); i++ {
		used, isOurs := strings.CutPrefix(imports[i], m.path+"/")
		if !isOurs || code[used] {
			continue
		}
		code[used] = true
		q := m.packages[used]
		if q == nil { // The package has been deleted, or lies in testdata and only tests import it.
			return code, []string{everyFile}
		}
		imports = append(imports, q.Imports...)
		for _, embedded := range q.EmbedPatterns {
			patterns = append(patterns, path.Join(used, strings.TrimPrefix(embedded, "all:")))
		}
		if slices.Contains(q.Imports, m.path+"/internal/testutil/testenv") { // It may read for the tests.
			for _, name := range q.GoFiles {
				patterns = append(patterns, m.namedIn(path.Join(used, name), dir)...)
			}
		}
	}
	return code, patterns
}

// covers reports whether a pattern matches the file, or a directory above the file.
func covers(patterns []string, file string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		for name := file; name != "."; name = path.Dir(name) {
			if matches, err := path.Match(pattern, name); matches || err != nil {
				return true
			}
		}
		return pattern == "."
	})
}

// namedIn returns patterns for what a Go file may read or build, in a test that runs in dir.
func (m module) namedIn(file, dir string) (patterns []string) {
	syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		return []string{everyFile}
	}
	ast.Inspect(syntax, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.ImportSpec:
			if node.Name != nil && strings.HasSuffix(node.Path.Value, `/testenv"`) {
				patterns = append(patterns, everyFile) // The cases below would miss the other name.
			}
			return strings.Contains(file, "/testdata/") // go list has the imports of the other files.
		case *ast.FuncDecl:
			return !isForLaterLevel(node)
		case *ast.CallExpr:
			if nameOf(node.Fun) == "testenv.Path" && len(node.Args) == 1 {
				patterns = append(patterns, path.Clean(patternFor(node.Args[0])))
				return false
			}
		case *ast.SelectorExpr:
			switch nameOf(node) {
			case "testenv.Root", "testenv.Path", "os.Getwd", "runtime.Caller":
				patterns = append(patterns, everyFile)
			}
		case *ast.BasicLit:
			text, _ := strconv.Unquote(node.Value) // It is empty for a number.
			patterns = append(patterns, m.namedInText(text, dir)...)
		}
		return true
	})
	return patterns
}

var pathInText = regexp.MustCompile(`[\w./*-]+`)

// namedInText returns patterns for the import paths in a string, and for the paths that leave dir.
func (m module) namedInText(text, dir string) (patterns []string) {
	for _, word := range pathInText.FindAllString(text, -1) {
		if pkg, isOurs := strings.CutPrefix(word, m.path+"/"); isOurs {
			patterns = append(patterns, path.Clean(strings.TrimRight(pkg, "."))) // as in impl/...
		} else if text == ".." || strings.HasSuffix(word, "../") || strings.HasSuffix(word, "/..") {
			patterns = append(patterns, everyFile) // The rest of the path is in another string.
		} else if strings.HasPrefix(word, "../") {
			patterns = append(patterns, path.Join(dir, strings.TrimRight(word, "."))+"*")
		}
	}
	return patterns
}

// patternFor returns a pattern for the paths that an expression may yield, such as docs/* for
// "docs/"+name.
func patternFor(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return strings.TrimSuffix(patternFor(e.X), "*") + "*"
	}
	return everyFile
}

// isForLaterLevel reports whether a function begins by skipping itself at the commit level.
func isForLaterLevel(f *ast.FuncDecl) bool {
	if f.Body == nil || len(f.Body.List) == 0 {
		return false
	}
	first, ok := f.Body.List[0].(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := first.X.(*ast.CallExpr)
	return ok && nameOf(call.Fun) == "testenv.Need" && len(call.Args) == 2 &&
		slices.Contains([]string{"testenv.CI", "testenv.Release"}, nameOf(call.Args[1]))
}

// nameOf returns the text of a qualified name such as os.Getwd, or "" for another expression.
func nameOf(e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok {
			return pkg.Name + "." + selector.Sel.Name
		}
	}
	return ""
}
