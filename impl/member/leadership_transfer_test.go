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
	"multipaxos/internal/testutil/await"
)

func TestLeadershipTransferUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		require.NoError(t, c.load(8, 5, func() {
			for i := range 6 {
				to := paxos.Address(1 + i%3)
				require.NoError(t, c.nodes[paxos.Address(1+i/2)].TransferLeadership(await.Context(t), to))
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
	for _, stopped := range []paxos.Address{2, 3} {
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
		c.setFilter(func(from, to paxos.Address, frame []byte) bool {
			inputs, _ := decodeFrame(from, frame)
			asksToLead := slices.ContainsFunc(inputs, func(in input) bool { return in.event == leadRequest{to} })
			return asksToLead && (chosen.CompareAndSwap(0, uint32(to)) || chosen.Load() == uint32(to))
		})

		done := make(chan error, 1)
		go func() { done <- c.nodes[1].TransferLeadership(await.Context(t), 0) }()
		c.await(1, "the choice of a successor", func(Status) bool { return chosen.Load() != 0 })
		require.NoError(t, c.nodes[1].Remove(await.Context(t), paxos.Address(chosen.Load())))
		require.NoError(t, <-done)
		require.False(t, c.nodes[1].Status().Leads)
	})
}

func TestTransferWaitsForALaggingTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := ledBy(t, 1, withHook(func(self paxos.Address, method, _ string) error {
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
	*leadershipTransfer
	t         *testing.T
	node      *paxos.Node
	network   *recordingNetwork
	remover   *remover
	own       condition
	campaigns int
	removals  int     // counts the proposed removals
	results   []error // holds the result of each finished request
}

// newAdminTest returns the test for a cluster with the given leader.
func newAdminTest(t *testing.T, leader paxos.Address) *adminTest {
	o, network := newTestOutbox()
	ctx := o.nodeContext
	a := &adminTest{t: t, node: testNode(), network: network, own: condition{canLead: true}}
	peers, local := newTestMonitor(o), func() condition { return a.own }
	a.leadershipTransfer = &leadershipTransfer{nodeContext: ctx, outbox: o, peers: peers, local: local,
		latency:  &latencyTracker{nodeContext: ctx, peers: peers},
		leader:   &leaderTracker{nodeContext: ctx, peers: peers},
		proposer: newProposer(ctx, 1, 0), campaign: func() { a.campaigns++ }, catchUp: alreadyCaughtUp}
	a.remover = &remover{nodeContext: ctx, peers: peers, leader: a.leader, transfer: a.leadershipTransfer, local: local,
		propose: func(paxos.Address) { a.removals++ }, catchUp: alreadyCaughtUp}
	if leader == 1 {
		elect(t, a.node)
	}
	a.follow(leader)
	return a
}

func alreadyCaughtUp(b *readBarrier) bool {
	b.passed = true
	return true
}

func (a *adminTest) done(err error) { a.results = append(a.results, err) }

func (a *adminTest) follow(leader paxos.Address) {
	a.node.Replica.Leader = leader
	a.leader.confirm(paxos.Ballot{Leader: leader}, a.now.Add(time.Hour))
}

// hear records a response to a probe that was sent now.
func (a *adminTest) hear(from paxos.Address, c condition) {
	c.disk = paxos.DiskID(from)
	roundTrip := a.peers.peers[from].roundTrip
	a.peers.handlePong(from, a.now, pong{condition: &c})
	a.peers.peers[from].roundTrip = roundTrip
}

// after runs a turn after d, and returns the targets of the lead requests that it sends.
func (a *adminTest) after(d time.Duration) (targets []paxos.Address) {
	a.now = a.now.Add(d)
	a.remover.tick(a.node, false)
	a.tick(a.node)
	for _, in := range a.network.drain(a.t, a.outbox) {
		if r, ok := in.event.(leadRequest); ok {
			targets = append(targets, r.target)
		}
	}
	return targets
}

func TestLeaderDrainsItsProposalsBeforeItAsksTheTarget(t *testing.T) {
	const rtt = 160 * time.Millisecond
	a := newAdminTest(t, 1)
	a.peers.peers[2].roundTrip = rtt
	a.add(&transferRequest{target: 2, done: a.done})
	a.hear(2, condition{})
	require.Empty(t, a.after(0))
	require.True(t, a.proposer.canPropose(), "the target is catching up")
	require.Contains(t, *a.requests[0].obstacle.Load(), "catching up")

	a.hear(2, condition{canLead: true})
	require.Empty(t, a.after(0))
	require.Equal(t, a.now.Add(rtt), a.nextDeadline(a.now.Add(time.Hour)))
	var paused, asked []int
	for i := range 8 {
		if !a.proposer.canPropose() {
			paused = append(paused, i)
		}
		if len(a.after(rtt/2)) > 0 {
			asked = append(asked, i+1)
		}
	}
	require.Equal(t, []int{0, 1, 3, 4, 5}, paused, "in half round trips")
	require.Equal(t, []int{2}, asked)
	require.Equal(t, []paxos.Address{2}, a.after(paxos.LeaderTimeout))
	a.follow(2)
	a.after(0)
	require.Equal(t, []error{nil}, a.results)
}

func TestFollowerAsksTheLeaderFirstAndThenTheTarget(t *testing.T) {
	a := newAdminTest(t, 2)
	a.add(&transferRequest{target: 1, done: a.done})
	require.Equal(t, []paxos.Address{1}, a.after(0))
	a.after(paxos.LeaderTimeout - 1)
	require.Zero(t, a.campaigns)
	a.after(1)
	a.handleLeadRequest(a.node, 2, 1)
	require.Equal(t, 2, a.campaigns)
	a.own.canLead = false
	a.handleLeadRequest(a.node, 2, 1)
	a.handleLeadRequest(a.node, 2, 3)
	require.Equal(t, 2, a.campaigns)
	require.Len(t, a.requests, 1, "only the leader takes requests for others")
	a.own.quarantined = true
	a.after(0)
	require.ErrorIs(t, a.results[0], ErrNoSuccessor)
}

func TestSuccessorIsTheFastestPeerThatRespondsInTime(t *testing.T) {
	for wait, want := range map[time.Duration]paxos.Address{probeInterval/2 - 1: 3, probeInterval / 2: 2} {
		a := newAdminTest(t, 1)
		a.add(&transferRequest{anyPeer: true, done: a.done})
		a.after(0)
		a.peers.handlePong(2, a.now.Add(-1), pong{latency: writeLatency{commit: 9}})
		a.peers.handlePong(3, a.now.Add(-1), pong{latency: writeLatency{commit: 1}})
		a.hear(2, condition{canLead: true})
		a.after(wait)
		a.hear(3, condition{canLead: true})
		a.after(0)
		require.Equal(t, want, a.requests[0].target)

		a.after(successorTimeout + 1) // It has not taken over, and nobody responds any more.
		require.Zero(t, a.requests[0].target)
		a.after(contactTimeout)
		require.Empty(t, a.results)
		a.after(1)
		require.ErrorIs(t, a.results[0], ErrNoSuccessor)
	}
}

func TestUnattendedTransfersAreMergedAndExpire(t *testing.T) {
	a := newAdminTest(t, 1)
	for _, target := range []paxos.Address{2, 2, paxos.MaxAddress + 1} {
		a.handleLeadRequest(a.node, 3, target)
	}
	require.Len(t, a.requests, 1)
	a.after(unattendedTimeout)
	require.Len(t, a.requests, 1)
	a.after(1)
	require.Empty(t, a.requests)
}

// The request stays until a quorum read has confirmed that the target has left. A deadline in the
// past would make the event loop spin meanwhile.
func TestTransferToARemovedTargetHasNoPastDeadline(t *testing.T) {
	a := newAdminTest(t, 1)
	a.catchUp = func(*readBarrier) bool { return false }
	a.add(&transferRequest{target: 2, done: a.done})
	a.after(0)
	require.NotZero(t, a.requests[0].startedAt)

	a.node.Replica.Voters = paxos.Voters{{Address: 1, Disk: 1}, {Address: 3, Disk: 3}}
	a.after(2 * paxos.LeaderTimeout)
	require.Empty(t, a.results)
	require.Greater(t, a.nextDeadline(a.now.Add(time.Hour)), a.now)
}
