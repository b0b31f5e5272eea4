package leadership

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Clients wait during a pause, so none of its steps may wait for a timer.
func TestPauseTakesEachStepAtOnce(t *testing.T) {
	c := newCluster(t)
	c.stop(2) // the leader is idle meanwhile, and not stuck
	c.request(2)
	require.False(t, c.isPaused())
	require.False(t, c.askedInBulk, "the request would wait behind new proposals")

	c.asked, c.running[2] = nil, caughtUp
	c.propose(1)
	c.turn(moment)
	c.CompleteRequests(c.node)
	require.True(t, c.isPaused())
	require.True(t, c.sleeps())
	require.Empty(t, c.asked, "a slot is in flight")

	c.node.Replica.Slot++
	c.CompleteRequests(c.node)
	require.False(t, c.sleeps())
	c.probes, c.running[2] = 0, peermsg.Condition{}
	c.turn(0)
	require.Positive(t, c.probes, "only a probe shows that the target has caught up")

	c.running[2] = caughtUp
	c.turn(c.sleep())
	require.Equal(t, []ask{{2, 2}}, c.asked)
	require.True(t, c.askedInBulk, "the request must not overtake the last decision")
	require.True(t, c.isPaused())

	c.elect(3)
	require.False(t, c.isPaused())
}

func TestNextTransferGetsAPauseOfItsOwn(t *testing.T) {
	for name, end := range map[string]func(*cluster, *Request){
		"expired":  func(c *cluster, _ *Request) { c.runUntil(forever, func() bool { return !c.isPaused() }) },
		"canceled": func(c *cluster, r *Request) { c.Cancel(r); c.turn(moment) },
	} {
		c := newCluster(t)
		end(c, c.request(2))
		require.False(t, c.isPaused(), name)
		c.request(3)
		require.True(t, c.isPaused(), name)
	}
}

func TestQuarantinedLeaderDoesNotWaitForItsSlots(t *testing.T) {
	c := newCluster(t)
	c.propose(1)
	c.running[1] = peermsg.Condition{Quarantined: true}
	c.request(2)
	require.Equal(t, []ask{{2, 2}}, c.asked)
}

func TestSlowDrainDoesNotCountAgainstTheSuccessor(t *testing.T) {
	c := newCluster(t)
	c.reportLatency(2, time.Millisecond)
	c.greet(3, 1)
	c.propose(40)
	c.request(0)
	c.runUntil(forever, func() bool { c.node.Replica.Slot++; return c.hasAsked() })
	require.Equal(t, []ask{{3, 3}}, c.asked)
	require.Empty(t, c.results)
	c.elect(3)
	require.Equal(t, []error{nil}, c.results)
}

// Under load, every follower lags a little. To pause for one that could not lead anyway would stall
// the clients for nothing.
func TestLeaderPausesOnlyForAVoterThatKeepsPace(t *testing.T) {
	for name, test := range map[string]struct {
		last    peermsg.Condition
		newDisk bool // N2's vote is about to pass to disk 9
		want    bool
	}{
		"close behind": {peermsg.Condition{Recoverable: 9999}, false, true},
		"far behind":   {peermsg.Condition{Recoverable: 1}, false, false},
		"quarantined":  {peermsg.Condition{Recoverable: 9999, Quarantined: true}, false, false},
		"old disk":     {peermsg.Condition{Recoverable: 9999}, true, false},
		"new disk":     {peermsg.Condition{Recoverable: 9999, Disk: 9}, true, false},
	} {
		c := newCluster(t)
		c.stop(3)
		r := c.node.Replica
		r.Slot = 10_000
		if test.newDisk {
			r.Voters = slices.Insert(r.Voters, 2, paxos.Voter{Address: 2, Disk: 9, From: r.Slot + 1})
		}
		for _, c.running[2] = range []peermsg.Condition{{Recoverable: 9997}, {Recoverable: 9998}, test.last} {
			c.turn(base.ProbeInterval)
		}
		c.request(0)
		require.Equal(t, test.want, c.isPaused(), name)
	}
}

func TestWaitingTransferGoesOnAsSoonAsAPauseEnds(t *testing.T) {
	for name, end := range map[string]func(*cluster, *Request){
		"expired":  func(c *cluster, _ *Request) { c.env.Now = c.pausedUntil },
		"canceled": (*cluster).Cancel,
	} {
		c := newCluster(t)
		c.propose(1)
		first := c.request(2)
		c.running[2] = peermsg.Condition{}
		c.node.Replica.Slot++
		c.turn(moment)
		c.request(3)
		c.turn(c.pausedUntil.Sub(c.env.Now) - moment)
		end(c, first)
		c.CompleteRequests(c.node)
		require.False(t, c.sleeps(), name)
		c.turn(0)
		require.True(t, c.isPaused(), name)
	}
}

func TestSearchForASuccessorRestsDuringTheDrainOfAnotherTransfer(t *testing.T) {
	const turns = 100
	c := newCluster(t)
	c.greet(3, 1)
	c.running[3] = peermsg.Condition{} // The search waits a little for this member.
	c.propose(2 * turns)
	c.request(0)
	c.request(2)
	for range turns {
		c.node.Replica.Slot++
		c.turn(2 * base.ContactTimeout / turns)
	}
	require.Empty(t, c.results)
	require.Less(t, c.probes, turns)
}
