package leadership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

var caughtUp = peermsg.Condition{CanLead: true}

// timeoutsUntilAsked lets N2 respond to each probe, and returns after how many leader timeouts it
// is asked to lead, or -1 if that does not happen within the limit.
func (a *transferTest) timeoutsUntilAsked(limit int, c peermsg.Condition) int {
	for i := range 2 * limit {
		a.hear(2, c)
		if len(a.after(base.ProbeInterval)) > 0 {
			return (i + 1) / 2
		}
	}
	return -1
}

func newPriorityTest(t *testing.T) *transferTest {
	a := newTransferTest(t, 1)
	a.chooser.ObserveGreeting(2, 1, false)
	return a
}

func TestProbationDoublesAfterEachFailedTransfer(t *testing.T) {
	a := newPriorityTest(t)
	for _, want := range []int{25, 50, 100, 200, 300, 300} {
		require.Equal(t, want, a.timeoutsUntilAsked(400, caughtUp))
		for a.Pending() > 0 {
			a.after(base.ProbeInterval)
		}
	}
}

func TestOnlyAShortTenureCountsAsAFailure(t *testing.T) {
	for name, test := range map[string]struct {
		tenure time.Duration
		ends   func(c *Chooser)
		want   int // the failures of N2, which has had one before
	}{
		"short":    {maxDelay - 1, func(*Chooser) {}, 2},
		"long":     {maxDelay, func(*Chooser) {}, 0},
		"resigned": {0, func(c *Chooser) { c.ObserveGreeting(2, 0, false) }, 1},
		"crashed":  {0, func(c *Chooser) { c.ObserveGreeting(2, 0, true) }, 2},
		"made way": {0, func(c *Chooser) { c.ObserveGreeting(3, 2, false) }, 1},
	} {
		c := &newPriorityTest(t).chooser
		c.observeFailure(2)
		c.observeLeader(2)
		c.env.Now = c.env.Now.Add(test.tenure)
		test.ends(c)
		c.observeLeader(3)
		require.Equal(t, test.want, c.candidates[2].failures, name)
	}
}

func TestMemberThatMayHaveDeposedTheLeaderCountsAsFailed(t *testing.T) {
	for tenure, want := range map[time.Duration]int{minProbation - 1: 0, minProbation: 1} {
		a := newPriorityTest(t)
		a.chooser.observeLeader(3)
		a.env.Now = a.env.Now.Add(tenure)
		a.hear(2, caughtUp)
		a.chooser.observeLeader(1)
		require.Equal(t, want, a.chooser.candidates[2].failures)
	}
}

func TestProbationBeginsAgainAfterALapse(t *testing.T) {
	for name, test := range map[string]struct {
		lapse func(a *transferTest)
		want  int // the leader timeouts that remain, after 10 have passed before the lapse
	}{
		"short lag":  {func(a *transferTest) { a.timeoutsUntilAsked(20, peermsg.Condition{}) }, 0},
		"long lag":   {func(a *transferTest) { a.timeoutsUntilAsked(26, peermsg.Condition{}) }, 25},
		"silence":    {func(a *transferTest) { a.after(base.ContactTimeout) }, 25},
		"quarantine": {func(a *transferTest) { a.timeoutsUntilAsked(1, peermsg.Condition{Quarantined: true}) }, 25},
		"restart":    {func(a *transferTest) { a.chooser.ObserveGreeting(2, 1, true) }, 25},
	} {
		a := newPriorityTest(t)
		require.Equal(t, -1, a.timeoutsUntilAsked(10, caughtUp))
		test.lapse(a)
		require.Equal(t, test.want, a.timeoutsUntilAsked(30, caughtUp), name)
	}
}

func TestPriorityIsClaimedOnlyWithAMajority(t *testing.T) {
	a := newTransferTest(t, 2)
	a.chooser.priority = 5
	require.Zero(t, a.chooser.Claim(a.node))
	a.hear(3, caughtUp)
	require.Equal(t, 5, a.chooser.Claim(a.node))
	a.after(responseTimeout + 1)
	require.Zero(t, a.chooser.Claim(a.node))
}

func TestRequestedTransferReplacesOneByPriority(t *testing.T) {
	a := newPriorityTest(t)
	require.Equal(t, 25, a.timeoutsUntilAsked(30, caughtUp))
	a.HandleLeadRequest(a.node, 3, 3)
	var asked []paxos.NodeID
	for range 3 {
		a.hear(2, caughtUp)
		asked = append(asked, a.after(paxos.LeaderTimeout)...)
	}
	require.Equal(t, []paxos.NodeID{3, 3, 3}, asked)
}

func TestMemberThatReclaimsItsPriorityDoesNotUndoATransfer(t *testing.T) {
	a := newTransferTest(t, 1)
	a.hear(2, caughtUp)
	a.chooser.observeRequestToLead()
	a.chooser.ObserveGreeting(2, 1, false)
	require.Equal(t, 300, a.timeoutsUntilAsked(400, caughtUp))
}

func TestSuccessorHasTheHighestPriorityUnlessItHasFailed(t *testing.T) {
	a := newPriorityTest(t)
	a.chooser.ObserveGreeting(3, 2, false)
	a.hear(2, caughtUp)
	a.hear(3, caughtUp)
	require.EqualValues(t, 3, a.chooser.bestOf(paxos.AddressesOf(2, 3)))
	a.chooser.observeFailure(3)
	require.EqualValues(t, 2, a.chooser.bestOf(paxos.AddressesOf(2, 3)))
}
