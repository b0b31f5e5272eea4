package codeproof

import (
	"go/ast"
	"go/constant"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The manual must name everything that the proof takes for granted, and no assumption that is gone.
func TestManualListsAssumptions(t *testing.T) {
	data, err := os.ReadFile(root + "/docs/verify/proof.md")
	require.NoError(t, err)
	manual := string(data)

	var assumed []string
	for _, dir := range packages {
		p := realProgram(t, dir)
		assumptions, hypotheses := assumptionsOf(p)
		assumed = append(assumed, assumptions...)
		for _, name := range slices.Concat(hypotheses, exemptionsOf(p)) {
			assert.True(t, strings.Contains(manual, "`"+name+"`"),
				"docs/verify/proof.md does not mention %s of %s", name, dir)
		}
		assert.NotContains(t, hypotheses, "holds", "a hypothesis that is no invariant must be a named assumption")
	}

	var listed []string
	for _, row := range regexp.MustCompile(`(?m)^\| \*(\w+)\* \|`).FindAllStringSubmatch(manual, -1) {
		listed = append(listed, row[1])
	}
	slices.Sort(assumed)
	assert.ElementsMatch(t, slices.Compact(assumed), listed)
}

// assumptionsOf returns the names in the calls of assume, and the functions that given assumes.
func assumptionsOf(p *program) (assumptions, hypotheses []string) {
	for _, f := range p.order {
		for n := range ast.Preorder(f.decl) {
			call, ok := n.(*ast.CallExpr)
			switch {
			case !ok:
			case p.source(call.Fun) == "assume":
				assumptions = append(assumptions, constant.StringVal(p.info.Types[call.Args[0]].Value))
			case p.source(call.Fun) == "given":
				for _, g := range p.mentioned(call) {
					if states(p, g, map[*function]bool{}) {
						hypotheses = append(hypotheses, g.name)
					}
				}
			}
		}
	}
	return assumptions, hypotheses
}

// states reports whether a function states a condition.
func states(p *program, f *function, visited map[*function]bool) bool {
	visited[f] = true
	return f.name == "holds" || f.name == "known" ||
		slices.ContainsFunc(p.callees(f), func(g *function) bool { return !visited[g] && states(p, g, visited) })
}

// exemptionsOf returns what directives exempt from the proof. It omits the package's own functions,
// which classify requires to be in trusted.txt.
func exemptionsOf(p *program) (names []string) {
	for mark := range p.marks {
		if kind, name, ok := strings.Cut(mark, " "); ok && (kind == "unbounded" || kind == "constant") {
			names = append(names, name)
		}
	}
	for key := range p.hooks {
		if key.kind == "model" && p.functions[key.target] == nil {
			names = append(names, strings.TrimSuffix(path.Base(key.target), ".zero"))
		}
	}
	return names
}
