package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Elections end with delays of one leader timeout.
func TestWriteOutlivesTheLeaderOnSlowLinks(t *testing.T) {
	c := newTestbed(t, 3)
	c.delay = LeaderTimeout
	c.crash(1)
	c.serves(c.write(2), 3*maxTrialTime)
}

// Stalled does not count during a trial. These reports cross the Prepare of N2.
func TestReportsAboutTheOldLeaderCauseNoSecondElection(t *testing.T) {
	c := newTestbed(t, 5)
	c.delay = FollowInterval / 2
	c.crash(1)
	c.waitAlmost(stallTicks)
	c.campaign(2)
	c.wait((trialTicks - 1) * FollowInterval)
	c.startedBallots(1)
}

// Without a trial, Stalled counts even at a node that hears the leader. Only N2 reaches the others.
func TestWriteDoesNotWaitForTheOnlyCandidateToStall(t *testing.T) {
	c := newTestbed(t, 5)
	c.lose = func(e Envelope) bool { return e.From != 2 && e.To != 2 }
	c.serves(c.write(3), failover)
}

// A trial runs out, and the first is no longer than a leader timeout.
func TestWriteOutlivesACandidate(t *testing.T) {
	c := newTestbed(t, 5)
	c.crash(1)
	c.crash(c.waitFor(carries[Prepare]))
	c.serves(c.write(c.survivor()), failover)
}

// Candidates that start together do not lengthen the trial.
func TestWriteOutlivesSeveralCandidatesAsFast(t *testing.T) {
	c := newTestbed(t, 5)
	c.campaign(2)
	c.campaign(3)
	c.crash(2, 3)
	c.serves(c.write(4), failover)
}

// New ballots cannot prolong a trial forever. N3 keeps restarting, and only its Prepare reaches N2,
// whose report N1 needs.
func TestWriteIsNotStuckBehindBallotsThatReachOneMember(t *testing.T) {
	c := newTestbed(t, 3)
	c.campaign(3)
	c.wait(promptly)
	c.lose = func(e Envelope) bool { return e.To == 3 || e.From == 3 && (e.To != 2 || !carries[Prepare](e)) }
	call := c.write(1)
	for !call.served && c.now < 10*maxTrialTime {
		c.restart(3)
		c.campaign(3)
		c.wait(LeaderTimeout / 2)
	}
	c.serves(call, maxTrialTime)
}

// newLongTrial returns a cluster in which ballots have long failed in phase 2, and the owner of
// one that has just started. The network works again.
func newLongTrial(t *testing.T) (c *testbed, candidate Address) {
	c = newTestbed(t, 3)
	c.lose = carries[Accept]
	for _, a := range c.config.Members {
		c.write(a)
	}
	c.wait(5 * maxTrialTime)
	candidate = c.waitFor(carries[Prepare])
	c.heal()
	return c, candidate
}

// Trials grow when they run out, and the usual timeouts wait meanwhile.
func TestSlowCandidateIsNotReplacedAfterFailedBallots(t *testing.T) {
	c, candidate := newLongTrial(t)
	c.delay, c.ballots = LeaderTimeout, 0
	c.serves(c.write(candidate), maxTrialTime)
	c.startedBallots(0)
}

// Trials do not grow beyond maxTrialFactor.
func TestWriteOutlivesACandidateAfterManyFailedBallots(t *testing.T) {
	c, candidate := newLongTrial(t)
	c.crash(candidate)
	c.serves(c.write(c.survivor()), maxTrialTime+failover)
}

// A prompt decision ends a trial.
func TestFailoverIsFastAgainAfterADecision(t *testing.T) {
	c, leader := newLongTrial(t)
	c.keepWriting(1, 2, 3)
	c.wait(FollowInterval)
	c.crash(leader)
	c.serves(c.write(c.survivor()), failover)
}

// In an idle cluster, a heartbeat ends a trial. N3's trial is longer, because that of N2 has run
// out.
func TestFailoverIsFastAgainAfterAHeartbeat(t *testing.T) {
	c := newTestbed(t, 5)
	c.campaign(2)
	c.crash(2)
	c.wait(trialTicks * FollowInterval)
	c.campaign(3)
	c.wait(promptly)
	c.crash(3)
	c.serves(c.write(4), failover)
}

// newSlowTestbed returns a busy cluster whose trials have adapted to slow links.
func newSlowTestbed(t *testing.T) *testbed {
	c := newTestbed(t, 3)
	c.delay = LeaderTimeout
	c.keepWriting(1, 2, 3)
	c.wait(5 * maxTrialTime)
	c.ballots = 0
	return c
}

// A leader that has needed a longer trial keeps it.
func TestSlowLinksCauseNoFurtherElections(t *testing.T) {
	c := newSlowTestbed(t)
	c.wait(5 * maxTrialTime)
	c.startedBallots(0)
}

// A short run of prompt decisions does not end a leader's longer trial.
func TestLinksThatAreBrieflyFastCauseNoElection(t *testing.T) {
	c := newSlowTestbed(t)
	c.waitFor(carries[Decision])
	c.delay = FollowInterval / 4
	c.wait(keepTicks * FollowInterval / 2)
	c.delay = LeaderTimeout
	c.wait(maxTrialTime)
	c.startedBallots(0)
}

// A leader loses its longer trial once its progress has been prompt for keepTicks.
func TestFailoverIsFastAgainAfterSlowLinks(t *testing.T) {
	c := newSlowTestbed(t)
	c.delay = 4 * hop
	c.wait(2 * keepTicks * FollowInterval)
	c.crash(c.waitFor(carries[Active]))
	c.serves(c.write(c.survivor()), failover+InvokeRetransmit)
}

