package ballots

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
)

func TestWordsSurviveARestart(t *testing.T) {
	low, high := paxos.Ballot{N: 1, Leader: 2}, paxos.Ballot{N: 2, Leader: 1}
	voter := func(b paxos.Ballot) *paxos.Acceptor {
		a := &paxos.Acceptor{BallotNum: high}
		a.Accepted.Put(5, paxos.Vote{BallotNum: b})
		return a
	}
	sends := func(a *paxos.Acceptor, m paxos.Message) Step {
		return Step{Acceptor: a, Sent: []paxos.Envelope{{From: 1, To: 1, Message: m}}}
	}
	atLow, atHigh := &paxos.Acceptor{BallotNum: low}, &paxos.Acceptor{BallotNum: high}
	promises := sends(atHigh, paxos.Promise{BallotNum: high})
	votes := sends(voter(high), paxos.Accepted{Slot: 5, BallotNum: high})
	leads := Step{Acceptor: atHigh, Leader: &paxos.Leader{Active: true, BallotNum: high}}

	for name, c := range map[string]struct {
		before    Step
		restarted *paxos.Acceptor
		disk      paxos.DiskID
		want      []string
	}{
		"kept promise":              {before: promises, restarted: atHigh},
		"lost promise":              {before: promises, restarted: atLow, want: []string{PromisesNeverFall}},
		"promise without a message": {before: leads, restarted: atLow, want: []string{PromisesNeverFall}},
		"ballot only in mind":       {before: Step{Acceptor: atHigh}, restarted: atLow},
		"another disk":              {before: votes, restarted: atLow, disk: 2},
		"kept vote":                 {before: votes, restarted: voter(high)},
		"lost vote":                 {before: votes, restarted: atHigh, want: []string{VotesSurvive}},
		"older vote":                {before: votes, restarted: voter(low), want: []string{VotesSurvive}},
		"both lost":                 {before: votes, restarted: atLow, want: []string{PromisesNeverFall, VotesSurvive}},
		"decision for the vote":     {before: votes, restarted: voter(paxos.NullBallot)},
		"discarded vote":            {before: votes, restarted: &paxos.Acceptor{BallotNum: high, First: 6}},
		"response without a vote":   {before: sends(atHigh, paxos.Accepted{Slot: 5, BallotNum: low}), restarted: atHigh},
	} {
		var w Words
		assert.Empty(t, w.Add(c.before), name)
		restart := Step{Disk: c.disk, Acceptor: c.restarted, IsStart: true}
		var broken []string
		for _, b := range w.Add(restart) {
			broken = append(broken, b.Rule)
		}
		assert.Equal(t, c.want, broken, name)
		assert.Empty(t, w.Add(restart), "%s: a loss is reported once", name)
	}
}
