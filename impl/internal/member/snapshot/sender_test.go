package snapshot

import (
	"log/slog"
	"maps"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
	"multipaxos/internal/system/usage"
)

// A senderTest has the snapshot sender of N1, whose background tasks wait for finishTasks.
type senderTest struct {
	*Sender
	sent  func(*testing.T) []peermsg.Part // since the last call
	tasks []func() (finish func())
}

func newSenderTest() *senderTest {
	env, network := membertest.Env(), &membertest.Network{}
	o := outbox.New(env, outbox.Config{Network: network, MaxFrame: math.MaxInt,
		PingNumber: membertest.PingNumber})
	s := &senderTest{sent: func(t *testing.T) []peermsg.Part { return network.Drain(t, o) }}
	later := func(task func() (finish func())) { s.tasks = append(s.tasks, task) }
	s.Sender = NewSender(env, SenderConfig{WAL: &disk.Log{}, Outbox: o, Background: later, ChunkIO: later,
		Ping: func(paxos.NodeID) {}})
	return s
}

func (s *senderTest) offer(slot paxos.Slot) {
	s.Offer(2, paxos.Welcome{Slot: slot, State: paxos.State{Machine: strings.Repeat("x", 100)}})
}

// finishTasks returns what is sent once all tasks have finished.
func (s *senderTest) finishTasks(t *testing.T) []peermsg.Part {
	for len(s.tasks) > 0 {
		task := s.tasks[0]
		s.tasks = s.tasks[1:]
		finish := task()
		finish()
	}
	return s.sent(t)
}

func TestOnlyTheLatestOfferIsSentAndServed(t *testing.T) {
	s := newSenderTest()
	s.offer(11)
	s.offer(12)
	require.True(t, s.Withholds(&paxos.Replica{First: 10}, 2, paxos.Join{}), "it is being prepared")
	sent := s.finishTasks(t)
	require.Len(t, sent, 1)
	offer := sent[0].Message.(peermsg.SnapshotOffer).Offer
	require.EqualValues(t, 12, offer.Welcome.Slot)

	want, outdated := chunked.Want{Name: offer.Name()}, chunked.Want{Name: offer.Name()}
	outdated.Slot--
	s.HandleChunkRequest(2, outdated)
	requireWithdrawn := func(slot paxos.Slot) {
		sent := s.finishTasks(t)
		require.Len(t, sent, 1)
		require.Equal(t, peermsg.SnapshotWithdrawn{Slot: slot}, sent[0].Message)
	}
	requireWithdrawn(11)
	s.HandleChunkRequest(3, want)
	requireWithdrawn(12)
	for length := range uint32(2) {
		for offset := range uint64(100) {
			s.HandleChunkRequest(2, chunked.Want{Name: want.Name, Offset: offset, Length: 1 + length})
		}
		require.Len(t, s.finishTasks(t), 2*chunked.Ahead, "concurrent reads are bounded")
	}
	require.True(t, s.isBeingFetched(s.offers[2]))
	s.WithdrawAll()
	s.HandleChunkRequest(2, want)
	requireWithdrawn(12)
}

func TestChunkIsNotSentAgainWhileItIsReadOrInFlight(t *testing.T) {
	s := newSenderTest()
	s.offer(12)
	offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	request := func() peermsg.Message {
		s.HandleChunkRequest(2, chunked.Want{Name: offer.Name()})
		if len(s.tasks) > 0 {
			s.HandleChunkRequest(2, chunked.Want{Name: offer.Name()})
		}
		sent := s.finishTasks(t)
		require.Len(t, sent, 1)
		return sent[0].Message
	}

	require.IsType(t, peermsg.Chunk{}, request())
	s.env.Now = s.env.Now.Add(time.Hour)
	require.Equal(t, peermsg.ChunkInFlight{Slot: 12}, request())
	s.outbox.MarkDrained(2, s.env.Now)
	require.IsType(t, peermsg.Chunk{}, request())
}

func TestOfferIsRepeatedAtMostOncePerLeaderTimeout(t *testing.T) {
	s := newSenderTest()
	s.env.Scale = 0.25
	s.offer(12)
	s.finishTasks(t)
	for _, want := range []int{0, 1, 0, 1} {
		s.env.Now = s.env.Now.Add(s.env.Scaled(paxos.LeaderTimeout))
		s.outbox.MarkDrained(2, s.env.Now)
		s.RepeatOffer(2)
		require.Len(t, s.finishTasks(t), want)
	}
}

// A peer that has been offered the snapshot of slot 12 asks again, while the sender has the
// decisions from slot 10 on, and later when it has truncated them.
func TestSnapshotOfferIsRepeatedAndExpires(t *testing.T) {
	s := newSenderTest()
	r := &paxos.Replica{First: 10}
	require.False(t, s.Withholds(r, 2, paxos.Join{}), "there is no offer yet")
	s.offers[2] = &outgoingSnapshot{slot: 12,
		state: chunked.NewState(paxos.Welcome{Slot: 12, State: paxos.State{Machine: "x"}})}
	require.True(t, s.Withholds(r, 2, paxos.Join{}))
	s.RepeatOffer(2)
	require.Len(t, s.sent(t), 1, "the offer is repeated")
	require.True(t, s.Withholds(r, 2, paxos.Propose{Slot: 9}))
	require.True(t, s.Withholds(r, 2, paxos.Prepare{Slot: 9}))
	require.True(t, s.Withholds(r, 2, paxos.Accept{Slot: 9}))
	require.False(t, s.Withholds(r, 2, paxos.Accept{Slot: 10}), "the log has that slot")
	require.False(t, s.Withholds(r, 2, paxos.Propose{Slot: 10}))
	require.False(t, s.Withholds(r, 2, paxos.Prepare{Slot: 10}))
	require.False(t, s.Withholds(nil, 2, paxos.Join{}))
	require.False(t, s.Withholds(r, 2, paxos.Stalled{}))
	require.False(t, s.Withholds(r, 3, paxos.Join{}))
	require.False(t, s.isBeingFetched(s.offers[2]))

	r.First = 13
	require.False(t, s.Withholds(r, 2, paxos.Join{}), "a later snapshot is better")
	s.offers[2].requestedAt = s.env.Now
	require.True(t, s.Withholds(r, 2, paxos.Join{}), "unless this one is being fetched")
	require.True(t, s.isBeingFetched(s.offers[2]))
	s.env.Now = s.env.Now.Add(s.env.Limits.FetchTimeout)
	require.False(t, s.isBeingFetched(s.offers[2]))

	s.env.Now = s.env.Now.Add(offerTimeout)
	s.offers[2].requestedAt = s.env.Now.Add(-time.Second)
	s.Tick()
	require.NotNil(t, s.offers[2], "a transfer may take any time")
	s.env.Now = s.env.Now.Add(offerTimeout)
	s.Tick()
	require.Nil(t, s.offers[2])
}

