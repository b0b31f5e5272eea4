package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A stalled quorum elects a leader.
func TestWriteOutlivesTheLeader(t *testing.T) {
	c := newTestbed(t, 3)
	c.crash(1)
	c.serves(c.write(2), failover)
}

// A stalled Replica says so at every tick, however long it has waited.
func TestWriteIsServedAfterALongOutage(t *testing.T) {
	c := newTestbed(t, 3)
	c.crash(1)
	c.separate(2, 3)
	c.wait(100 * LeaderTimeout)
	c.heal()
	c.serves(c.write(2), failover)
}

// Only a quorum of reports counts.
func TestStalledMinorityCausesNoElection(t *testing.T) {
	c := newTestbed(t, 5)
	c.separate(1, 4, 5)
	c.wait(3 * failover)
	c.startedBallots(0)
}

// Reports expire.
func TestStallsAtDifferentTimesCauseNoElection(t *testing.T) {
	c := newTestbed(t, 3)
	for _, a := range []Address{2, 3} {
		c.cut(1, a)
		c.wait(failover)
		c.heal()
		c.wait(failover + CatchupInterval)
	}
	c.startedBallots(0)
}

// Reports count for two intervals. N2 ticks between the report of N3 and its own.
func TestFailoverDoesNotWaitForAlignedReports(t *testing.T) {
	c := newTestbed(t, 3)
	c.crash(1, 2)
	c.wait(FollowInterval / 2)
	c.start(2)
	call := c.write(2)
	c.wait(LeaderTimeout - hop)
	c.lose = carries[Stalled]
	c.serves(call, failover)
}

// Candidates start one after another, and the first one's Prepare calls off the others.
func TestFailoverTakesOneBallot(t *testing.T) {
	c := newTestbed(t, 5)
	c.crash(1)
	c.wait(2 * failover)
	c.startedBallots(1)
}

// The order of the candidates rotates with the ballot. All have crashed during their own ballots, so
// the one that keeps crashing is no later than the others.
func TestWriteIsNotStuckBehindACandidateThatKeepsCrashing(t *testing.T) {
	c := newTestbed(t, 5)
	c.crash(1)
	c.lose = carries[Prepare]
	for _, a := range []Address{2, 3, 4, 5} {
		c.campaign(a)
		c.restart(a)
	}
	c.heal()
	first := c.waitFor(carries[Prepare])
	call := c.write(2)
	for next := first; next == first && c.now < 5*maxTrialTime; next = c.waitFor(carries[Prepare]) {
		c.wait(hop)
		c.restart(first)
	}
	c.serves(call, 3*failover)
}

// planCampaign gives N3 of five nodes a quorum of reports. It is the last in the order.
func (c *testbed) planCampaign() {
	for _, a := range []Address{2, 4, 5} {
		c.inject(a, 3, Stalled{})
	}
}

// A decision calls off a planned campaign.
func TestLeaderThatRecoversJustInTimeStays(t *testing.T) {
	c := newTestbed(t, 5)
	c.planCampaign()
	c.write(1)
	c.wait(failover)
	c.startedBallots(0)
}

// A report counts toward one plan only.
func TestLateReportCausesNoElection(t *testing.T) {
	c := newTestbed(t, 5)
	c.planCampaign()
	c.serves(c.write(3), promptly)
	c.inject(2, 3, Stalled{})
	c.wait(failover)
	c.startedBallots(0)
}

// Only one ElectionTimeout is pending. A second one would pass for a request of the driver.
func TestRepeatedReportsCauseNoElectionAfterARecovery(t *testing.T) {
	c := newTestbed(t, 5)
	c.planCampaign()
	c.planCampaign()
	c.write(1)
	c.wait(failover)
	c.startedBallots(0)
}

// A new quorum renews a plan that was called off.
func TestWriteDoesNotWaitForAThirdQuorumOfReports(t *testing.T) {
	c := newTestbed(t, 5)
	c.planCampaign()
	c.serves(c.write(3), promptly)
	c.crash(1)
	c.planCampaign()
	c.wait(5*campaignSpacing + promptly)
	c.serves(c.write(3), promptly)
}

// A node whose campaign was called off can plan another.
func TestWriteOutlivesASecondLeader(t *testing.T) {
	c := newTestbed(t, 5)
	c.crash(1)
	second := c.waitFor(carries[Prepare])
	c.wait(failover)
	c.crash(second)
	c.serves(c.write(c.survivor()), failover)
}

