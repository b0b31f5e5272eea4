package model

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddedRowOfInvariantsIsRefused(t *testing.T) {
	require.NoError(t, ValidatePredicates())
	require.Len(t, shippedInvariants, len(invariants)+len(stepInvariants))
	ofStates, ofSteps := slices.Clip(invariants), slices.Clip(stepInvariants)
	t.Cleanup(func() { invariants, stepInvariants, errAddedInvariant = ofStates, ofSteps, nil })
	requireRefused := func(name string) {
		errAddedInvariant = findAddedInvariant()
		require.ErrorContains(t, ValidatePredicates(), name+" would be checked on no run; move it to Predicates")
	}
	for _, name := range []string{"FewSlots", "Agreement"} {
		invariants, stepInvariants = append(ofStates, invariant{name: name}), ofSteps
		requireRefused(name)
		invariants, stepInvariants = ofStates, append(ofSteps, stepInvariant{name: name})
		requireRefused(name)
	}
}

// An invariant that is written as a function, but listed nowhere, would be checked by nothing.
func TestEveryFunctionOfInvariantsIsUsed(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	declaredIn, mentions := map[string]string{}, map[string]int{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(parsed) {
			switch n := n.(type) {
			case *ast.Ident:
				mentions[n.Name]++
			case *ast.FuncDecl:
				if file == "invariants.go" || file == "predicates.go" {
					declaredIn[n.Name.Name] = file
				}
			}
		}
	}
	require.NotEmpty(t, declaredIn)
	calledFromOutside := []string{"init", "Violates", "ValidatePredicates"}
	for name, file := range declaredIn {
		if mentions[name] == 1 && !slices.Contains(calledFromOutside, name) {
			t.Errorf("%s: nothing checks %s; list it in Predicates in predicates.go", file, name)
		}
	}
}