// A candidate without a quorum yields, for one trial of each member. On these links all campaign
// together. Only N2 gets promises, and its ballot is the lowest.
func TestWriteIsNotStuckBehindCandidatesThatCannotWin(t *testing.T) {
	const size = 5
	c := newTestbed(t, size)
	c.delay = LeaderTimeout / 2
	c.crash(1)
	c.lose = func(e Envelope) bool { return carries[Promise](e) && e.To != 2 }
	c.serves(c.write(2), 3*size*maxTrialTime)
}

// A candidate that has failed campaigns again if nobody else does. N1 gets no reports.
func TestWriteIsServedIfOnlyAFailedCandidateCanWin(t *testing.T) {
	c := newTestbed(t, 3)
	c.lose = carries[Promise]
	c.campaign(2)
	c.wait(trialTicks * FollowInterval)
	c.campaign(3)
	c.crash(3)
	c.lose = func(e Envelope) bool { return carries[Stalled](e) && e.To == 1 }
	c.serves(c.write(2), 2*maxTrialTime)
}

// A candidate does not campaign again, which would take its route back before it finds a relay.
func TestWriteIsNotStuckAtACandidateThatKeepsGettingReports(t *testing.T) {
	c := newTestbed(t, 5)
	c.lose = carries[Prepare]
	c.cut(3, 1, 4)
	call := c.write(3)
	for !call.served && c.now < 10*detour {
		c.planCampaign()
		c.wait(FollowInterval)
	}
	c.serves(call, 3*detour)
}

// The remaining tests pin, on one node, the details that no call above needs.

// ticksUntilElection ticks until N1 heeds the reports of N2 and N3, and returns how often.
func ticksUntilElection(t *testing.T, n *Node) (ticks int) {
	for ; !heedsStalled(t, n); ticks++ {
		require.Less(t, ticks, 3*maxTrialFactor*stallTicks)
		tick(n, 1)
	}
	return ticks
}

func TestTrialRunsOutATickEarly(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	for i := range uint64(5) {
		factor := min(1<<i, maxTrialFactor)
		receive(t, n, 2, Prepare{Ballot{i + 1, 2}, 1})
		require.Equal(t, factor, n.Replica.TimeoutFactor())
		require.Equal(t, factor*stallTicks-1, ticksUntilElection(t, n))
		require.Equal(t, Address(2), n.Replica.Leader, "the route gets as much time")
	}
}

func TestBallotsRestartATrialOnceForEachMember(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	for i, ticksLeft := range []int{trialTicks, trialTicks, trialTicks, trialTicks, trialTicks - 1, trialTicks - 2} {
		receive(t, n, 2, Prepare{Ballot{uint64(i + 1), 2}, 1})
		require.Equal(t, ticksLeft, ticksUntilElection(t, n.Clone()), "ballot %d", i+1)
		tick(n, 1)
	}

	// The trial has run out, so the next ballot gets a longer one, and the count begins again.
	for i := range uint64(2) {
		receive(t, n, 3, Prepare{Ballot{10 + i, 3}, 1})
		require.Equal(t, 2*stallTicks-1, ticksUntilElection(t, n.Clone()))
		tick(n, 1)
	}
}

func TestFirstTrialIsNeverKept(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	receive(t, n, 2, Prepare{Ballot{1, 2}, 1})
	tick(n, stallTicks)
	receive(t, n, 2, Decision{1, red})
	require.Zero(t, ticksUntilElection(t, n))
}

// candidateOfThree returns N1, which has only its own promise.
func candidateOfThree(t *testing.T) *Node {
	n := voter(config(3), 1, Durable{})
	n.Campaign(&Out{})
	receive(t, n, 1, Prepare{Ballot{1, 1}, 1})
	return n
}

func TestOldDecisionDoesNotEndACandidatesTrial(t *testing.T) {
	n := candidateOfThree(t)
	receive(t, n, 2, Decision{1, red})
	tick(n, trialTicks)
	receive(t, n, 2, Prepare{Ballot{1, 2}, 2})
	require.Equal(t, 2, n.Replica.TimeoutFactor())
}

func TestCandidateCampaignsAgainOnlyIfSuperseded(t *testing.T) {
	n := candidateOfThree(t)
	tick(n, 3*stallTicks)
	require.False(t, heedsStalled(t, n))
	receive(t, n, 2, Prepare{Ballot{1, 2}, 1})
	tick(n, 4*stallTicks)
	require.True(t, heedsStalled(t, n))
}

func TestCandidateBeginsToYieldBeforeItsTrialRunsOut(t *testing.T) {
	n := candidateOfThree(t)
	tick(n, trialTicks-1)
	receive(t, n, 3, Preempted{PreemptedBy: Ballot{1, 2}})
	for i, trials := range []int{2, 2, 2, 1} {
		receive(t, n, 2, Prepare{Ballot{uint64(i + 1), 2}, 1})
		require.Equal(t, trials*n.Replica.TimeoutFactor()*stallTicks-1, ticksUntilElection(t, n))
	}
}

func TestCandidateWithoutATrialDoesNotYield(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	n.Campaign(&Out{}) // its own Prepare is lost
	tick(n, trialTicks)
	receive(t, n, 3, Preempted{PreemptedBy: Ballot{1, 2}})
	require.Equal(t, trialTicks, ticksUntilElection(t, n))
}
