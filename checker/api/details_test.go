package main

import (
	"errors"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

const root = "../.."

// A released name stays for good, even in a package that is only an implementation detail. So those
// packages may export no name that the record lacks. Their structs may gain fields.
func TestImplementationDetailsGainNoNames(t *testing.T) {
	released := recordedNames(t)
	details := implementationDetails(t)
	require.NotEmpty(t, details)

	for dir, p := range details {
		for _, name := range exportedNames(t, p) {
			assert.True(t, released["multipaxos/"+dir+"."+name],
				"%s is not API, but exports the new name %s: unexport it, or move it below an internal/", dir, name)
		}
	}
}

// recordedNames returns the names in the record, as PATH.Name or PATH.Type.Member.
func recordedNames(t *testing.T) map[string]bool {
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, recordFile), nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imports[spec.Name.Name] = strings.Trim(spec.Path.Value, `"`)
	}

	// selected returns the first selector in a node, with the path of its package if it has one.
	selected := func(node ast.Node) string {
		for n := range ast.Preorder(node) {
			if s, ok := n.(*ast.SelectorExpr); ok {
				return imports[s.X.(*ast.Ident).Name] + "." + s.Sel.Name
			}
		}
		return ""
	}

	names := map[string]bool{}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			names[selected(n)] = true
		case *ast.FuncLit: // func(x pkg.Type) ... { return x.Member }
			names[selected(n.Type.Params)+selected(n.Body)] = true
		}
	}
	return names
}

// implementationDetails returns, by directory, the importable packages of this module whose first
// sentence calls them that. A test in checker/docs holds those sentences to the READMEs.
func implementationDetails(t *testing.T) map[string]*build.Package {
	tree, details := os.DirFS(root), map[string]*build.Package{}
	err := testenv.WalkProject(root, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || dir == "." {
			return err
		}
		_, noModule := fs.Stat(tree, path.Join(dir, "go.mod"))
		if noModule == nil || isInternal(dir) || entry.Name() == "testdata" {
			return fs.SkipDir
		}

		p, err := build.ImportDir(filepath.Join(root, dir), 0)
		if noGo := (*build.NoGoError)(nil); errors.As(err, &noGo) {
			return nil
		}
		if !p.IsCommand() && strings.Contains(p.Doc, "implementation detail") {
			details[dir] = p
		}
		return err
	})
	require.NoError(t, err)
	return details
}

// exportedNames returns what go doc lists for a package, with methods as Type.Method.
func exportedNames(t *testing.T, p *build.Package) (names []string) {
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, 0)
		require.NoError(t, err)
		files = append(files, file)
	}
	d, err := doc.NewFromFiles(fset, files, p.Dir)
	require.NoError(t, err)

	add := func(consts, vars []*doc.Value, funcs []*doc.Func) {
		for _, group := range append(consts, vars...) {
			for _, name := range group.Names {
				if token.IsExported(name) {
					names = append(names, name)
				}
			}
		}
		for _, f := range funcs {
			names = append(names, f.Name)
		}
	}
	add(d.Consts, d.Vars, d.Funcs)
	for _, typ := range d.Types {
		names = append(names, typ.Name)
		add(typ.Consts, typ.Vars, typ.Funcs)
		for _, m := range typ.Methods {
			names = append(names, typ.Name+"."+m.Name)
		}
	}
	return names
}
