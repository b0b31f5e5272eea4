package member

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/leader"
	"multipaxos/internal/member/leadership"
	"multipaxos/internal/member/membership"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/proposer"
	"multipaxos/internal/testutil/await"
)

func TestLeadershipTransferUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		require.NoError(t, c.load(8, 5, func() {
			for i := range 6 {
				to := paxos.NodeID(1 + i%3)
				require.NoError(t, c.nodes[paxos.NodeID(1+i/2)].TransferLeadership(await.Context(t), to))
				c.await(to, "the lead", func(s Status) bool { return s.Leads })
			}
			require.NoError(t, c.nodes[3].TransferLeadership(await.Context(t), 0), "the quickest of the others")
			c.await(3, "the end of its lead", func(s Status) bool { return !s.Leads })
			require.NoError(t, c.nodes[3].TransferLeadership(await.Context(t), 0), "it does not lead")
			c.kill(3)
		}))
		require.EqualError(t, c.nodes[1].TransferLeadership(await.Context(t), 9),
			"no such member: N9 is not one of [N1 N2 N3]")
		c.startAll()
		c.finish()
	})
}

func TestLeadershipTransferErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone := newCluster(t, 1, nil)
		alone.joined()
		require.NoError(t, alone.nodes[1].TransferLeadership(await.Context(t), 1))
		require.Equal(t, ErrNoSuccessor, alone.nodes[1].TransferLeadership(await.Context(t), 0))

		c := newCluster(t, 3, nil)
		c.older.Store(1)
		c.joined()
		a := c.leader()
		require.EqualError(t, c.nodes[a].TransferLeadership(await.Context(t), a%3+1),
			ErrNoSuccessor.Error()+": "+(a%3+1).String()+" is not connected, or runs an older binary")
		require.NoError(t, c.load(8, 5, nil))

		c.older.Store(0)
		c.kill(a%3 + 1)
		ctx, cancel := context.WithTimeout(t.Context(), 1)
		defer cancel()
		require.ErrorIs(t, c.nodes[a].TransferLeadership(ctx, a%3+1), context.DeadlineExceeded)
	})
}

func TestTransferSkipsAPeerThatHasJustStopped(t *testing.T) {
	for _, stopped := range []paxos.NodeID{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			c.kill(stopped)
			start := time.Now()
			require.NoError(t, c.nodes[1].TransferLeadership(await.Context(t), 0))
			require.Less(t, time.Since(start), DefaultLeaderTimeout)
			require.Equal(t, 5-stopped, c.leader())
			c.kill(1)
			require.ErrorIs(t, c.nodes[5-stopped].TransferLeadership(await.Context(t), 0), ErrNoSuccessor)
		})
	}
}

func TestTransferReplacesASuccessorThatLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		var chosen atomic.Uint32
		c.setFilter(func(from, to paxos.NodeID, frame []byte) bool {
			inputs, _ := peermsg.Decode(from, frame)
			asksToLead := slices.ContainsFunc(inputs, func(in input) bool { return in.event == peermsg.LeadRequest{to} })
			return asksToLead && (chosen.CompareAndSwap(0, uint32(to)) || chosen.Load() == uint32(to))
		})

		done := make(chan error, 1)
		go func() { done <- c.nodes[1].TransferLeadership(await.Context(t), 0) }()
		c.await(1, "the choice of a successor", func(Status) bool { return chosen.Load() != 0 })
		require.NoError(t, c.nodes[1].Remove(await.Context(t), paxos.NodeID(chosen.Load())))
		require.NoError(t, <-done)
		require.False(t, c.nodes[1].Status().Leads)
	})
}

func TestTransferWaitsForALaggingTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := ledBy(t, 1, withHook(func(self paxos.NodeID, method, _ string) error {
			if self == 3 && method == "Apply" {
				<-release
			}
			return nil
		}))
		c.invoke(1, "anne")
		time.Sleep(time.Second)
		ballot := c.nodes[1].Status().Ballot
		for _, m := range c.nodes {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			assert.ErrorContains(t, m.TransferLeadership(ctx, 3), "N3 is catching up")
			cancel()
		}
		assert.Equal(t, ballot, c.nodes[3].Status().Ballot, "N3 has not campaigned")
		close(release)
		require.NoError(t, c.nodes[1].TransferLeadership(await.Context(t), 3))
	})
}

// An adminTest has the components of N1 that transfer leadership and remove members.
type adminTest struct {
	*leadership.Transferer
	t         *testing.T
	node      *paxos.Node
	network   *recordingNetwork
	remover   *membership.Remover
	own       peermsg.Condition
	campaigns int
	removals  int     // counts the proposed removals
	results   []error // holds the result of each finished request
}

// newAdminTest returns the test for a cluster with the given leader.
func newAdminTest(t *testing.T, leader paxos.NodeID) *adminTest {
	o, network := newTestOutbox()
	env := o.env
	a := &adminTest{t: t, node: testNode(), network: network, own: peermsg.Condition{CanLead: true}}
	peers, local := newTestMonitor(o), func() peermsg.Condition { return a.own }
	a.leadershipTransfer = &leadership.Transferer{env: env, outbox: o, peers: peers, local: local,
		latency:  &leadership.LatencyTracker{env: env, peers: peers},
		leader:   &leader.Tracker{env: env, peers: peers},
		proposer: proposer.New(env, 1, 0), campaign: func() { a.campaigns++ }, catchUp: alreadyCaughtUp}
	a.remover = &membership.Remover{env: env, peers: peers, leader: a.leader, transfer: a.leadershipTransfer, local: local,
		propose: func(paxos.NodeID) { a.removals++ }, catchUp: alreadyCaughtUp}
	if leader == 1 {
		elect(t, a.node)
	}
	a.follow(leader)
	return a
}

func alreadyCaughtUp(b *reads.Barrier) bool {
	b.passed = true
	return true
}

func (a *adminTest) done(err error) { a.results = append(a.results, err) }

func (a *adminTest) follow(leader paxos.NodeID) {
	a.node.Replica.Leader = leader
	a.leader.confirm(paxos.Ballot{Leader: leader}, a.env.Now.Add(time.Hour))
}

// hear records a response to a probe that was sent now.
func (a *adminTest) hear(from paxos.NodeID, c peermsg.Condition) {
	c.Disk = paxos.DiskID(from)
	roundTrip := a.peers.peers[from].roundTrip
	a.peers.HandlePong(from, a.env.Now, peermsg.Pong{condition: &c})
	a.peers.peers[from].roundTrip = roundTrip
}

// after runs a turn after d, and returns the targets of the lead requests that it sends.
func (a *adminTest) after(d time.Duration) (targets []paxos.NodeID) {
	a.env.Now = a.env.Now.Add(d)
	a.remover.Tick(a.node, false)
	a.Tick(a.node)
	for _, in := range a.network.drain(a.t, a.outbox) {
		if r, ok := in.event.(peermsg.LeadRequest); ok {
			targets = append(targets, r.target)
		}
	}
	return targets
}

func TestLeaderDrainsItsProposalsBeforeItAsksTheTarget(t *testing.T) {
	const rtt = 160 * time.Millisecond
	a := newAdminTest(t, 1)
	a.peers.peers[2].roundTrip = rtt
	a.Add(&leadership.Request{Target: 2, Done: a.done})
	a.hear(2, peermsg.Condition{})
	require.Empty(t, a.after(0))
	require.True(t, a.proposer.CanPropose(), "the target is catching up")
	require.Contains(t, *a.requests[0].obstacle.Load(), "catching up")

	a.hear(2, peermsg.Condition{CanLead: true})
	require.Empty(t, a.after(0))
	require.Equal(t, a.env.Now.Add(rtt), a.NextDeadline(a.env.Now.Add(time.Hour)))
	var paused, asked []int
	for i := range 8 {
		if !a.proposer.CanPropose() {
			paused = append(paused, i)
		}
		if len(a.after(rtt/2)) > 0 {
			asked = append(asked, i+1)
		}
	}
	require.Equal(t, []int{0, 1, 3, 4, 5}, paused, "in half round trips")
	require.Equal(t, []int{2}, asked)
	require.Equal(t, []paxos.NodeID{2}, a.after(paxos.LeaderTimeout))
	a.follow(2)
	a.after(0)
	require.Equal(t, []error{nil}, a.results)
}

