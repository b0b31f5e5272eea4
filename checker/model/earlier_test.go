package model

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Only earlier.go reads the flags for earlier versions, and no rule bypasses its overrides.
func TestHandlersKnowNoEarlierVersion(t *testing.T) {
	flags := []string{"Earlier", "FixedVoters", "Version4", "Version5", "Version6", "Version7", "Version9",
		"Version10", "Version11", "Version12"}
	names, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	var functions []*ast.FuncDecl
	var overridden []string
	for _, name := range names {
		if name == "earlier.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok {
				functions = append(functions, f)
				if isCurrentRule(f) {
					overridden = append(overridden, f.Name.Name)
				}
			}
		}
	}
	require.NotEmpty(t, overridden)
	for _, f := range functions {
		for node := range ast.Preorder(f) {
			if s, ok := node.(*ast.SelectorExpr); ok {
				assert.NotContains(t, flags, s.Sel.Name, "%s reads a flag", f.Name)
				bypasses := isCurrentRule(f) && types.ExprString(s.X) == "c" && slices.Contains(overridden, s.Sel.Name)
				assert.False(t, bypasses, "%s must call %s through c.Config", f.Name, s.Sel)
			}
		}
	}
}

func isCurrentRule(f *ast.FuncDecl) bool {
	return f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "current"
}
