package codeproof

import (
	"flag"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/testutil/testenv"
)

var withCVC5 = flag.Bool("cvc5", false, "give all obligations to cvc5")

// z3Options matches the commands that only z3 understands.
var z3Options = regexp.MustCompile(`\(set-(option|logic) [^()]*\)`)

// A second solver guards against a bug in z3. The proof's hints are written for z3, so cvc5 may
// give up on a few obligations, but it must refute none. At commit ff00a658, cvc5 1.0.3 proved over
// 99 % of them, in about 6 minutes of CPU.
func TestSecondSolver(t *testing.T) {
	testenv.InGroup(t, "optional")
	if !*withCVC5 {
		t.Skip("this needs the flag -cvc5, as in make check-long")
	}
	total, proved := 0, 0
	count := func(name, script string, answer coreproof.Answer) {
		for _, strategy := range []string{"--full-saturate-quant", "--mbqi"} {
			if answer == coreproof.Unknown {
				answer = askCVC5(t, script, strategy)[0]
			}
		}
		require.NotEqual(t, coreproof.Sat, answer, "cvc5 refutes %s", name)
		total++
		if answer == coreproof.Unsat {
			proved++
		} else {
			t.Logf("cvc5 gives up on %s", name)
		}
	}

	for _, o := range realProgram(t, Protocol).core.Obligations() {
		if o.Want == coreproof.Unsat {
			count(o.Name, o.Text, coreproof.Unknown)
		}
	}
	for _, dir := range packages {
		for _, r := range realRuns(t, dir) {
			obligations := slices.Concat(r.part(safety), r.part(progress))
			answers := askCVC5(t, r.script(obligations, 0))
			require.Len(t, answers, len(obligations), r.name())
			for i, o := range obligations {
				alone := newScript(r.builder)
				if answers[i] == coreproof.Unknown {
					alone.ask(o, 0)
				}
				count(r.name()+": "+o.rule, alone.String(), answers[i])
			}
		}
	}
	t.Logf("cvc5 proves %d of %d obligations", proved, total)
	require.GreaterOrEqual(t, 100*proved, 99*total)
}

func askCVC5(t *testing.T, script string, options ...string) (answers []coreproof.Answer) {
	cmd := exec.CommandContext(t.Context(), "cvc5", append(options, "--incremental", "--rlimit-per=500000")...)
	cmd.Stdin = strings.NewReader("(set-logic ALL)\n" + z3Options.ReplaceAllString(script, ""))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	for word := range strings.FieldsSeq(string(out)) {
		known := []coreproof.Answer{coreproof.Sat, coreproof.Unsat, coreproof.Unknown}
		require.Contains(t, known, coreproof.Answer(word), "%s", out)
		answers = append(answers, coreproof.Answer(word))
	}
	return answers
}
