package layers

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// CI runs on Linux, so code that only macOS compiles has never run. Such a file may hold only the
// system calls. Their logic belongs in a file that Linux compiles and tests.
func TestFilesOnlyForMacOSHaveNoLogic(t *testing.T) {
	isCompiled := func(system, name string) bool {
		context := build.Default
		context.GOOS = system
		matches, err := context.MatchFile(testenv.Path(path.Dir(name)), path.Base(name))
		require.NoError(t, err)
		return matches
	}
	checked := 0
	for _, f := range goFiles(t) {
		if f.isTest || isCompiled("linux", f.name) || !isCompiled("darwin", f.name) {
			continue
		}
		checked++
		for _, declaration := range parse(t, f.name).Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil && len(function.Body.List) > 0 {
				_, onlyReturns := function.Body.List[0].(*ast.ReturnStmt)
				assert.True(t, onlyReturns, "%s: %s must be a single return", f.name, function.Name)
			}
		}
	}
	require.NotZero(t, checked)
}

// A test on Linux cannot take a branch for another system, unless the system is a parameter.
func TestNameOfSystemIsOnlyPassedOn(t *testing.T) {
	for _, f := range goFiles(t) {
		if f.isTest {
			continue
		}
		ast.PreorderStack(parse(t, f.name), nil, func(node ast.Node, parents []ast.Node) bool {
			if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == "GOOS" {
				_, isArgument := parents[len(parents)-1].(*ast.CallExpr)
				assert.True(t, isArgument, "%s: pass runtime.GOOS to a function, and test that for each system", f.name)
			}
			return true
		})
	}
}

func parse(t *testing.T, name string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), testenv.Path(name), nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	return file
}
