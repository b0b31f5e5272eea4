package oracle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// The leader and an old copy have voted in one slot. If the copy had promised a higher ballot, the
// owner of that ballot may choose another value, unless the leader hears of the copy's vote.
func TestVoteAgainstAForgottenPromiseCountsOnceItIsAnnounced(t *testing.T) {
	for _, c := range []struct{ hasPromised, announces, isChosen bool }{
		{hasPromised: false, announces: false, isChosen: true},
		{hasPromised: true, announces: false, isChosen: false},
		{hasPromised: true, announces: true, isChosen: true},
	} {
		s := newScene(t, plan.Options{Nodes: 3})
		l, ballot, slot := s.ledger, s.world.Ballot, s.head.Replica().Slot
		l.clusterLedger, l.unsynced = newClusterLedger(), map[*env.Disk][]*castVote{}
		l.chosen = make([]chosenSlot, slot-1)

		original := &env.Disk{Synced: s.follower.Disk.Synced}
		if c.hasPromised {
			original.Synced.BallotNum.N++
		}
		s.follower.Disk.Original = original
		l.markRecovered(s.follower.Server)

		for _, n := range []*env.Node{s.head, s.follower} {
			n.Server.Probe.Node().Acceptor.Accepted.Put(slot, paxos.Vote{BallotNum: ballot})
			l.recordVotes(n.Server)
			n.Disk.SyncedSteps = n.Disk.Steps
			l.markSynced(n.Disk)
		}
		if c.announces {
			l.markAnnounced(s.follower, paxos.Accepted{Slot: slot, BallotNum: ballot})
		}
		l.advance()
		assert.Equal(t, c.isChosen, l.firstOpen() > slot, "%+v", c)
	}
}
