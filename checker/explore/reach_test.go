package explore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

func mustReach(t *testing.T, name string) *Reachable {
	c, err := model.ReadConfig("../../spec/MC.tla", "../../fuzz/testdata/share/"+name+".cfg")
	require.NoError(t, err)
	r, err := Reach(t.Context(), name, c, 1)
	require.NoError(t, err)
	return r
}

// founderStart returns the founder's start, as a run records it.
func founderStart(v *Visit, disk paxos.DiskID) (*trace.Event, *paxos.Node) {
	var out paxos.Out
	d := &paxos.Durable{Disk: disk}
	n := paxos.NewNode(&v.protocol.config, 1, *d, true, &out)
	e := &trace.Event{Seq: 1, Node: 1, Action: trace.Start, Durable: d, Writes: out.Writes}
	for _, m := range out.Messages {
		e.Sent = append(e.Sent, trace.Message{Envelope: m})
	}
	return e, n
}

// Within the model's bounds, a state that the explorer never reached is an error.
func TestVisitRejectsUnreachedStates(t *testing.T) {
	r := mustReach(t, "alone")
	v := r.Follow()
	e, n := founderStart(v, 1)
	first, err := v.Step(e, n)
	require.NoError(t, err)
	require.NotZero(t, first)
	for _, action := range []string{trace.Lose, trace.Fault} {
		state, err := v.Step(&trace.Event{Action: action}, nil)
		require.NoError(t, err)
		require.Zero(t, state)
	}
	state, err := v.Step(e, n) // a crash, which the model does not have
	require.NoError(t, err)
	require.Zero(t, state)

	v = r.Follow()
	e, n = founderStart(v, 7)
	_, err = v.Step(e, n)
	require.ErrorIs(t, err, ErrUnreached)
	require.ErrorContains(t, err, "Start at N1: the explorer never reaches this state of a node:\n")

	v = r.Follow()
	v.crashes = 1 // as if the search had missed states
	e, n = founderStart(v, 1)
	_, err = v.Step(e, n)
	require.ErrorContains(t, err, "never reaches these node states together")
}

// A model that omits something that runs do would report their states as unreachable.
func TestReachRejectsIncompleteModels(t *testing.T) {
	c, err := model.ReadConfig("../../spec/MC.tla", "../../fuzz/testdata/share/pair.cfg")
	require.NoError(t, err)
	c.Heartbeats = false
	_, err = Reach(t.Context(), "pair", c, 1)
	require.ErrorContains(t, err, "needs Follow, Heartbeats and a Founder")
	c.Heartbeats, c.Next = true, slices.DeleteFunc(slices.Clone(c.Next), func(action string) bool {
		return action == "FireReplicaAskMissing"
	})
	_, err = Reach(t.Context(), "pair", c, 1)
	require.ErrorContains(t, err, "needs action FireReplicaAskMissing")
}
