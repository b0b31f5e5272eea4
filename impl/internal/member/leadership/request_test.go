package leadership

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestTransferEndsOnlyWhenItsOutcomeIsKnown(t *testing.T) {
	pending := errors.New("pending")
	quarantine := func(c *cluster) { c.running[2] = peermsg.Condition{Quarantined: true}; c.turn(moment) }
	for name, test := range map[string]struct {
		target paxos.NodeID
		setup  func(*cluster)
		want   error
	}{
		"it leads":             {2, func(c *cluster) { c.elect(2) }, nil},
		"it is only a route":   {2, func(c *cluster) { c.elect(3); c.node.Replica.Leader = 2 }, pending},
		"it is being replaced": {2, func(c *cluster) { c.elect(2); c.node.Replica.Leader = 3 }, pending},
		"it is quarantined":    {2, quarantine, base.ErrNoSuccessor},
		"it was quarantined":   {2, func(c *cluster) { quarantine(c); c.stop(2) }, pending},
		"it is absent":         {2, func(c *cluster) { c.absent = paxos.AddressesOf(2) }, base.ErrNoSuccessor},
		"it is no member":      {4, func(*cluster) {}, base.ErrNoMember},
		"it may have joined":   {paxos.MaxAddress, func(c *cluster) { c.isBehind = true }, pending},
		"it cannot exist":      {paxos.MaxAddress + 1, func(c *cluster) { c.isBehind = true }, base.ErrNoMember},
		"N1 leads alone":       {1, func(c *cluster) { c.remove(2); c.remove(3) }, nil},
		"N1 has no majority":   {1, func(c *cluster) { c.heartbeats = 0 }, pending},
		"nobody else exists":   {0, func(c *cluster) { c.remove(2); c.remove(3) }, base.ErrNoSuccessor},
		"N1 campaigns again":   {0, func(c *cluster) { c.node.Leader.Active = false }, pending},
		"N1 was just deposed":  {0, func(c *cluster) { c.node.Leader.Active, c.node.Replica.Leader = false, 2 }, nil},
		"N1 only campaigns":    {0, func(c *cluster) { c.elect(2); c.node.Replica.Leader = 1 }, nil},
	} {
		c := newCluster(t)
		test.setup(c)
		c.request(test.target)
		require.ErrorIs(t, append(c.results, pending)[0], test.want, name)
	}
}

func TestTransferWaitsUntilTheNodeHasJoined(t *testing.T) {
	c, node := newCluster(t), new(base.Node)
	c.AddUnattended(2)
	c.Tick(node)
	c.CompleteRequests(node)
	require.Equal(t, 1, c.Pending())
	require.Zero(t, c.Chooser().Claim(node))

	node.Replica = c.node.Replica // a learner has no other role
	c.Tick(node)
	c.outbox.Flush()
	require.Equal(t, []ask{{2, 2}}, c.asked)
}

func TestMemberWithTheHighestIDCanTakeOver(t *testing.T) {
	c := newCluster(t)
	c.node.Replica.Voters.Put(paxos.MaxAddress, 9)
	c.HandleLeadRequest(c.node, 2, paxos.MaxAddress)
	c.turn(moment)
	require.Equal(t, []ask{{paxos.MaxAddress, paxos.MaxAddress}}, c.asked)
}

func TestObstacleTellsTheOperatorWhatTheTargetLacks(t *testing.T) {
	c := newCluster(t)
	r := c.request(2)
	require.Contains(t, r.Obstacle(), "N2 has not won")
	c.running[2] = peermsg.Condition{}
	c.run(paxos.LeaderTimeout)
	require.Contains(t, r.Obstacle(), "N2 is catching up")
	c.stop(2)
	require.Contains(t, r.Obstacle(), "N2 has not responded")
}

// Only the leader's pause makes a transfer smooth, but the leader may never get the request.
func TestFollowerRepeatsARequestToThoseWhoCanActOnIt(t *testing.T) {
	viaLeader, direct, both := []ask{{2, 3}}, []ask{{3, 3}}, []ask{{2, 3}, {3, 3}}
	for name, test := range map[string]struct {
		start         func(*cluster)
		first, second []ask
	}{
		"with a caller": {func(c *cluster) { c.request(3) }, viaLeader, both},
		"unattended":    {func(c *cluster) { c.AddUnattended(3); c.turn(moment) }, viaLeader, direct},
		"target lags":   {func(c *cluster) { c.running[3] = peermsg.Condition{}; c.request(3) }, viaLeader, viaLeader},
		"N1 campaigns":  {func(c *cluster) { c.node.Replica.Leader = 1; c.request(3) }, direct, direct},
		"N3 campaigns":  {func(c *cluster) { c.node.Replica.Leader = 3; c.request(3) }, direct, direct},
	} {
		c := newCluster(t)
		c.elect(2)
		test.start(c)
		require.Equal(t, test.first, c.asked, name)

		c.asked = nil
		require.Less(t, c.sleep(), UnattendedTimeout, name)
		c.turn(c.sleep())
		require.ElementsMatch(t, test.second, c.asked, name)
		require.Positive(t, c.probes, "a follower must ask for the target's condition")
	}
}

func TestOnlyRequestsForTheSameTargetAreMerged(t *testing.T) {
	for targets, want := range map[[2]paxos.NodeID]int{{0, 0}: 1, {0, 3}: 2, {3, 0}: 2} {
		c := newCluster(t)
		c.greet(2, 1) // the leader's choice
		for _, target := range targets {
			c.AddUnattended(target)
			c.turn(moment)
		}
		require.Equal(t, want, c.Pending(), targets)
	}
}

func TestTransferToALeaderThatWasDeposedInThisTurnHasNotSucceeded(t *testing.T) {
	c := newCluster(t)
	c.AddUnattended(1)
	c.node.Leader.Active = false
	c.CompleteRequests(c.node)
	require.Equal(t, 1, c.Pending())
}

// Without a pause of the new leader, the campaign would fail under load.
func TestOutdatedLeaderAsksItsSuccessorForLeadership(t *testing.T) {
	c := newCluster(t)
	c.heartbeats, c.node.Replica.Leader = 2, 2
	c.request(1)
	require.Equal(t, []ask{{2, 1}}, c.asked)
}
