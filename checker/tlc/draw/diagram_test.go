package draw

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/testutil/testenv"
)

// promiseRun returns a trace in which N2 promises a Prepare from N1. extra holds the values of
// the variable step, if any.
func promiseRun(extra ...string) Counterexample {
	prepare := `[type |-> "Prepare", from |-> 1, to |-> 2, ballotNum |-> [n |-> 1, leader |-> 1], slot |-> 1]`
	promise := `[type |-> "Promise", from |-> 2, to |-> 1, ballotNum |-> [n |-> 1, leader |-> 1], ` +
		`acceptedProposals |-> <<[ballotNum |-> [n |-> 1, leader |-> 2], ` +
		`proposal |-> [caller |-> 1, clientID |-> c1, seq |-> 2, disk |-> 0]]>>]`
	vars := func(n, msgs string) []tlavalue.Variable {
		acceptors := "<<[ballotNum |-> [n |-> 0, leader |-> 0]], [ballotNum |-> [n |-> " + n + ", leader |-> 1]]>>"
		return []tlavalue.Variable{{Name: "acceptor", Value: acceptors}, {Name: "msgs", Value: "{" + msgs + "}"}}
	}
	r := Counterexample{Property: "P", Trace: []tlavalue.State{
		{Number: 1, Action: "Init", Vars: vars("0", prepare)},
		{Number: 2, Action: "ReceivePrepare", Vars: vars("1", promise+", "+prepare)},
		{Number: 3, Action: "Lose", Vars: vars("1", prepare)},
	}}
	for i, step := range extra {
		r.Trace[i].Vars = append(r.Trace[i].Vars, tlavalue.Variable{Name: "step", Value: step})
	}
	return r
}

func TestSequenceDiagram(t *testing.T) {
	const drawn = `      N1    N2
  1    ├────▶●   ReceivePrepare (1,N1) slot=1   Acceptor.HandlePrepare, Replica.HandlePrepare
       │     │     acceptor.ballotNum=(1,N1)
       │     │     sends Promise (1,N1) votes=[1=c1#2 in (1,N2)] to N1
`
	text, ok := Ladder(promiseRun())
	require.True(t, ok)
	require.Equal(t, drawn+"  2    │     │   Lose\n                 ✗ P\n", text)

	text, ok = Ladder(promiseRun(`[action |-> "Init"]`, `[action |-> "Receive", node |-> 2, message |-> `+
		`[type |-> "Prepare", from |-> 1, to |-> 2, ballotNum |-> [n |-> 1, leader |-> 1], slot |-> 1]]`,
		`[action |-> "Lose", message |-> [type |-> "Decision", from |-> 2, to |-> 1, slot |-> 1, `+
			`proposal |-> [caller |-> 0, clientID |-> 0, seq |-> 0, disk |-> 0]]]`))
	require.True(t, ok)
	require.Equal(t, drawn+"  2    │x────┤   Lose Decision slot=1 no-op\n                 ✗ P\n", text)
}

func TestSequenceDiagramRequiresNodes(t *testing.T) {
	r := Counterexample{Trace: []tlavalue.State{{Number: 1, Action: "Init", Vars: onlyX("1")}}}
	_, ok := Ladder(r)
	require.False(t, ok)
	_, ok = Ladder(Counterexample{})
	require.False(t, ok)
	r = promiseRun()
	r.Trace[1].Vars[0].Value = "<<"
	_, ok = Ladder(r)
	require.False(t, ok)
}

// The handlers named in a diagram must be those to which the specification dispatches a message.
func TestDiagramHandlersMatchSpec(t *testing.T) {
	spec, err := os.ReadFile(testenv.Path("spec/MultiPaxos.tla"))
	require.NoError(t, err)
	_, voter, found := strings.Cut(string(spec), "\nVoterReceive(x, m) ==\n")
	require.True(t, found)
	voter, _, _ = strings.Cut(voter, "\n\n")
	cases := regexp.MustCompile(`m\.type = "(\w+)" +-> (\w+Handle.*)`).FindAllStringSubmatch(voter, -1)
	require.Greater(t, len(cases), 9)
	for _, c := range cases {
		methods := handlers(receivers, c[1])
		require.Len(t, methods, strings.Count(c[2], "Handle"), c[1])
		for _, m := range methods {
			require.Contains(t, c[2], strings.ReplaceAll(m, ".", "")+"(")
		}
	}
	_, node, found := strings.Cut(string(spec), "\nNodeDeliver(x, m) ==\n")
	require.True(t, found)
	node, _, _ = strings.Cut(node, "\n\n")
	cases = regexp.MustCompile(
		`m\.type = "(\w+)" THEN (Seed|Bootstrap)Handle\w+\(x, m\)`).FindAllStringSubmatch(node, -1)
	require.Len(t, cases, 3)
	for _, c := range cases {
		running := tlavalue.Value{Kind: tlavalue.Sequence, Items: []tlavalue.Value{{Kind: tlavalue.Record}}}
		state := map[string]tlavalue.Value{strings.ToLower(c[2]): running}
		require.Equal(t, c[2]+".Handle"+c[1], receiver(c[1], 1, state))
	}
	learner := map[string]tlavalue.Value{"leader": {Kind: tlavalue.Sequence, Items: []tlavalue.Value{{Atom: "None"}}}}
	require.Equal(t, "Replica.HandleDecision", receiver("Decision", 1, learner))
}
