package member_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/manual"
)

// parseComponents returns the source files of each package below this directory, without tests.
func parseComponents(t *testing.T) map[string][]*ast.File {
	paths, err := filepath.Glob("*/[^.]*.go")
	require.NoError(t, err)

	components := map[string][]*ast.File{}
	for _, path := range paths {
		name := filepath.Dir(path)
		if strings.HasSuffix(path, "_test.go") || name == "membertest" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		components[name] = append(components[name], file)
	}
	require.Contains(t, components, "router")
	return components
}

func importsOf(t *testing.T, files []*ast.File) (paths []string) {
	for _, file := range files {
		for _, spec := range file.Imports {
			path, err := strconv.Unquote(spec.Path.Value)
			require.NoError(t, err)
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// The picture in the README is the rule for imports, so the two cannot drift apart.
func TestImportsMatchThePicture(t *testing.T) {
	page, err := os.ReadFile("README.md")
	require.NoError(t, err)
	picture, err := manual.Section(string(page), "imports")
	require.NoError(t, err)
	rows := strings.Split(strings.Trim(picture, "`\n"), "\n")
	shared := strings.Fields(rows[len(rows)-1])

	components := parseComponents(t)
	var below []string
	for _, row := range slices.Backward(rows) {
		left, right, _ := strings.Cut(strings.ReplaceAll(row, "─", ""), "▶")
		names, arrows := strings.Fields(left), strings.Fields(right)
		for _, name := range names {
			var imported []string
			for _, path := range importsOf(t, components[name]) {
				if _, other, ok := strings.Cut(path, "/impl/internal/member/"); ok {
					assert.Contains(t, below, other, "%s imports a package that is not below it", name)
					imported = append(imported, other)
				}
			}
			imported = slices.DeleteFunc(imported, func(other string) bool { return slices.Contains(shared, other) })
			assert.ElementsMatch(t, arrows, imported, "the arrows of %s", name)
			assert.Contains(t, string(page), "| `"+name+"` |", "the table lacks %s", name)
			assert.FileExists(t, filepath.Join(name, "doc.go"))
		}
		below = append(below, names...)
	}
	assert.ElementsMatch(t, slices.Collect(maps.Keys(components)), below)
}

// A type with a constructor is a component. Nobody else may read or write its state.
func TestComponentsExportNoFields(t *testing.T) {
	for name, files := range parseComponents(t) {
		var constructed []string
		structs := map[string]*ast.StructType{}
		for _, file := range files {
			for node := range ast.Preorder(file) {
				switch n := node.(type) {
				case *ast.TypeSpec:
					structs[n.Name.Name], _ = n.Type.(*ast.StructType)
				case *ast.FuncDecl:
					if result := constructedType(n); result != "" {
						constructed = append(constructed, result)
					}
				}
			}
		}

		if name != "base" && name != "peermsg" {
			assert.NotEmpty(t, constructed, "%s has no constructor", name)
		}
		for _, typeName := range constructed {
			for _, field := range structs[typeName].Fields.List {
				isPrivate := len(field.Names) > 0 && !slices.ContainsFunc(field.Names, (*ast.Ident).IsExported)
				assert.True(t, isPrivate, "%s.%s exports or embeds a field %v", name, typeName, field.Names)
			}
		}
	}
}

// constructedType returns T for a function such as NewT or Open that returns a *T, or else "".
func constructedType(f *ast.FuncDecl) string {
	isConstructor := f.Recv == nil && (strings.HasPrefix(f.Name.Name, "New") || f.Name.Name == "Open")
	if isConstructor {
		if pointer, ok := f.Type.Results.List[0].Type.(*ast.StarExpr); ok {
			return pointer.X.(*ast.Ident).Name
		}
	}
	return ""
}

// The simulator can replay a run only if the event loop supplies all time and concurrency.
func TestComponentsHaveNoGoroutineLockClockOrSocket(t *testing.T) {
	clocks := []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}
	for name, files := range parseComponents(t) {
		for _, path := range importsOf(t, files) {
			assert.NotContains(t, []string{"sync", "net", "os"}, path, "%s imports it", name)
		}
		for _, file := range files {
			for node := range ast.Preorder(file) {
				switch n := node.(type) {
				case *ast.GoStmt:
					t.Errorf("%s starts a goroutine", name)
				case *ast.SelectorExpr:
					if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "time" {
						assert.NotContains(t, clocks, n.Sel.Name, "%s reads the clock", name)
					}
				}
			}
		}
	}
}
