package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
)

// On full links, decisions wait behind proposals, so no follower catches up until the leader pauses.
func TestLeadershipMovesWhileTheLinksAreFull(t *testing.T) {
	w := startUnderLoad(Options{Nodes: 2, Clients: 30, Largest: 80_000, Seldom: 1, Rate: 1.25e6, Pause: ms, Delay: ms,
		Patience: time.Minute, CompareEvery: -1})
	defer w.End()
	for _, atLeader := range []bool{true, false} {
		via := w.leader()
		to := w.NodeAfter(via)
		if !atLeader {
			via = to
		}
		w.Go(func() { _ = callTransfer(via, to.ID) })
		t.Logf("%v leads after %d leader timeouts", to, w.awaitLeader(t, to.ID, 12))
		w.keepsLeader(t, 10)
	}
}

func TestRemovedLeaderIsSucceededByTheNextPriority(t *testing.T) {
	for _, via := range []paxos.NodeID{1, 2} {
		w := startWithPriorities(t, 2, 0, 0, 1)
		elections := w.Stats.Leaders
		w.Node(1).InMaintenance = true
		w.Go(func() {
			_ = w.Node(via).Call("Remove", env.Never, func(c *env.Call) error {
				c.Target = 1
				return c.Member.Remove(c.Context, 1)
			})
		})
		for w.Stats.Leaders == elections && w.Violation == nil {
			w.Step()
		}
		require.Nil(t, w.Violation)
		require.EqualValues(t, 4, w.Ballot.Leader, "removed at %v", via)
	}
}
