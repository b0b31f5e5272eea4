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

// pong responds for N2 to a bulk ping.
func (b *bulkTest) pong(number uint64) { b.peers.HandleLatency(2, peermsg.PongLatency{Number: number}) }

func newBulkTest(t *testing.T, leader paxos.NodeID) *bulkTest {
	env := membertest.Env()
	b := &bulkTest{replica: paxos.Replica{Leader: leader}, receivedBytes: 1 << 20}
	b.outbox = outbox.New(env, outbox.Config{Network: &b.network, MaxFrame: math.MaxInt,
		Suppressed: func(to paxos.NodeID) { b.peers.PingBulk(to) }})
	b.peers = peers.NewMonitor(env, b.outbox, 1000)
	b.BulkMonitor = NewBulkMonitor(env, b.outbox, b)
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
		require.Equal(t, maxExcusedBytes/minBulkProgress, checks)
		b.replica.Slot++
		require.False(t, b.suspended())
	}
}

func TestSendingSuspendsTheTimeoutOnlyForALiveLeader(t *testing.T) {
	b := newBulkTest(t, 2)
	b.ObserveMessage(2, paxos.Active{})
	b.outbox.SendMessage(3, membertest.AcceptOfSize(1, membertest.MaxCommand), nil)
	require.False(t, b.suspended(), "that is not the leader")
	b.outbox.SendMessage(2, membertest.AcceptOfSize(1, membertest.MaxCommand), nil)
	require.True(t, b.suspended())
	b.down = true
	require.False(t, b.suspended())
	b.down, b.env.Now = false, b.env.Now.Add(3*paxos.LeaderTimeout)
	require.False(t, b.suspended())
	b.ObserveMessage(2, paxos.Prepare{})
	require.True(t, b.suspended())
}

func TestLargeMessageIsRepeatedOnceItIsKnownToBeLost(t *testing.T) {
	for name, reveal := range map[string]func(b *bulkTest, seq uint64){
		"pong":    (*bulkTest).pong,
		"Stalled": func(b *bulkTest, _ uint64) { b.ObserveMessage(2, paxos.Stalled{}) },
	} {
		b := newBulkTest(t, 1)
		send := func() []peermsg.Part {
			b.env.Now = b.env.Now.Add(time.Millisecond)
			b.outbox.SendMessage(2, membertest.AcceptOfSize(1, membertest.MaxCommand), nil)
			return b.network.Drain(t, b.outbox)
		}
		require.IsType(t, paxos.Accept{}, send()[0].Paxos)
		require.True(t, b.suspended())
		seq := send()[0].Message.(peermsg.Ping).Number
		b.pong(seq - 1)
		require.Empty(t, send(), "neither a copy nor another ping")
		reveal(b, seq)
		require.IsType(t, paxos.Accept{}, send()[0].Paxos, name)
	}
}
