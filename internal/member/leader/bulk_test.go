package leader

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/membertest"
	"multipaxos/internal/member/outbox"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/peers"
)

// A bulkTest has the monitor of N1, and acts as its links.
type bulkTest struct {
	*BulkMonitor
	outbox        *outbox.Outbox
	network       membertest.Network
	peers         *peers.Monitor
	replica       paxos.Replica
	down          bool
	receivedBytes uint64
}

func (b *bulkTest) Connected(paxos.NodeID) bool  { return !b.down }
func (b *bulkTest) Received(paxos.NodeID) uint64 { return b.receivedBytes }
func (b *bulkTest) suspended() bool              { return b.InTransit(&b.replica) }

// send sends a large message.
func (b *bulkTest) send(to paxos.NodeID) {
	b.outbox.SendMessage(to, membertest.AcceptOfSize(1, membertest.MaxCommand), nil)
	b.outbox.Flush()
}

// pong responds for N2 to a ping that is sent now. kind is 0 or peermsg.UrgentPing.
func (b *bulkTest) pong(kind uint64) {
	b.peers.HandleLatency(2, peermsg.PongLatency{Number: kind | b.peers.PingNumber()})
}

func newBulkTest(t *testing.T, leader paxos.NodeID) *bulkTest {
	env := membertest.Env()
	b := &bulkTest{replica: paxos.Replica{Leader: leader}, receivedBytes: 1 << 20}
	b.outbox = outbox.New(env, outbox.Config{Network: &b.network, MaxFrame: math.MaxInt,
		Suppressed: func(to paxos.NodeID) { b.peers.PingInFlight(to) }})
	b.peers = peers.NewMonitor(env, b.outbox, 1000)
	b.BulkMonitor = NewBulkMonitor(env, b.outbox, b.peers, b)
	require.False(t, b.suspended())
	return b
}

func TestArrivingBytesSuspendTheTimeoutUpToALimit(t *testing.T) {
	b := newBulkTest(t, 2)
	b.receivedBytes += minBulkProgress - 1
	require.False(t, b.suspended())
	for range 2 {
		checks := 0
		for b.receivedBytes += minBulkProgress; b.suspended(); b.receivedBytes += minBulkProgress {
			checks++
		}
		require.Equal(t, maxCreditedBytes/minBulkProgress, checks)
		b.replica.Slot++
		require.False(t, b.suspended())
	}
}

func TestSendingSuspendsTheTimeoutOnlyForALiveLeader(t *testing.T) {
	b := newBulkTest(t, 2)
	b.ObserveMessage(2, paxos.Active{})
	b.send(3)
	require.False(t, b.suspended(), "that is not the leader")
	b.send(2)
	require.True(t, b.suspended())
	b.down = true
	require.False(t, b.suspended())
	b.down, b.env.Now = false, b.env.Now.Add(3*paxos.LeaderTimeout)
	b.pong(peermsg.UrgentPing)
	require.False(t, b.suspended())
	b.ObserveMessage(2, paxos.Prepare{})
	require.True(t, b.suspended())
}

func TestSendingSuspendsTheTimeoutUntilTheMessageIsKnownNotToMove(t *testing.T) {
	for name, end := range map[string]func(b *bulkTest){
		"the link has drained": func(b *bulkTest) { b.pong(0) },
		"the peer is stalled":  func(b *bulkTest) { b.ObserveMessage(2, paxos.Stalled{}) },
		"the peer is silent":   func(b *bulkTest) { b.env.Now = b.env.Now.Add(3 * paxos.LeaderTimeout) },
	} {
		b := newBulkTest(t, 1)
		b.send(2)
		require.True(t, b.suspended())
		b.env.Now = b.env.Now.Add(time.Minute)
		b.pong(peermsg.UrgentPing)
		require.True(t, b.suspended(), "a link may be arbitrarily slow")
		end(b)
		require.False(t, b.suspended(), name)
	}
}
