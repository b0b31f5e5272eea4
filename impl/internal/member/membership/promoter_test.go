package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/paxos"
)

func TestVoteWaitsForALinkWithOldDecisions(t *testing.T) {
	for _, fallsSilent := range []bool{false, true} {
		env, node := membertest.Env(), membertest.Node()
		node.Disk, node.DeferVote, node.Replica.Slot = 9, true, 50
		p := NewPromoter(env, false, func(*reads.Barrier) bool { return true })
		for slot := range paxos.Slot(49) {
			env.Now = env.Now.Add(100 * time.Millisecond)
			p.ObserveMessage(node.Replica, 2, paxos.Decision{Slot: slot})
			p.ObserveMessage(node.Replica, 3, paxos.Decision{Slot: 49})
			require.False(t, p.ShouldAsk(node), "an Accept would wait behind slot %d", slot)
		}

		if fallsSilent {
			env.Now = env.Now.Add(env.Scaled(paxos.LeaderTimeout))
		} else {
			p.ObserveMessage(node.Replica, 2, paxos.Decision{Slot: 49})
		}
		require.False(t, p.ShouldAsk(node), "the first barrier was slow")
		require.True(t, p.ShouldAsk(node))
	}
}
