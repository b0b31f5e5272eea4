package membership

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestTrackerFollowsANodeThatJoinsAndLeaves(t *testing.T) {
	var announced []paxos.Addresses
	s := NewTracker(membertest.Env(), func(all paxos.Addresses) { announced = append(announced, all) })
	require.False(t, s.Refresh(new(base.Node)))

	node := newOutsider()
	r, others, all := node.Replica, node.Replica.Voters, membertest.ThreeMembers
	two, changes := paxos.AddressesOf(2, 3), paxos.Voters{{Address: 1, Disk: 1, From: 60}, {Address: 1, From: 80}}
	for _, step := range []struct {
		slot            paxos.Slot
		decided         int // of the changes
		current, future paxos.Addresses
	}{{50, 0, two, two}, {59, 1, two, all}, {60, 1, all, all}, {79, 2, all, all}, {80, 2, two, two}} {
		r.Slot, r.Voters = step.slot, slices.Concat(changes[:step.decided], others)
		if step.decided > 0 {
			node.Acceptor = new(paxos.Acceptor)
		}
		require.True(t, s.Refresh(node), step)
		require.Equal(t, step.current.List(), s.Current(), step)
		require.Equal(t, step.future, s.CurrentAndFuture(), step)
		want := Stats{Voters: EffectiveVoters(r.Voters, r.Slot), History: r.Voters, Unlisted: r.Slot == 80}
		require.Equal(t, want, s.Stats(), step)
	}
	require.False(t, s.Refresh(node))
	require.Equal(t, []paxos.Addresses{two, all, two}, announced)
}

// A peer may report a removal while this node's log still shows a voter.
func TestRemovedNodeStaysRemoved(t *testing.T) {
	s := NewTracker(membertest.Env(), nil)
	for _, stage := range []paxos.Stage{paxos.StageVoter, paxos.StageRemoved, paxos.StageSuperseded} {
		require.True(t, s.AdvanceStage(stage, 1))
		require.False(t, s.AdvanceStage(paxos.StageVoter, 1))
		require.Equal(t, stage != paxos.StageVoter, s.IsRemoved())
		require.Equal(t, stage == paxos.StageSuperseded, s.IsSuperseded())
	}
}