// A leader that has promised a higher ballot may campaign.
func TestWriteAfterAnAbortedTransferDoesNotWait(t *testing.T) {
	c := newTestbed(t, 3)
	c.campaign(2)
	c.crash(2)
	c.wait(promptly)
	c.campaign(1)
	c.wait(promptly)
	c.serves(c.write(3), promptly)
}

// A candidate follows itself before its own Prepare arrives.
func TestWriteAtANewCandidateDoesNotWait(t *testing.T) {
	c := newTestbed(t, 3)
	c.crash(1)
	c.campaign(2)
	c.serves(c.write(2), promptly)
}

// A campaign starts above the promised ballot, and needs no stalled quorum if the driver asks.
func TestWriteAfterATransferDoesNotWait(t *testing.T) {
	c := newTestbed(t, 3)
	c.campaign(3)
	c.wait(promptly)
	c.crash(3)
	c.campaign(2)
	c.wait(promptly)
	c.serves(c.write(2), promptly)
}

// A node without a vote does not campaign, and so keeps its route. It must ask for its decisions.
func TestWriteAtARemovedNodeDoesNotWaitForACampaign(t *testing.T) {
	c := newTestbed(t, 3)
	c.remove(3)
	c.campaign(3)
	c.campaign(3) // after the first, it would learn of N1's ballot, and return
	c.serves(c.write(3), InvokeRetransmit+promptly)
}

// A former leader restarts as a follower. N1 is up long enough to send Prepare, but not to lead.
func TestWriteIsNotStuckBehindALeaderThatKeepsCrashing(t *testing.T) {
	c := newTestbed(t, 3)
	c.delay = FollowInterval / 4
	call := c.write(2)
	for c.now < maxTrialTime {
		c.restart(1)
		c.write(1)
		c.wait(c.delay)
		c.crash(1)
		c.wait(FollowInterval)
		c.start(1)
	}
	c.serves(call, 2*failover)
}

// A node that crashed during its own ballot campaigns late. N5 crashes whenever it wins, before it
// tells anybody. On these links all nodes would campaign together, and N5 would win each time.
func TestWriteIsNotStuckBehindAWinnerThatKeepsCrashing(t *testing.T) {
	c := newTestbed(t, 5)
	c.delay = 3 * LeaderTimeout / 10
	c.lose = func(e Envelope) bool { return carries[Active](e) && e.From == 5 }
	c.onSend = func(e Envelope) {
		if c.lose(e) && e.To == 5 {
			c.after(0, func() { c.crash(5) })
			c.after(LeaderTimeout/2, func() { c.start(5) })
		}
	}
	c.campaign(5)
	c.wait(c.delay)
	c.serves(c.write(1), 2*failover)
}

// A node that campaigns late still campaigns, and not much later. Only N1 reaches the others.
func TestWriteIsServedIfOnlyARestartedLeaderCanWin(t *testing.T) {
	c := newTestbed(t, 5)
	c.lose = func(e Envelope) bool { return e.From != 1 && e.To != 1 }
	c.restart(1)
	c.serves(c.write(1), failover+3*FollowInterval)
}

// A candidate that crashed before it promised its own ballot restarts as a follower.
func TestRestartedCandidateCausesNoElection(t *testing.T) {
	c := newLeaderless(t, 3)
	c.isolate(1)
	c.campaign(1)
	c.crash(1)
	c.wait(promptly)
	c.start(1)
	c.write(1)
	c.wait(promptly)
	c.startedBallots(1)
}

// After all nodes have restarted, none follows itself, and the usual election finds a leader.
func TestWriteIsServedAfterAllNodesRestart(t *testing.T) {
	c := newTestbed(t, 3)
	c.restart(1, 2, 3)
	c.serves(c.write(1), failover)
}

// N2 is stalled, and needs the report of N1, which need not wait a whole timeout for itself.
func TestWriteThatNeedsARestartedLeaderWaitsLessThanATimeout(t *testing.T) {
	c := newTestbed(t, 2)
	c.crash(1)
	c.wait(2 * LeaderTimeout)
	c.start(1)
	c.serves(c.write(2), LeaderTimeout)
}