func TestFollowerAsksTheLeaderFirstAndThenTheTarget(t *testing.T) {
	a := newAdminTest(t, 2)
	a.Add(&leadership.Request{Target: 1, Done: a.done})
	require.Equal(t, []paxos.NodeID{1}, a.after(0))
	a.after(paxos.LeaderTimeout - 1)
	require.Zero(t, a.campaigns)
	a.after(1)
	a.HandleLeadRequest(a.node, 2, 1)
	require.Equal(t, 2, a.campaigns)
	a.own.CanLead = false
	a.HandleLeadRequest(a.node, 2, 1)
	a.HandleLeadRequest(a.node, 2, 3)
	require.Equal(t, 2, a.campaigns)
	require.Len(t, a.requests, 1, "only the leader takes requests for others")
	a.own.Quarantined = true
	a.after(0)
	require.ErrorIs(t, a.results[0], ErrNoSuccessor)
}

func TestSuccessorIsTheFastestPeerThatRespondsInTime(t *testing.T) {
	for wait, want := range map[time.Duration]paxos.NodeID{base.ProbeInterval/2 - 1: 3, base.ProbeInterval / 2: 2} {
		a := newAdminTest(t, 1)
		a.Add(&leadership.Request{anyPeer: true, Done: a.done})
		a.after(0)
		a.peers.HandlePong(2, a.env.Now.Add(-1), peermsg.Pong{latency: peermsg.Latency{Commit: 9}})
		a.peers.HandlePong(3, a.env.Now.Add(-1), peermsg.Pong{latency: peermsg.Latency{Commit: 1}})
		a.hear(2, peermsg.Condition{CanLead: true})
		a.after(wait)
		a.hear(3, peermsg.Condition{CanLead: true})
		a.after(0)
		require.Equal(t, want, a.requests[0].Target)

		a.after(successorTimeout + 1) // It has not taken over, and nobody responds any more.
		require.Zero(t, a.requests[0].Target)
		a.after(base.ContactTimeout)
		require.Empty(t, a.results)
		a.after(1)
		require.ErrorIs(t, a.results[0], ErrNoSuccessor)
	}
}

func TestUnattendedTransfersAreMergedAndExpire(t *testing.T) {
	a := newAdminTest(t, 1)
	for _, target := range []paxos.NodeID{2, 2, paxos.MaxAddress + 1} {
		a.HandleLeadRequest(a.node, 3, target)
	}
	require.Len(t, a.requests, 1)
	a.after(leadership.UnattendedTimeout)
	require.Len(t, a.requests, 1)
	a.after(1)
	require.Empty(t, a.requests)
}

// The request stays until a quorum read has confirmed that the target has left. A deadline in the
// past would make the event loop spin meanwhile.
func TestTransferToARemovedTargetHasNoPastDeadline(t *testing.T) {
	a := newAdminTest(t, 1)
	a.catchUp = func(*reads.Barrier) bool { return false }
	a.Add(&leadership.Request{Target: 2, Done: a.done})
	a.after(0)
	require.NotZero(t, a.requests[0].startedAt)

	a.node.Replica.Voters = paxos.Voters{{Address: 1, Disk: 1}, {Address: 3, Disk: 3}}
	a.after(2 * paxos.LeaderTimeout)
	require.Empty(t, a.results)
	require.Greater(t, a.NextDeadline(a.env.Now.Add(time.Hour)), a.env.Now)
}
