package oracle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// startCopy takes the follower for an old copy, whose wait begins now.
func (s *scene) startCopy() (*copies, *oldCopy) {
	o := newCopies(s.checker, s.ledger, s.health)
	c := &oldCopy{disk: s.follower.Disk, server: s.follower.Server, beganAt: s.world.Now,
		known: paxos.AddressesOf(s.head.ID), peers: map[paxos.Address]peerProcess{}}
	o.recovering, s.verdict.copies = []*oldCopy{c}, o
	return o, c
}

// A member that could have answered a copy stays within the guarantee, so that a lost request fails
// the run. A member that is still replaying its log cannot answer.
func TestSilentMemberIsExcusedOnlyWhileItReplaysItsLog(t *testing.T) {
	for _, isReplaying := range []bool{false, true} {
		s := newScene(t, plan.Options{Nodes: 3})
		o, c := s.startCopy()
		s.head.Server.Status.Joined = !isReplaying
		assert.True(t, o.meetsConditions(c, s.head))
		s.world.Now += 2 * o.shortestWait()
		assert.Equal(t, !isReplaying, o.meetsConditions(c, s.head))
	}
}

func TestSlowMemberIsExcusedOnlyIfItWasAskedInTime(t *testing.T) {
	for _, asksInTime := range []bool{false, true} {
		s := newScene(t, plan.Options{Nodes: 3})
		o, c := s.startCopy()
		assert.True(t, o.meetsConditions(c, s.head))
		if !asksInTime {
			s.world.Now += o.shortestWait() * 3 / 4
		}
		s.send(s.follower, s.head, peermsg.Part{Message: peermsg.VotesRequest{}})
		s.world.Now += 2 * o.shortestWait()
		s.world.SlowUntil = s.world.Now
		assert.Equal(t, asksInTime, !o.meetsConditions(c, s.head))
		s.send(s.head, s.follower, peermsg.Part{Message: peermsg.VotesSummary{}})
		assert.Equal(t, asksInTime, c.failed.Has(s.head.ID))
	}
}

func TestLargeAnswerIsExcusedOnlyBeyondTheLongestTransfer(t *testing.T) {
	const rate = 10_000
	for seconds, isExcused := range map[int]bool{5: false, 100: true} {
		s := newScene(t, plan.Options{Nodes: 3, Rate: rate})
		_, c := s.startCopy()
		s.send(s.follower, s.head, peermsg.Part{Message: peermsg.VotesRequest{}})
		emit(s.world.On.Sent, env.Frame{From: s.head.Server, To: s.follower.ID, Bulk: true,
			Bytes: make([]byte, seconds*rate), Parts: []peermsg.Part{{Message: peermsg.VotesReport{}}}})
		assert.Equal(t, isExcused, c.failed.Has(s.head.ID))
	}
}

func TestExposedPromiseExcusesOnlyTheHarmThatItCanCause(t *testing.T) {
	const conflict = "paxos: broken invariant: N1: slot 9 decided a and noop"
	low, promised := paxos.Ballot{N: 1, Leader: 1}, paxos.Ballot{N: 2, Leader: 2}
	for name, test := range map[string]struct {
		sent      paxos.Message
		panic     string
		isExcused bool
	}{
		"a vote below the promise": {paxos.Accepted{BallotNum: low}, conflict, true},
		"a repeated ballot":        {paxos.Accept{BallotNum: promised}, conflict, true},
		"the promise is kept":      {paxos.Accepted{BallotNum: promised}, conflict, false},
		"another panic":            {paxos.Accepted{BallotNum: low}, "index out of range", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, plan.Options{Nodes: 3})
			o, _ := s.startCopy()
			o.exposed = []forgotten{{ballot: promised, owner: s.follower.Disk.ID}}
			s.send(s.head, s.follower, peermsg.Part{Paxos: paxos.Accepted{BallotNum: low}})
			s.send(s.follower, s.head, peermsg.Part{Paxos: test.sent})
			s.violate(propertyPanic, "%s", test.panic)
			s.expect(propertyPanic, test.isExcused)
		})
	}
}