// A node that has never campaigned may start by following itself.
func TestFirstWriteOfAClusterDoesNotWait(t *testing.T) {
	c := newLeaderless(t, 3)
	c.serves(c.write(2), promptly)
}

// The only member restarts by following itself, even if it once had peers.
func TestWriteAtARestartedSingleNodeDoesNotWait(t *testing.T) {
	c := newTestbed(t, 2)
	c.remove(2)
	c.serves(c.write(1), promptly) // its vote records that the removal has taken effect
	c.crash(2)
	c.restart(1)
	c.serves(c.write(1), promptly)
}

// A node that has promised a peer's ballot restarts by following that peer, even if it once led.
func TestWriteAtARestartedFollowerDoesNotWait(t *testing.T) {
	c := newTestbed(t, 3)
	c.crash(2)
	c.campaign(3)
	c.wait(promptly)
	c.restart(1)
	c.serves(c.write(1), promptly)
}

// The remaining tests pin, on one node, the details that no call above needs.

func TestLeaderPlansNoCampaign(t *testing.T) {
	require.False(t, heedsStalled(t, leaderOfThree(t)))
}

func TestCampaignDoesNotEndALeadersSilence(t *testing.T) {
	n := silentLeader(t)
	n.Campaign(&Out{})
	require.False(t, sendsHeartbeats(n))
}

func TestOnlyANodeThatCrashedDuringItsOwnBallotIsHeldBack(t *testing.T) {
	for name, c := range map[string]struct {
		scouted, promised Ballot
		isHeldBack        bool
	}{
		"follower":                     {NullBallot, Ballot{1, 2}, false},
		"leader":                       {Ballot{1, 1}, Ballot{1, 1}, true},
		"candidate before its promise": {Ballot{2, 1}, Ballot{1, 2}, true},
		"deposed leader":               {Ballot{1, 1}, Ballot{1, 2}, false},
	} {
		n := voter(config(3), 1, Durable{Scouted: c.scouted, BallotNum: c.promised})
		require.Equal(t, c.isHeldBack, campaignsLate(t, n), name)
		require.Equal(t, c.isHeldBack, count[Stalled](tick(n, stallTicks/2)) > 0, name)
	}
}

func TestCampaignIsLateUntilANewSlotIsExecuted(t *testing.T) {
	n := leaderOfThree(t)
	receive(t, n, 1, Accept{Slot: 1, BallotNum: Ballot{1, 1}, Proposal: red})
	n = NewNode(n.Config, 1, n.Durable(), false, new(Out))
	receive(t, n, 2, Decision{1, red})
	require.True(t, campaignsLate(t, n), "slot 1 was on its disk")
	receive(t, n, 2, Decision{2, blue})
	require.False(t, campaignsLate(t, n))
}

// A checkpoint discards the votes, so the last vote does not show how far the disk reaches.
func TestCampaignIsLateAfterACheckpoint(t *testing.T) {
	n := voter(config(3), 1, Durable{Slot: 5, Scouted: Ballot{1, 1}, BallotNum: Ballot{1, 1}})
	require.True(t, campaignsLate(t, n))
	receive(t, n, 2, Decision{5, red})
	require.False(t, campaignsLate(t, n))
}

func TestOnlyMemberDoesNotCampaignLate(t *testing.T) {
	n := voter(config(1), 1, Durable{Scouted: Ballot{1, 1}, BallotNum: Ballot{1, 1}})
	require.Equal(t, []Alarm{{Timer{n.Replica.ID(), ElectionTimeout}, 0}}, receive(t, n, 1, Stalled{}).Alarms)
}

// campaignsLate reports whether N1 of three would campaign after the turns of all members. It uses a
// copy.
func campaignsLate(t *testing.T, n *Node) bool {
	n = n.Clone()
	receive(t, n, 2, Stalled{})
	alarms := receive(t, n, 3, Stalled{}).Alarms
	require.Len(t, alarms, 1)
	return alarms[0].After >= 3*campaignSpacing
}

// heedsStalled reports whether N1 plans a campaign on the reports of N2 and N3. It uses a copy.
func heedsStalled(t *testing.T, n *Node) bool {
	n = n.Clone()
	receive(t, n, 2, Stalled{})
	return setsTimer(receive(t, n, 3, Stalled{}), ElectionTimeout)
}
