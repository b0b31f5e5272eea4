package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/leader"
	"multipaxos/internal/member/peermsg"
)

// A bulkTest has the monitor of N1, and acts as its network.
type bulkTest struct {
	*leader.BulkMonitor
	*recordingNetwork
	replica       paxos.Replica
	down          bool
	receivedBytes uint64
}

func (b *bulkTest) Connected(paxos.NodeID) bool  { return !b.down }
func (b *bulkTest) Received(paxos.NodeID) uint64 { return b.receivedBytes }
func (b *bulkTest) suspended() bool              { return b.InTransit(b, &b.replica) }

func newBulkTest(t *testing.T, leader paxos.NodeID) *bulkTest {
	o, network := newTestOutbox()
	b := &bulkTest{bulkMonitor: &leader.BulkMonitor{env: o.env, outbox: o}, recordingNetwork: network}
	b.replica.Leader, b.receivedBytes, o.network = leader, 1<<20, b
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
	b.outbox.SendMessage(3, acceptOfSize(1, MaxCommand), nil)
	require.False(t, b.suspended(), "that is not the leader")
	b.outbox.SendMessage(2, acceptOfSize(1, MaxCommand), nil)
	require.True(t, b.suspended())
	b.down = true
	require.False(t, b.suspended())
	b.down, b.env.Now = false, b.env.Now.Add(3*paxos.LeaderTimeout)
	require.False(t, b.suspended())
	b.ObserveMessage(2, paxos.Prepare{})
	require.True(t, b.suspended())
}

func TestLargeMessageIsRepeatedOnceItIsKnownToBeLost(t *testing.T) {
	for name, reveal := range map[string]func(b *bulkTest, m *core, seq uint64){
		"pong":    func(_ *bulkTest, m *core, seq uint64) { m.handlePong(2, peermsg.Pong{number: seq}) },
		"Stalled": func(b *bulkTest, _ *core, _ uint64) { b.ObserveMessage(2, paxos.Stalled{}) },
	} {
		b := newBulkTest(t, 1)
		m := &core{outbox: b.outbox, pings: newTestMonitor(b.outbox).pings}
		b.outbox.suppressed = m.pings.PingBulk
		send := func() []input {
			b.env.Now = b.env.Now.Add(time.Millisecond)
			b.outbox.SendMessage(2, acceptOfSize(1, MaxCommand), nil)
			return b.drain(t, b.outbox)
		}
		require.IsType(t, paxos.Accept{}, send()[0].message)
		require.True(t, b.suspended())
		seq := send()[0].event.(peermsg.Ping).number
		m.handlePong(2, peermsg.Pong{number: seq - 1})
		require.Empty(t, send(), "neither a copy nor another ping")
		reveal(b, m, seq)
		require.IsType(t, paxos.Accept{}, send()[0].message, name)
	}
}
