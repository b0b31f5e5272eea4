package leadership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestLeaderThatHasToGoTriesAnotherSuccessor(t *testing.T) {
	for name, fail := range map[string]func(*cluster){
		"does not take over": func(c *cluster) { c.run(SuccessorTimeout) },
		"is disconnected":    func(c *cluster) { c.absent = paxos.AddressesOf(3); c.run(SuccessorTimeout) },
		"is removed":         func(c *cluster) { c.turn(paxos.LeaderTimeout / 2); c.remove(3) },
	} {
		c := newCluster(t)
		c.reportLatency(2, time.Millisecond)
		c.greet(3, 1)
		c.request(0)
		require.Equal(t, []ask{{3, 3}}, c.asked)
		firstPause := c.pausedUntil

		fail(c)
		c.turn(moment)
		require.Contains(t, c.asked, ask{2, 2}, name)
		require.Greater(t, c.pausedUntil, firstPause, name)
		c.elect(2)
		require.Equal(t, []error{nil}, c.results, name)
	}
}

func TestSuccessorThatRespondsLateGetsItsFullTime(t *testing.T) {
	c := newCluster(t)
	c.stop(2, 3)
	c.request(0)
	c.running[2] = caughtUp
	c.turn(base.ContactTimeout - moment)
	c.turn(SuccessorTimeout / 2)
	c.elect(2)
	require.Equal(t, []error{nil}, c.results)
}

func TestFollowerReplacesTheLeaderByTheBestMemberThatCanLead(t *testing.T) {
	for _, test := range []struct {
		own, third bool // who can lead
		priority   int  // of N3
		want       []ask
	}{
		{true, true, 0, []ask{{2, 1}}},
		{true, true, 1, []ask{{2, 3}}},
		{false, true, 0, []ask{{2, 3}}},
		{true, false, 2, []ask{{2, 1}}},
		{false, false, 0, nil},
	} {
		c := newCluster(t)
		c.running[1], c.running[3] = peermsg.Condition{CanLead: test.own}, peermsg.Condition{CanLead: test.third}
		c.greet(3, test.priority)
		c.elect(2)
		if !test.third {
			c.request(0) // N1 needs no priority if nobody else can lead
		}
		require.Equal(t, test.want != nil, c.ReplaceLeader(c.node, 2), test)
		c.turn(moment)
		require.Equal(t, test.want, c.asked, test)
	}
}

// A needless transfer costs an election, and a missing one leaves all clients waiting.
func TestLeaderMakesWayOnlyForAFollowerThatHasAppliedMore(t *testing.T) {
	ahead := peermsg.Condition{CanLead: true, Ahead: true}
	stored := peermsg.Condition{CanLead: true, Recoverable: 9}
	for name, test := range map[string]struct {
		setup func(*cluster)
		want  []ask
	}{
		"ahead":          {func(*cluster) {}, []ask{{2, 2}}},
		"after a commit": {func(c *cluster) { c.SetCheckpointing(true); c.SetCheckpointing(false) }, []ask{{2, 2}}},
		"N3 cannot lead": {func(c *cluster) { c.running[3] = peermsg.Condition{Ahead: true} }, []ask{{2, 2}}},
		"N2 cannot lead": {func(c *cluster) { c.running[2] = peermsg.Condition{Ahead: true} }, nil},
		"only stored":    {func(c *cluster) { c.running[2] = stored }, nil},
		"level":          {func(c *cluster) { c.running[2] = peermsg.Condition{CanLead: true, Recoverable: 1} }, nil},
		"a slow link":    {func(c *cluster) { c.waitsForLink = true }, nil},
		"N1 follows":     {func(c *cluster) { c.elect(3) }, nil},
	} {
		c := newCluster(t)
		c.greet(3, 1)
		c.running[2] = ahead
		test.setup(c)
		c.runUntil(4*base.ContactTimeout, func() bool {
			if test.want != nil { // a follower that is stuck too must not hide N2
				c.ObserveWaitingFollower(c.node, 3, c.running[3])
			}
			c.ObserveWaitingFollower(c.node, 2, c.running[2])
			return !c.isIdle()
		})
		require.Equal(t, len(test.want), c.Pending(), name)
		c.turn(moment)
		require.Equal(t, test.want, c.asked, name)
	}
}

func TestLeaderThatStepsDownAtOnceDoesNotBlameItsPredecessor(t *testing.T) {
	c := newClusterWithPriority(t, 2)
	c.greet(2, 1)
	c.reportLatency(3, time.Millisecond)
	c.elect(2)
	c.heartbeats, c.node.Replica.Leader, c.node.Leader.Active = 1, 1, true
	c.trackLeader()
	require.EqualValues(t, 2, c.request(0).Target)
}

func TestStuckLeaderDoesNotMakeWayForAFollowerThatIsStuckToo(t *testing.T) {
	c := newCluster(t)
	c.running[2] = peermsg.Condition{CanLead: true, Ahead: true}
	c.ObserveWaitingFollower(c.node, 2, c.running[2])
	c.remove(2)
	c.run(4 * base.ContactTimeout)
	c.ObserveWaitingFollower(c.node, 3, c.running[3])
	require.Zero(t, c.Pending())
}

func TestStuckLeaderWaitsBeforeItRepeatsAFailedTransfer(t *testing.T) {
	c := newCluster(t)
	c.running[2], c.absent = peermsg.Condition{CanLead: true, Ahead: true}, paxos.AddressesOf(2)
	transfers := func() bool {
		c.ObserveWaitingFollower(c.node, 2, c.running[2])
		return !c.isIdle()
	}
	require.Less(t, c.runUntil(forever, transfers), forever)
	c.turn(moment)
	require.False(t, transfers())
}
