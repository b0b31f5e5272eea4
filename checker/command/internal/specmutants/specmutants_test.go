package specmutants

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/internal/testutil/testenv"
)

const sample = `---- MODULE M ----
vars == <<a, b>>
Op(x) ==
    /\ a' = [a EXCEPT !.n = 1, !.m = @ \cup {x}]
    /\ IF x >= 2 /\ x \in DOMAIN s THEN Less(x, y) ELSE TRUE
    /\ UNCHANGED b
Tell(x) == Send([x EXCEPT !.k = x.k + 1], [to |-> 2])
ReceiveX(n) == n > 1
(* What holds in every state *)
Inv == a > 1
`

func TestAllListsEachKindOfMutant(t *testing.T) {
	var lines []string
	for _, m := range allMutants("M.tla", sample) {
		require.Contains(t, []string{"Op", "Tell", "Inv"}, m.Operator)
		require.NotEqual(t, sample, m.Apply(sample))
		lines = append(lines, m.Rule+" → "+m.After(sample))
	}
	require.Equal(t, []string{
		"drop effect → /\\ UNCHANGED a",
		"drop update → /\\ a' = [a EXCEPT !.m = @ \\cup {x}]",
		"drop update → /\\ a' = [a EXCEPT !.n = 1]",
		"swap → /\\ a' = [a EXCEPT !.n = 1, !.m = @ \\cap {x}]",
		"drop operand → /\\ a' = [a EXCEPT !.n = 1, !.m = @ ]",
		"drop condition → /\\ TRUE",
		"swap arms → /\\ IF ~(x >= 2 /\\ x \\in DOMAIN s) THEN Less(x, y) ELSE TRUE",
		"swap → /\\ IF x > 2 /\\ x \\in DOMAIN s THEN Less(x, y) ELSE TRUE",
		"swap → /\\ IF x >= 2 \\/ x \\in DOMAIN s THEN Less(x, y) ELSE TRUE",
		"swap → /\\ IF x >= 2 /\\ x \\notin DOMAIN s THEN Less(x, y) ELSE TRUE",
		"swap arguments → … IF x >= 2 /\\ x \\in DOMAIN s THEN Less(y, x) ELSE TRUE",
		"swap → …/\\ x \\in DOMAIN s THEN Less(x, y) ELSE FALSE",
		"drop message → Tell(x) == [x EXCEPT !.k = x.k + 1]",
		"drop update → Tell(x) == Send(x, [to |-> 2])",
		"number → Tell(x) == Send([x EXCEPT !.k = x.k + 0], [to |-> 2])",
		"swap → Inv == a >= 1",
	}, lines)
}

func TestShuffledIsDeterministic(t *testing.T) {
	modules, err := readModules(testenv.Path("spec"))
	require.NoError(t, err)
	var all []Mutant
	for _, m := range modules {
		mutants := allMutants(m.File, m.Text)
		require.NotEmpty(t, mutants, m.File)
		all = append(all, mutants...)
	}
	for _, operator := range []string{"AcceptorHandlePrepare", "SessionsKeep", "Agreement", "EveryCallAnswered"} {
		require.True(t, slices.ContainsFunc(all, func(m Mutant) bool { return m.Operator == operator }), operator)
	}
	require.Equal(t, shuffled(all, 7), shuffled(all, 7))
	require.NotEqual(t, shuffled(all, 7), shuffled(all, 8))
	require.ElementsMatch(t, all[:100], shuffled(all[:100], 7))
}

// tiny has an equivalent mutant, because the counter never reaches -5.
const tiny = `---- MODULE MultiPaxos ----
EXTENDS Integers
VARIABLE x
Small(a) == a < 3 /\ a >= -5
Grow == Small(x) /\ x' = x + 1
Init == x = 0
Next == Grow
====
`

func TestLongRunReportsSurvivingMutant(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	dir := t.TempDir()
	for name, text := range map[string]string{"MultiPaxos.tla": tiny, "M.cfg": "INIT Init\nNEXT Next\n"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	require.NoError(t, tlc.WriteModels(filepath.Join(dir, tlc.ModelsFile),
		[]tlc.Entry{{Name: "m", Module: "MultiPaxos.tla", Cfg: "M.cfg", Purpose: "p", Tier: tlc.Quick,
			Expect: tlc.ExpectPass, Distinct: 4, Generated: 4, Depth: 4}}))
	var out strings.Builder
	outcome, err := Run(t.Context(), &out, Options{Dir: dir, Mutants: 5, Seed: 1})
	require.NoError(t, err)
	require.Equal(t, tlc.Violation, outcome, out.String())
	require.Contains(t, out.String(), "\n5 mutants, 4 noticed, 1 not\n")
	require.Contains(t, out.String(), "| `Small(a) == a < 3 /\\ a > -5` | **nothing** |")
	require.Contains(t, out.String(), "| `Small(a) == a <= 3 /\\ a >= -5` | m: distinct: pinned 4, found 5 |")
}

// A mutant lives in a temporary copy, also if the user's module is a symbolic link.
func TestTryLeavesNoTrace(t *testing.T) {
	const text = "---- MODULE MultiPaxos ----\nA == TRUE\n====\n"
	spec, temporary, original := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "MultiPaxos.tla")
	require.NoError(t, os.WriteFile(original, []byte(text), 0o644))
	require.NoError(t, os.Symlink(original, filepath.Join(spec, "MultiPaxos.tla")))
	t.Setenv("TMPDIR", temporary)

	runner := tester{Dir: spec, texts: map[string]string{"MultiPaxos.tla": text}}
	_, err := runner.try(t.Context(), allMutants("MultiPaxos.tla", text)[0])
	require.NoError(t, err)

	got, err := os.ReadFile(original)
	require.NoError(t, err)
	assert.Equal(t, text, string(got))
	left, err := os.ReadDir(temporary)
	require.NoError(t, err)
	assert.Empty(t, left)
}
