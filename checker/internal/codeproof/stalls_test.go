package codeproof

// A rule of progress that says nothing is proved too, so each rule has a mutant that must fail it.
// A mutant's header "message" is a part of the rule, and its header "case" names the case of a
// theorem in which the rule fails.

import (
	"go/ast"
	"go/constant"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

const stallsDir = "checker/internal/codeproof/testdata/stalls"

// unbreakableRules are the rules that no change of the proved code can fail, with the reason.
var unbreakableRules = map[string]string{
	"With adds the address.":          "a trusted contract, which TestContracts executes",
	"With keeps the others.":          "a trusted contract, which TestContracts executes",
	"since yields entries.":           "a trusted contract, which TestContracts executes",
	"A message must stay in the Out.": "it carries the flag messageSent, which only rises in a step, through loops",
}

// rulesOfProgress returns the rules that the trusted files state. The other files have only the
// invariants from which these rules follow.
func rulesOfProgress(p *program) []string {
	rules := []string{loopRule}
	for _, f := range p.order {
		if !p.isProgress(f.decl.Pos()) || !strings.Contains(p.fileOf(f.decl.Pos()), "proof_trusted_") {
			continue
		}
		for n := range ast.Preorder(f.decl) {
			if call, ok := n.(*ast.CallExpr); ok && p.source(call.Fun) == "holds" {
				rules = append(rules, constant.StringVal(p.info.Types[call.Args[0]].Value))
			}
		}
	}
	slices.Sort(rules)
	return slices.Compact(rules)
}

func TestEachRuleOfProgressHasMutant(t *testing.T) {
	rules, covered := rulesOfProgress(realProgram(t, Protocol)), map[string]bool{}
	for _, m := range loadMutants(t, stallsDir) {
		named := slices.DeleteFunc(slices.Clone(rules),
			func(rule string) bool { return !strings.Contains(rule, m.Header["message"]) })
		require.LessOrEqual(t, len(named), 1, "the message of %s matches several rules: %q", m.Path, named)
		for _, rule := range named {
			covered[rule] = true
		}
	}
	for rule := range unbreakableRules {
		assert.Contains(t, rules, rule)
		covered[rule] = true
	}
	for _, rule := range rules {
		assert.True(t, covered[rule], "no mutant in %s fails the rule %q", stallsDir, rule)
	}
}

// z3 can seldom refute a rule of progress, so a mutant uses up all the attempts of the real proof.
func TestMutantsThatStall(t *testing.T) {
	testenv.Need(t, testenv.Release)
	z3 := newChecker(t, nil).z3
	for _, m := range loadMutants(t, stallsDir) {
		t.Run(m.ID, func(t *testing.T) {
			mutated := executeCase(t, m)
			list := obligationsOf(mutated, m.Header["message"])
			require.NotEmpty(t, list, "the rule demands nothing in %s", mutated.name())

			failed, err := z3.firstUnproved(t.Context(), mutated, list, mutated.script(list, resourceLimit))
			require.NoError(t, err)
			require.NotNil(t, failed, "the mutant keeps the rule")
		})
	}
}

// executeCase executes the case that a mutant names, on the mutant's code.
func executeCase(t *testing.T, m mutant.Mutant) *run {
	var original *run
	var names []string
	for _, r := range realRuns(t, Protocol) {
		if names = append(names, r.name()); r.name() == m.Header["case"] {
			original = r
		}
	}
	require.Contains(t, names, m.Header["case"])

	edited, err := m.Apply(root)
	require.NoError(t, err)
	p, err := readProject(root, Protocol, edited)
	require.NoError(t, err)
	theorem := p.theorems[slices.Index(realProgram(t, Protocol).theorems, original.theorem)]
	mutated, err := p.execute(theorem, original.choices)
	require.NoError(t, err)
	return mutated
}

func obligationsOf(r *run, rule string) []*obligation {
	return slices.DeleteFunc(r.part(progress), func(o *obligation) bool { return !strings.Contains(o.rule, rule) })
}
