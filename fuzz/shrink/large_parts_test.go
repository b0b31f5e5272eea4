package shrink

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// A rarelyPliant Acceptor forgets its promise, but only at a deposed leader on a replaced disk.
type rarelyPliant struct {
	*paxos.Acceptor
	node *paxos.Node
}

func (p rarelyPliant) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	n := p.node
	isReplaced := int(n.Disk) > len(n.Config.Contacts) // the simulator numbers the disks
	if accept, ok := m.(paxos.Accept); ok && isReplaced && n.Leader.Active && !n.Leader.Leads() {
		p.BallotNum = accept.BallotNum
	}
	p.Acceptor.Deliver(out, from, m)
}

// Delta debugging alone leaves such a run with most of its events.
func TestLongShrinkLateWrongStep(t *testing.T) {
	testenv.Need(t, testenv.CI)
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return rarelyPliant{paxos.NewAcceptor(n, d), n} }
	for seed := range uint64(500) {
		o, err := episode.Walk{Seed: seed, Roles: roles}.AsRun().Do(nil)
		require.NoError(t, err)
		if o.WrongStep() == nil || o.WrongStep().Seq < 2*rareAfter {
			continue
		}
		assert.True(t, IsLate(o, runs.Refinement))
		small, err := Run(o.Run, Options{Budget: 1_500_000})
		require.NoError(t, err)
		t.Log(o.WrongStep().Seq, small.Outcome.WrongStep().Seq)
		assert.Less(t, small.Outcome.WrongStep().Seq, o.WrongStep().Seq/4)
		assert.Equal(t, "ReceiveAccept", small.Outcome.WrongStep().Action)
		return
	}
	require.Fail(t, "no walk has a late wrong step")
}

func TestIdleStepHasEffectOnlyThroughItsMessages(t *testing.T) {
	script := []event{
		{ID: 1, Kind: sim.Fire, IsIdle: true}, // a heartbeat that changes a follower
		{ID: 2, Kind: sim.Fire, IsIdle: true}, // a heartbeat that changes nothing, and its response
		{ID: 3, Kind: sim.Deliver, Sender: 2, IsIdle: true},
		{ID: 4, Kind: sim.Drop, Sender: 3},
		{ID: 5, Kind: sim.Deliver, Sender: 1},
		{ID: 6, Kind: sim.Deliver, Sender: 5, IsIdle: true}, // the wrong step may be one that does nothing
	}
	var removed []int
	for _, ev := range script {
		if withoutEffectIn(script)(ev) {
			removed = append(removed, ev.ID)
		}
	}
	assert.Equal(t, []int{2, 3}, removed)
}

// Removing the calls of a walk one by one would take dozens of candidates.
func TestCutRemovesTheCallsThatNoEventMakes(t *testing.T) {
	calls := slices.Repeat([]runs.Call{runs.CallRead}, 40)
	s := runs.Run{Operations: 80, Calls: [][]runs.Call{calls, calls}}
	fewer := withoutSpareCalls(s, []event{{Kind: sim.Turn, Client: 1}, {Kind: sim.Retry}, {Kind: sim.Turn, Client: 1}})
	assert.Equal(t, runs.Run{Operations: 2, Calls: [][]runs.Call{{}, calls[:2]}}, fewer)
	assert.Len(t, s.Calls[0], 40)
}

// failAtRestartFromCheckpoint fails a run when a node restarts from a checkpoint that it has
// written.
func failAtRestartFromCheckpoint(trace.Header) predicate.Watcher {
	var hasWritten paxos.Addresses
	return &firstWatcher{condition: func(e *trace.Event, _ *model.Node) bool {
		if e.Action == "ReplicaWriteCheckpoint" && len(e.Writes) > 0 {
			hasWritten = hasWritten.With(e.Node)
		}
		return e.Action == trace.Start && hasWritten.Has(e.Node)
	}}
}

// By default, a node writes its first checkpoint after 64 slots, which take hundreds of events.
func TestLongCutLowersADefaultThatKeepsARunLong(t *testing.T) {
	testenv.Need(t, testenv.CI)
	s := runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3, Clients: 2, Operations: 200, Seed: 1,
		Faults: sim.Faults{Crash: true}, SkipLinearizability: true,
		ExtraCheck: failAtRestartFromCheckpoint}
	small, err := Run(s, Options{Budget: 1_000_000})
	require.NoError(t, err)
	require.True(t, IsLate(small.First, runs.Refinement))
	assert.Less(t, small.Outcome.WrongStep().Seq, uint64(longScript))
}

// Each slot needs the earlier ones, so delta debugging can remove no half of a run that fails so.
var failAtSlot30 = failWhen(func(_ *trace.Event, n *model.Node) bool { return n.Replica.Slot >= 30 })

// A Watcher in TLC has time for only a few hundred long runs. The simpler clusters could take them
// all, so the cuts must not wait for those clusters.
func TestLongCutBeginsBeforeAllSimplerClustersAreTried(t *testing.T) {
	testenv.Need(t, testenv.CI)
	const candidates = 100
	var before, after uint64
	for seed := range uint64(3) {
		o, err := episode.Walk{Seed: seed, Adapt: func(s runs.Run) runs.Run {
			s.ExtraCheck = failAtSlot30
			s.SkipLinearizability = true
			return s
		}}.AsRun().Do(nil)
		require.NoError(t, err)
		require.NotNil(t, o.WrongStep())
		tried := 0
		small, err := Run(o.Run, Options{Budget: candidates, Clock: func() int { tried++; return tried }})
		require.NoError(t, err)
		before, after = before+o.WrongStep().Seq, after+small.Outcome.WrongStep().Seq
	}
	assert.Less(t, after, before*3/4)
}

// The budget often ends in the stages after the cuts, which remove single events.
func TestLongCutEndsWithoutNeedlessSettings(t *testing.T) {
	testenv.Need(t, testenv.CI)
	s := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 40, Sessions: 2, SkipLinearizability: true,
		ExtraCheck: failAtSlot30}
	s.Acts = make([]sim.Act, 1000)
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.NotNil(t, o.WrongStep())

	m := newMinimizer(o, Options{})
	m.Run = s
	script, err := m.scriptToFailure(m.Run)
	require.NoError(t, err)
	require.True(t, m.hasLargeParts(script))
	cutter := m.firstFailing(script, bySteps)
	require.NotNil(t, cutter)
	require.NotZero(t, cutter.cluster.Sessions)

	cutter.removeLargeParts()
	assert.Zero(t, cutter.cluster.Sessions, "one client never reaches the limit on sessions")
}
