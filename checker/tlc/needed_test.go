package tlc

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/draw"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/testutil/testenv"
)

// TestMutantsOfInvariants removes each conjunct of the invariants and action properties in turn.
// Each removal must change what some step of the violating model breaks.
func TestMutantsOfInvariants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, results) // This test checks the specification, so cached results are fine.
	for _, j := range []invariantModule{
		{"Invariants.tla", "(* What holds in every state", "(* Negated reachability", "MCInvariants"},
		{"Log.tla", "(* What follows from that", "\nTHEOREM", "MCLogInvariants"},
	} {
		t.Run(j.module, j.test)
	}
}

// An invariantModule is a module whose invariants lie between two markers, with the model that
// violates them.
type invariantModule struct{ module, from, to, breaker string }

func (j invariantModule) test(t *testing.T) {
	spec, err := os.ReadFile(filepath.Join(protocolSpec, j.module))
	require.NoError(t, err)
	all := conjunctsOf(string(spec), j.from, j.to)
	// Only what the violating model uses counts, and not a property that a user has added.
	in, err := Entry{Module: j.breaker + ".tla"}.readInputs(protocolSpec)
	require.NoError(t, err)
	config, err := os.ReadFile(filepath.Join(protocolSpec, "models", j.breaker+".cfg"))
	require.NoError(t, err)
	used := in.withDefinitions([]unit{tlamodule.Tokens(string(config))})
	all = slices.DeleteFunc(all, func(c conjunct) bool {
		return j.module == "Invariants.tla" &&
			!slices.ContainsFunc(used, func(u unit) bool { return strings.HasPrefix(c.name, u[0].Text+":") })
	})
	require.NotEmpty(t, all)
	noticed := make([]bool, len(all)+1)
	for again := true; again; {
		last := 0
		err := j.without(t, string(spec), all, noticed, func(line string) {
			var i int
			if _, err := fmt.Sscanf(line, `<<"without", %d>>`, &i); err == nil {
				last = i
			}
			if _, err := fmt.Sscanf(line, `<<"noticed", %d>>`, &i); err == nil {
				noticed[i] = true
			}
		})
		again = err != nil
		if again { // TLC cannot evaluate the invariant without the last conjunct, so that one is needed.
			require.NotZero(t, last, "%v", err)
			require.False(t, noticed[last], "%v", err)
			noticed[last] = true
		}
	}
	for i, c := range all {
		if !noticed[i+1] {
			t.Errorf("%s:%d: removing this conjunct has no effect on %s.tla: add a step that violates it\n\t%s",
				j.module, c.line, j.breaker, c.name)
		}
	}
}

// notice re-evaluates, at each step and without each conjunct in turn, the invariants that the step
// broke, or all of them if it broke none.
const notice = `
StillHolds(name) == CASE %s
Notice(i) ==
    \/ TLCGet(i) = 1
    \/ /\ TLCSet(0, i) /\ PrintT(<<"without", i>>)
       /\ \/ IF broken' = {} THEN \A name \in {%s} : StillHolds(name) ELSE \A name \in broken' : ~StillHolds(name)
          \/ TLCSet(i, 1) /\ PrintT(<<"noticed", i>>)
Noticed == (\A i \in {%s} : Notice(i)) /\ TLCSet(0, 0)
====`

// without runs the violating model, removing in turn each conjunct that is not known to be needed.
func (j invariantModule) without(t *testing.T, spec string, all []conjunct, noticed []bool, output func(string)) error {
	dir := t.TempDir()
	breaker, err := os.ReadFile(filepath.Join(protocolSpec, j.breaker+".tla"))
	require.NoError(t, err)
	config, err := os.ReadFile(filepath.Join(protocolSpec, "models", j.breaker+".cfg"))
	require.NoError(t, err)
	var arms, names, open []string
	for _, m := range invariantEntry.FindAllStringSubmatch(string(breaker), -1) {
		if m[1] == m[2] {
			prime := map[bool]string{true: "'"}[m[3] == ""]
			arms = append(arms, fmt.Sprintf("name = %q -> %s%s%s", m[1], m[2], m[3], prime))
			names = append(names, fmt.Sprintf("%q", m[1]))
		}
	}
	require.NotEmpty(t, arms)
	for i := range all {
		if !noticed[i+1] {
			open = append(open, fmt.Sprint(i+1))
		}
	}
	text, _, _ := strings.Cut(string(breaker), "\n====")
	text = strings.Replace(text, "\nEXTENDS ", "\nEXTENDS TLC, ", 1) +
		fmt.Sprintf(notice, strings.Join(arms, "\n    [] "), strings.Join(names, ", "), strings.Join(open, ", "))
	modules, err := tlamodule.Read(filepath.Join(protocolSpec, j.breaker+".tla"))
	require.NoError(t, err)
	for _, m := range modules {
		require.NoError(t, os.WriteFile(filepath.Join(dir, m.File), []byte(m.Text), 0o644))
	}
	for file, text := range map[string]string{
		"Without.tla": fmt.Sprintf("---- MODULE Without ----\nLOCAL INSTANCE TLC\nLOCAL INSTANCE Integers\n"+
			"ASSUME \\A i \\in 0 .. %d : TLCSet(i, 0)\nWithout(i) == TLCGet(0) = i\n====\n", len(all)),
		j.module:           strings.Replace(without(spec, all), "\nEXTENDS ", "\nEXTENDS Without, ", 1),
		j.breaker + ".tla": text,
		j.breaker + ".cfg": string(config) + "ACTION_CONSTRAINT Noticed\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644))
	}
	r, err := Run(t.Context(), Model{Module: filepath.Join(dir, j.breaker+".tla"),
		Config: filepath.Join(dir, j.breaker+".cfg"), Workers: 1, Short: true, Output: output})
	if err == nil {
		require.Equal(t, Passed, r.Verdict, "%s", draw.Changes(r.Counterexample()))
	}
	return err
}
