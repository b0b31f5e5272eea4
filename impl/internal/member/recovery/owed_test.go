package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func (f *fixture) summarize(from paxos.NodeID, m peermsg.VotesReport) {
	m.Number, m.Nonce = number, peerNonce
	f.ObservePeer()
	f.HandleSummary(from, m.Summary())
	f.Tick(f.node, false)
}

func TestSummaryIsInForceWithoutItsReport(t *testing.T) {
	f := newFixture(t)
	f.HandleSummary(2, peermsg.VotesSummary{Number: number - 1})
	f.summarize(3, peermsg.VotesReport{})
	assert.Equal(t, paxos.AddressesOf(2), f.Awaited(), "the summary of N2 was for an earlier process")

	f.summarize(2, peermsg.VotesReport{Slot: 5, Promised: high})
	require.False(t, f.IsRecovering())
	assert.Zero(t, f.Awaited())
	assert.True(t, f.ignores(paxos.Prepare{BallotNum: high, Slot: 1}))
	assert.True(t, f.ignores(paxos.Accept{Slot: 9, BallotNum: low}))
}

// N2 names votes, and N3 has answered too.
func TestNodeWaitsOnlyForNamedVotesThatItLacks(t *testing.T) {
	vote := func(ballot paxos.Ballot, slots ...paxos.Slot) func(*fixture) {
		return func(f *fixture) {
			for _, slot := range slots {
				membertest.Deliver(t, f.node, ballot.Leader, paxos.Accept{Slot: slot, BallotNum: ballot})
			}
		}
	}
	bring := func(ballot paxos.Ballot) func(*fixture) {
		return func(f *fixture) { f.report(3, peermsg.VotesReport{Votes: votes(ballot, 1, 2)}) }
	}
	for name, test := range map[string]struct {
		setup func(*fixture)
		waits bool
	}{
		"it has no vote":            {func(*fixture) {}, true},
		"it has one":                {vote(high, 1), true},
		"it has lower ones":         {vote(low, 1, 2), true},
		"it has both":               {vote(high, 1, 2), false},
		"it has promised more":      {vote(paxos.Ballot{N: 3, Leader: 3}, 9), false},
		"it has executed both":      {func(f *fixture) { f.executeBelow(3) }, false},
		"N3 has brought them":       {bring(high), false},
		"N3 has brought lower ones": {bring(low), true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			test.setup(f)
			f.summarize(3, peermsg.VotesReport{})
			f.summarize(2, peermsg.VotesReport{Votes: votes(high, 1, 2)})
			assert.Equal(t, test.waits, f.IsRecovering())
			assert.Equal(t, test.waits, f.Awaited().Has(2))
		})
	}
}

func TestWaitForNamedVotesLastsWhileTheyArrive(t *testing.T) {
	const tick = 25 * time.Millisecond
	named := peermsg.VotesReport{Votes: votes(high, 1)}
	for name, test := range map[string]struct {
		eachTick func(*fixture)
		want     time.Duration
	}{
		"the peer hangs":      {func(*fixture) {}, time.Second},
		"it repeats itself":   {func(f *fixture) { f.summarize(2, named) }, time.Second},
		"few bytes arrive":    {func(f *fixture) { f.network.received += transferStep / 50 }, time.Second},
		"bytes never end":     {func(f *fixture) { f.network.received += transferStep / 30 }, time.Minute},
		"it is disconnected":  {func(f *fixture) { f.network.disconnected = paxos.AddressesOf(2) }, tick},
		"it keeps restarting": {func(f *fixture) { f.forget(2); f.summarize(2, named) }, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			start := f.env.Now
			f.summarize(2, named)
			f.summarize(3, peermsg.VotesReport{})
			for f.IsRecovering() && f.env.Since(start) < 2*time.Minute {
				require.True(t, f.NextDeadline(start.Add(time.Hour)).After(f.env.Now), "the event loop spins")
				test.eachTick(f)
				f.pass(0.25)
			}
			assert.Equal(t, test.want, f.env.Since(start))
			assert.Zero(t, f.ballotIn(1), "a named vote has no proposal")
		})
	}
}

func TestLateReportIsRequestedAgainAndCast(t *testing.T) {
	f := newFixture(t)
	named := peermsg.VotesReport{Votes: votes(high, 1)}
	f.summarize(2, named)
	f.summarize(3, peermsg.VotesReport{})
	f.pass(8)
	f.sent()
	f.pass(0.25)
	assert.Len(t, f.sent(), 1)

	f.report(2, named)
	assert.False(t, f.IsRecovering())
	assert.Equal(t, high, f.ballotIn(1))
}

func TestVoteOutlastsItsReporterIfAnotherHasNamedIt(t *testing.T) {
	f := newFixture(t)
	f.isFull = true
	report := peermsg.VotesReport{Slot: 5, Votes: votes(low, 6)}
	f.summarize(2, report)
	f.report(3, report)
	f.forget(3)
	f.executeBelow(5)
	f.pass(1)
	assert.Equal(t, low, f.ballotIn(6))
}
