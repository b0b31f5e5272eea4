package refine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// Storage may drop the flag Retained, but only for good: the proof assumes that.
func TestRejectsRetainedThatReturns(t *testing.T) {
	w, err := workload.New(workload.Machines[0])
	require.NoError(t, err)
	members := []paxos.Address{1}
	config := &paxos.Config{ID: 1, Members: members, NewMachine: w.NewMachine}
	recorder := trace.NewRecorder(nil, trace.Header{Nodes: members, Founders: members, Quorum: 1, Machine: w.Machine,
		CheckpointEvery: paxos.DefaultWindow, Window: paxos.DefaultWindow, Config: 1})
	v, err := New(recorder.Header())
	require.NoError(t, err)
	var verdict *Verdict
	recorder.Observe(func(e *trace.Event) { verdict = v.Step(e) })
	start := func(d paxos.Durable) paxos.Durable {
		var out paxos.Out
		n := paxos.NewNode(config, 1, d, true, &out)
		recorder.Step(0, n, trace.Cause{Action: trace.Start, Durable: &d}, &out, 1, 0)
		return n.Durable()
	}

	d := start(paxos.Durable{Disk: 7})
	for _, retained := range []bool{true, false, false} {
		require.Nil(t, verdict)
		recorder.Crash(0, 1, "")
		d.Retained = retained
		start(d)
	}
	require.Nil(t, verdict)

	recorder.Crash(0, 1, "")
	d.Retained = true
	start(d)
	require.NotNil(t, verdict)
	require.Equal(t, "retained", verdict.Field)
}
