package member

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
)

// A senderTest has the snapshot sender of N1, whose background tasks wait for finishTasks.
type senderTest struct {
	*snapshotSender
	network *recordingNetwork
	tasks   []func() input
}

func newSenderTest() *senderTest {
	o, network := newTestOutbox()
	s := &senderTest{network: network}
	later := func(task func() input) { s.tasks = append(s.tasks, task) }
	s.snapshotSender = &snapshotSender{nodeContext: o.nodeContext, wal: &disk.Log{}, outbox: o, background: later,
		chunkIO: later}
	return s
}

func (s *senderTest) offer(slot paxos.Slot) {
	s.offerSnapshot(2, paxos.Welcome{Slot: slot, State: paxos.State{Machine: strings.Repeat("x", 10)}})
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
	require.True(t, s.interceptCatchUp(&paxos.Replica{First: 10}, 2, paxos.Join{}), "it is being prepared")
	sent := s.finishTasks(t)
	require.Len(t, sent, 1)
	offer := sent[0].event.(snapshotOffer).offer
	require.EqualValues(t, 12, offer.Welcome.Slot)

	want, outdated := transfer.Want{Name: offer.Name()}, transfer.Want{Name: offer.Name()}
	outdated.Slot--
	s.handleChunkRequest(2, outdated)
	s.handleChunkRequest(3, want)
	require.Empty(t, s.finishTasks(t))
	for range 2 {
		for range 100 {
			s.handleChunkRequest(2, want)
		}
		require.Len(t, s.finishTasks(t), 2*transfer.Ahead, "concurrent reads are bounded")
	}
	require.True(t, s.isBeingFetched(s.offers[2]))
	s.withdrawAll()
	s.handleChunkRequest(2, want)
	require.Empty(t, s.finishTasks(t))
}

func TestOfferIsRepeatedAtMostOnceASecond(t *testing.T) {
	s := newSenderTest()
	s.offer(12)
	s.finishTasks(t)
	for _, want := range []int{0, 1, 0, 1} {
		s.now = s.now.Add(time.Second)
		s.interceptCatchUp(&paxos.Replica{First: 12}, 2, paxos.Join{})
		require.Len(t, s.finishTasks(t), want)
	}
}