func TestRevokedOfferIsNotServed(t *testing.T) {
	s := newSenderTest()
	s.offer(11)
	offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	s.Revoke(2)
	s.HandleChunkRequest(2, chunked.Want{Name: offer.Name()})
	sent := s.finishTasks(t)
	require.Len(t, sent, 1)
	require.Equal(t, peermsg.SnapshotWithdrawn{Slot: 11}, sent[0].Message)
}

// Without announcements, the peer would ask another member too. With endless ones, it would wait
// for ever behind a broken connection.
func TestOfferIsAnnouncedOnlyWhileALinkHoldsItUp(t *testing.T) {
	for name, end := range map[string]func(*senderTest, chunked.Offer){
		"arrived":   func(s *senderTest, _ chunked.Offer) { s.outbox.MarkDrained(2, s.env.Now) },
		"requested": func(s *senderTest, o chunked.Offer) { s.HandleChunkRequest(2, chunked.Want{Name: o.Name()}) },
		"stuck":     func(s *senderTest, _ chunked.Offer) { s.env.Now = s.env.Now.Add(s.env.Limits.FetchTimeout) },
	} {
		s := newSenderTest()
		s.offer(12)
		offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
		for _, want := range []int{1, 0} {
			s.env.Now = s.env.Now.Add(2 * base.ProbeInterval)
			s.Tick()
			s.Tick()
			require.Len(t, s.sent(t), want, name)
			end(s, offer)
		}
	}
}

func TestOfferEndsOnceItsOwnPeerHasFetchedAndStoredIt(t *testing.T) {
	var log strings.Builder
	s := newSenderTest()
	s.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	s.offer(12)
	s.HandleChunkRequest(2, chunked.Want{}) // of an earlier offer
	s.sent(t)
	offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	s.Revoke(3)
	s.ObserveStored(3, 12)
	s.Offer(3, offer.Welcome)

	for offset := range uint64(2) {
		require.Len(t, maps.Collect(s.Offers), 2)
		s.HandleChunkRequest(2, chunked.Want{Name: offer.Name(), Offset: offset * 50, Length: 50})
		s.HandleChunkRequest(2, chunked.Want{Name: offer.Name(), Offset: offset * 60, Length: 40})
		s.finishTasks(t)
		s.ObserveStored(2, 12)
	}
	require.Equal(t, map[paxos.NodeID]int{3: 0}, maps.Collect(s.Offers))
	require.Equal(t, 1, strings.Count(log.String(), "sent snapshot"))
}

// The state may be larger than the memory.
func TestSenderDoesNotKeepTheChunksThatItHasSent(t *testing.T) {
	const size, length = 4 << 20, 32 << 10
	s := newSenderTest()
	s.Offer(2, paxos.Welcome{Slot: 12, State: paxos.State{Machine: strings.Repeat("x", size)}})
	offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer

	before := usage.LiveBytes()
	for offset := uint64(0); offset < size; offset += length {
		s.HandleChunkRequest(2, chunked.Want{Name: offer.Name(), Offset: offset, Length: length})
		require.IsType(t, peermsg.Chunk{}, s.finishTasks(t)[0].Message)
		s.outbox.MarkDrained(2, s.env.Now)
	}
	require.Less(t, usage.LiveBytes()-before, size/2)
	runtime.KeepAlive(s)
}

// A bufferSet is a network that notes the memory of each frame.
type bufferSet map[*byte]bool

func (s bufferSet) Send(_ paxos.NodeID, frame []byte, _ bool) bool {
	s[&frame[0]] = true
	return true
}

// With a new buffer for each chunk, the garbage would add up to the size of the state.
func TestChunksShareTheirMemory(t *testing.T) {
	const chunks, length = 100, 1000
	env, buffers := membertest.Env(), bufferSet{}
	atOnce := func(task func() (finish func())) { task()() }
	s := NewSender(env, SenderConfig{WAL: &disk.Log{}, Background: atOnce, ChunkIO: atOnce,
		Outbox: outbox.New(env, outbox.Config{Network: buffers, MaxFrame: math.MaxInt})})
	w := paxos.Welcome{Slot: 12, State: paxos.State{Machine: strings.Repeat("x", chunks*length)}}
	s.Offer(2, w)
	name := chunked.NewState(w).Offer.Name()
	for i := range uint64(chunks) {
		s.HandleChunkRequest(2, chunked.Want{Name: name, Offset: i * length, Length: length})
	}
	require.NotEmpty(t, buffers)
	require.Less(t, len(buffers), chunks/2)
}
