package predicate

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/internal/testutil/testenv"
)

func TestAddedRowOfInvariantsIsRefused(t *testing.T) {
	require.NoError(t, Validate())
	require.ElementsMatch(t, shippedInvariants, model.InvariantNames())
	rows := slices.Clip(model.Invariants)
	t.Cleanup(func() { model.Invariants = rows })
	for _, name := range []string{"FewSlots", "Agreement"} {
		model.Invariants = append(rows, model.Invariant{Name: name})
		require.ErrorContains(t, Validate(), name+" would be checked on no run; move it to")
	}
}

// An invariant that is written as a function, but listed nowhere, would be checked by nothing.
func TestEveryFunctionOfInvariantsIsUsed(t *testing.T) {
	files, err := filepath.Glob(testenv.Path("checker/model/[^.]*.go"))
	require.NoError(t, err)
	declaredIn, mentions := map[string]string{}, map[string]int{}
	for _, file := range append(files, "predicates.go") {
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
				if filepath.Base(file) == "invariants.go" || file == "predicates.go" {
					declaredIn[n.Name.Name] = file
				}
			}
		}
	}
	require.NotEmpty(t, declaredIn)
	calledFromOutside := []string{"Violates", "Validate", "Unevaluated"}
	for name, file := range declaredIn {
		if mentions[name] == 1 && !slices.Contains(calledFromOutside, name) {
			t.Errorf("%s: nothing checks %s; list it in checker/predicate/predicates.go", file, name)
		}
	}
}
