package peermsg

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
)

func TestSummaryNamesEachVoteAndStaysShort(t *testing.T) {
	low, high := paxos.Ballot{N: 1, Leader: 1}, paxos.Ballot{N: 2, Leader: 1}
	var report VotesReport
	for slot, ballot := range []paxos.Ballot{1: low, 2: low, 3: high, 5: high} {
		if ballot != paxos.NullBallot {
			report.Votes.Put(paxos.Slot(slot), paxos.Vote{BallotNum: ballot})
		}
	}
	assert.Equal(t, []VoteRange{{1, 2, low}, {3, 3, high}, {5, 5, high}}, report.Summary().Votes)

	for slot := paxos.Slot(10); slot <= 20_000; slot += 2 {
		report.Votes.Put(slot, paxos.Vote{BallotNum: low})
	}
	report.Votes.Put(15_000, paxos.Vote{BallotNum: high})
	summary := report.Summary()
	assert.Less(t, len(summary.Append(nil)), 1000)
	assert.Equal(t, VoteRange{202, 20_000, high}, summary.Votes[maxRanges-1])
}
