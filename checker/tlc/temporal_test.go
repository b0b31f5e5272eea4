package tlc

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// A temporalFormula is about the behavior in which x goes from 0 to 2, and stays there. Up to
// stuttering, that is the only behavior of the model in checkFormulas, so the test can evaluate the
// formula itself.
type temporalFormula struct {
	text  string
	holds [3]bool // from the state with each value of x
}

func combine(format string, a, b temporalFormula, holds func(a, b bool) bool) temporalFormula {
	f := temporalFormula{text: fmt.Sprintf(format, a.text, b.text)}
	for x := range f.holds {
		f.holds[x] = holds(a.holds[x], b.holds[x])
	}
	return f
}

func (f temporalFormula) not() temporalFormula {
	return temporalFormula{"(~" + f.text + ")", [3]bool{!f.holds[0], !f.holds[1], !f.holds[2]}}
}

func (f temporalFormula) eventually() temporalFormula {
	h := f.holds
	return temporalFormula{"(<>" + f.text + ")", [3]bool{h[0] || h[1] || h[2], h[1] || h[2], h[2]}}
}

func (f temporalFormula) always() temporalFormula {
	return temporalFormula{"([]" + f.text + ")", f.not().eventually().not().holds}
}

func (f temporalFormula) leadsTo(g temporalFormula) temporalFormula {
	implication := combine("%s%s", f, g.eventually(), func(a, b bool) bool { return !a || b })
	return temporalFormula{"(" + f.text + " ~> " + g.text + ")", implication.always().holds}
}

var (
	constantTrue  = temporalFormula{`(1 \in Healthy)`, [3]bool{true, true, true}}
	constantFalse = temporalFormula{`(2 \in Healthy)`, [3]bool{}}
)

func xIs(x int) (f temporalFormula) {
	f.text, f.holds[x] = fmt.Sprintf("(x = %d)", x), true
	return f
}

func randomFormula(random *rand.Rand, depth int) temporalFormula {
	if depth == 0 {
		return []temporalFormula{constantTrue, constantFalse, xIs(0), xIs(1), xIs(2)}[random.IntN(5)]
	}
	a, b := randomFormula(random, depth-1), randomFormula(random, random.IntN(depth))
	return []temporalFormula{
		a.not(), a.always(), a.eventually(), a.leadsTo(b), b.leadsTo(a),
		combine(`(%s /\ %s)`, a, b, func(a, b bool) bool { return a && b }),
		combine(`(%s \/ %s)`, a, b, func(a, b bool) bool { return a || b }),
	}[random.IntN(7)]
}

func checkFormulas(t *testing.T, toolbox *Toolbox, formulas ...temporalFormula) Verdict {
	module := "---- MODULE Steps ----\nEXTENDS Naturals\nVARIABLE x\nHealthy == {1}\nNext == x < 2 /\\ x' = x + 1\n" +
		"Spec == x = 0 /\\ [][Next]_x /\\ WF_x(Next)\n"
	names := make([]string, len(formulas))
	for i, f := range formulas {
		names[i] = fmt.Sprint("P", i)
		module += names[i] + " == " + f.text + "\n"
	}
	dir := t.TempDir()
	m := Model{Module: filepath.Join(dir, "Steps.tla"), Config: filepath.Join(dir, "Steps.cfg"), Workers: 1,
		HeapMB: 256, Short: true, Toolbox: toolbox}
	require.NoError(t, os.WriteFile(m.Module, []byte(module+"====\n"), 0o644))
	require.NoError(t, os.WriteFile(m.Config, []byte("SPECIFICATION Spec\nPROPERTY "+strings.Join(names, " ")), 0o644))
	r, err := Run(t.Context(), m)
	require.NoError(t, err)
	return r.Verdict
}

// The runs of unmodified TLC show that the formulas provoke its bugs with constants and negations.
func TestLongTemporalFormulasGetTheirVerdicts(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	random := rand.New(rand.NewPCG(1, 1))
	truths := []temporalFormula{constantFalse.leadsTo(xIs(0)), xIs(2).eventually().not().leadsTo(xIs(0))}
	for range 100 {
		f := randomFormula(random, 1).leadsTo(randomFormula(random, 2))
		if !f.holds[0] {
			f = f.not()
		}
		truths = append(truths, f)
	}
	require.Equal(t, Passed, checkFormulas(t, nil, truths...))
	for _, f := range truths[:2] {
		require.Equal(t, PropertyViolated, checkFormulas(t, stockToolbox(t), f), "%s, with unmodified TLC", f.text)
	}

	// One false formula hides the next, so each needs a run.
	for _, f := range []temporalFormula{constantTrue.leadsTo(xIs(0)), xIs(1).leadsTo(constantFalse),
		xIs(1).eventually().not().leadsTo(xIs(0))} {
		require.False(t, f.holds[0], f.text)
		require.Equal(t, PropertyViolated, checkFormulas(t, nil, f), f.text)
	}
}
