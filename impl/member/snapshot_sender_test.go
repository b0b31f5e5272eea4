package member

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/snapshot"
)

// A senderTest has the snapshot sender of N1, whose background tasks wait for finishTasks.
type senderTest struct {
	*snapshot.Sender
	network *recordingNetwork
	tasks   []func() input
}

func newSenderTest() *senderTest {
	o, network := newTestOutbox()
	s := &senderTest{network: network}
	later := func(task func() input) { s.tasks = append(s.tasks, task) }
	s.snapshotSender = &snapshot.Sender{env: o.env, wal: &disk.Log{}, outbox: o, background: later,
		chunkIO: later}
	return s
}

func (s *senderTest) offer(slot paxos.Slot) {
	s.Offer(2, paxos.Welcome{Slot: slot, State: paxos.State{Machine: strings.Repeat("x", 10)}})
}

// finishTasks returns what is sent once all tasks have finished.
func (s *senderTest) finishTasks(t *testing.T) []input {
	for _, task := range s.tasks {
		task().event.(action)(nil)
	}
	s.tasks = nil
	return s.network.drain(t, s.outbox)
}

func TestOnlyTheLatestOfferIsSentAndServed(t *testing.T) {
	s := newSenderTest()
	s.offer(11)
	s.offer(12)
	require.True(t, s.InterceptCatchUp(&paxos.Replica{First: 10}, 2, paxos.Join{}), "it is being prepared")
	sent := s.finishTasks(t)
	require.Len(t, sent, 1)
	offer := sent[0].event.(peermsg.SnapshotOffer).offer
	require.EqualValues(t, 12, offer.Welcome.Slot)

	want, outdated := transfer.Want{Name: offer.Name()}, transfer.Want{Name: offer.Name()}
	outdated.Slot--
	s.HandleChunkRequest(2, outdated)
	s.HandleChunkRequest(3, want)
	require.Empty(t, s.finishTasks(t))
	for range 2 {
		for range 100 {
			s.HandleChunkRequest(2, want)
		}
		require.Len(t, s.finishTasks(t), 2*transfer.Ahead, "concurrent reads are bounded")
	}
	require.True(t, s.isBeingFetched(s.offers[2]))
	s.WithdrawAll()
	s.HandleChunkRequest(2, want)
	require.Empty(t, s.finishTasks(t))
}

func TestOfferIsRepeatedAtMostOnceASecond(t *testing.T) {
	s := newSenderTest()
	s.offer(12)
	s.finishTasks(t)
	for _, want := range []int{0, 1, 0, 1} {
		s.env.Now = s.env.Now.Add(time.Second)
		s.InterceptCatchUp(&paxos.Replica{First: 12}, 2, paxos.Join{})
		require.Len(t, s.finishTasks(t), want)
	}
}
