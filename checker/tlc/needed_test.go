package tlc

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMutantsOfInvariants takes each conjunct out of the invariants and step properties, one at a
// time: some step of the model that breaks them must then break something else than before.
func TestMutantsOfInvariants(t *testing.T) {
	if testing.Short() {
		t.Skip("runs TLC")
	}
	t.Setenv(ResultsVariable, results) // of the specification this test is, and not of this package
	for _, j := range []judged{
		{"MultiPaxos.tla", "(* What holds in every state", "(* Theorems.", "MCInvariants"},
		{"Log.tla", "(* What follows from that", "\nTHEOREM", "MCLogInvariants"},
	} {
		t.Run(j.module, j.test)
	}
}

// judged is a module whose invariants stand between two texts, and the model that breaks them.
type judged struct{ module, from, to, breaker string }

func (j judged) test(t *testing.T) {
	spec, err := os.ReadFile(filepath.Join(protocolSpec, j.module))
	require.NoError(t, err)
	all := conjunctsOf(string(spec), j.from, j.to)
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
		if again { // without the last one TLC cannot evaluate the invariant: that is noticed, too
			require.NotZero(t, last, "%v", err)
			require.False(t, noticed[last], "%v", err)
			noticed[last] = true
		}
	}
	for i, c := range all {
		if !noticed[i+1] {
			t.Errorf("%s:%d: nothing in %s.tla notices when this is taken out: add a change that breaks it\n\t%s",
				j.module, c.line, j.breaker, c.name)
		}
	}
}

// notice evaluates at each step what it broke, without each conjunct in turn, or all, if
// it broke nothing.
const notice = `
StillHolds(name) == CASE %s
Notice(i) ==
    \/ TLCGet(i) = 1
    \/ /\ TLCSet(0, i) /\ PrintT(<<"without", i>>)
       /\ \/ IF broken' = {} THEN \A name \in {%s} : StillHolds(name) ELSE \A name \in broken' : ~StillHolds(name)
          \/ TLCSet(i, 1) /\ PrintT(<<"noticed", i>>)
Noticed == (\A i \in {%s} : Notice(i)) /\ TLCSet(0, 0)
====`

// without runs the breaking model, with the conjuncts not noticed yet taken out in turn.
func (j judged) without(t *testing.T, spec string, all []conjunct, noticed []bool, output func(string)) error {
	dir := t.TempDir()
	breaker, err := os.ReadFile(filepath.Join(protocolSpec, j.breaker+".tla"))
	require.NoError(t, err)
	config, err := os.ReadFile(filepath.Join(protocolSpec, "models", j.breaker+".cfg"))
	require.NoError(t, err)
	var arms, names, open []string
	for _, m := range held.FindAllStringSubmatch(string(breaker), -1) {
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
		require.Equal(t, Passed, r.Verdict, "%s", traceText(r))
	}
	return err
}
