package codeproof

import (
	"bytes"
	"os/exec"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/proof"
)

const root = "../../.."

// TestProof proves all theorems, and checks that they cover the package.
func TestProof(t *testing.T) {
	var out bytes.Buffer
	require.Equal(t, proof.OK, Check(t.Context(), &out, Options{Root: root}), "%s", &out)
	require.Regexp(t, `\nfunctions: \d+ proved`, out.String())
	t.Log(out.String())
}

// TestContracts executes the contracts that the proof trusts.
func TestContracts(t *testing.T) {
	cmd := exec.Command("go", "test", "-v", "-vet=off", "-tags=proof", "-run=^TestContractsOf", "./"+packageDir)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestContractsOfSlots")
}

var realProgram = sync.OnceValues(func() (*program, error) { return readProject(root, nil) })

// realRuns executes all cases of all theorems.
var realRuns = sync.OnceValues(func() ([]*run, error) {
	p, err := realProgram()
	if err != nil {
		return nil, err
	}
	return executeAll(p)
})

func executeAll(p *program) (runs []*run, _ error) {
	for _, t := range p.theorems {
		for choices := []int{}; choices != nil; {
			r, err := p.execute(t, choices)
			if err != nil {
				return nil, err
			}
			runs, choices = append(runs, r), r.nextCase()
		}
	}
	return runs, nil
}

func newChecker(t *testing.T, p *program) *checker {
	z3, err := findSolver(t.Context(), t.Output())
	require.NoError(t, err)
	return &checker{program: p, z3: z3, w: t.Output()}
}

// findModel asks whether the facts and the path of a query are consistent. z3 finds most models
// sooner without its triggers.
func findModel(t *testing.T, c *checker, r *run, o *obligation, limit int) (answer proof.Answer) {
	s := newScript(r.builder)
	s.ask(o, limit)
	const noTriggers = "(set-option :smt.ematching false)\n"
	for _, option := range []string{noTriggers, "", noTriggers + "(set-option :smt.random_seed 1)\n"} {
		answers, err := c.z3.answers(t.Context(), option+s.String(), 1, proof.Sat)
		require.NoError(t, err)
		if answer = answers[0]; answer != proof.Unknown {
			break
		}
	}
	return answer
}

// Contradictory hypotheses would prove anything. So those of each case must have a model, and so
// must a path to each action of the core. The end of a case must at least not be provably
// unreachable.
func TestLongNotVacuous(t *testing.T) {
	runs, err := realRuns()
	require.NoError(t, err)
	p, _ := realProgram()
	c, taken, complete := newChecker(t, p), map[string]bool{}, 0
	for _, r := range runs {
		end := findModel(t, c, r, r.end, resourceLimit/10)
		if end == proof.Sat {
			complete++
		}
		if end == proof.Unsat {
			t.Errorf("%s cannot reach its end", r.name())
		}
		if end != proof.Sat && r.hypotheses != nil && findModel(t, c, r, r.hypotheses, resourceLimit) != proof.Sat {
			t.Errorf("z3 finds no model for the hypotheses of %s", r.name())
		}
		for name, paths := range r.actions {
			for _, o := range paths {
				taken[name] = taken[name] || findModel(t, c, r, o, resourceLimit/3) == proof.Sat
			}
		}
	}
	t.Logf("z3 finds a complete path through %d of %d cases", complete, len(runs))
	for _, a := range p.core.Actions {
		if !taken[a.Name] {
			t.Errorf("z3 finds no path that takes %s", a.Name)
		}
	}
}
