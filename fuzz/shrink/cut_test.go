package shrink

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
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
		o, err := episode.Walk{Seed: seed, Roles: roles}.Run()
		require.NoError(t, err)
		if o.WrongStep() == nil || o.WrongStep().Seq < 2*rareAfter {
			continue
		}
		assert.True(t, IsLate(o, runs.Refinement))
		small, err := Schedule(*o.Schedule, Options{Budget: 1_500_000})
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
		{id: 1, kind: sim.Fire, isIdle: true}, // a heartbeat that changes a follower
		{id: 2, kind: sim.Fire, isIdle: true}, // a heartbeat that changes nothing, and its response
		{id: 3, kind: sim.Deliver, sender: 2, isIdle: true},
		{id: 4, kind: sim.Drop, sender: 3},
		{id: 5, kind: sim.Deliver, sender: 1},
		{id: 6, kind: sim.Deliver, sender: 5, isIdle: true}, // the wrong step may be one that does nothing
	}
	var removed []int
	for _, ev := range script {
		if withoutEffectIn(script)(ev) {
			removed = append(removed, ev.id)
		}
	}
	assert.Equal(t, []int{2, 3}, removed)
}

// Removing the calls of a walk one by one would take dozens of candidates.
func TestCutRemovesTheCallsThatNoEventMakes(t *testing.T) {
	calls := slices.Repeat([]runs.Call{runs.CallRead}, 40)
	s := runs.Schedule{Operations: 80, Calls: [][]runs.Call{calls, calls}}
	fewer := withoutSpareCalls(s, []event{{kind: sim.Turn, client: 1}, {kind: sim.Retry}, {kind: sim.Turn, client: 1}})
	assert.Equal(t, runs.Schedule{Operations: 2, Calls: [][]runs.Call{{}, calls[:2]}}, fewer)
	assert.Len(t, s.Calls[0], 40)
}
