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

// Only earlier.go asks for the version of a trace, so the other files have today's rules alone.
// Only earlier.go calls a method of today, so no caller applies today's rule to an old trace.
func TestHandlersKnowNoEarlierVersion(t *testing.T) {
	versionNames := []string{"today", "TraceVersion", "isUpTo", "HasFixedVoters", "LearnersHaveNoLog",
		"WelcomesWithLatestState"}
	names, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	require.Contains(t, names, "acceptor.go")
	for _, name := range names {
		if name == "earlier.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			forbidden := versionNames
			if f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "today" {
				forbidden = append(slices.Clip(forbidden), f.Recv.List[0].Names[0].Name) // the receiver is a today too
			}
			for node := range ast.Preorder(f.Body) {
				if id, ok := node.(*ast.Ident); ok {
					assert.NotContains(t, forbidden, id.Name, "in %s of %s", f.Name, name)
				}
			}
		}
	}
}
