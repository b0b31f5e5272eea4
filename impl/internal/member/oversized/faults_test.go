package oversized

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// A faultTest has the Carrier of N1, and acts as N2.
type faultTest struct {
	*Carrier
	t       *testing.T
	env     *base.Env
	outbox  *outbox.Outbox
	network membertest.Network
	offered chunked.Offer
}

// newFaultTest returns a test in which N1 has offered a frame of two bytes.
func newFaultTest(t *testing.T) *faultTest {
	f := &faultTest{t: t, env: membertest.Env()}
	f.outbox = outbox.New(f.env, outbox.Config{Network: &f.network, MaxFrame: 1 << 20,
		PingNumber: membertest.PingNumber})
	f.Carrier = New(f.env, f.outbox)
	f.Send(2, []byte("ab"))
	f.offered = f.after(0)[0].Message.(peermsg.FrameOffer).Offer
	return f
}

// after runs a turn after d, and returns all that was sent since the last one.
func (f *faultTest) after(d time.Duration) []peermsg.Part {
	f.env.Now = f.env.Now.Add(d)
	f.Tick()
	return f.network.Drain(f.t, f.outbox)
}

// fetch requests chunks of one byte.
func (f *faultTest) fetch(offsets ...uint64) {
	for _, offset := range offsets {
		f.HandleChunkRequest(2, chunked.Want{Name: f.offered.Name(), Offset: offset, Length: 1})
	}
}

// drain shows that the chunks have left the link.
func (f *faultTest) drain() {
	f.outbox.PingBulk(2)
	f.outbox.Flush()
	f.outbox.MarkDrained(2, f.env.Now)
}

// If a frame were replaced too soon, none would ever arrive. If it stayed too long, the peer would
// get no response to its requests.
func TestFrameBlocksOthersOnlyWhileItMayArrive(t *testing.T) {
	const long = chunked.Patience * 9 / 10
	for name, test := range map[string]struct {
		history            func(*faultTest)
		intercepts, blocks bool
	}{
		"offered":        {func(f *faultTest) { f.after(long) }, true, true},
		"ignored":        {func(f *faultTest) { f.after(2 * long) }, false, false},
		"slowly fetched": {func(f *faultTest) { f.after(long); f.fetch(0); f.after(long) }, true, true},
		"on the link":    {func(f *faultTest) { f.fetch(0, 1); f.after(long) }, true, true},
		"the peer died":  {func(f *faultTest) { f.fetch(0, 1); f.after(2 * long) }, false, false},
		"just delivered": {func(f *faultTest) { f.fetch(1, 0); f.drain() }, true, false},
		"long delivered": {func(f *faultTest) { f.fetch(0, 1); f.drain(); f.after(long) }, false, false},
	} {
		f := newFaultTest(t)
		test.history(f)
		f.CheckTransfer(2)
		for _, request := range []paxos.Message{paxos.Prepare{}, paxos.Join{}, paxos.Propose{}} {
			require.Equal(t, test.intercepts, f.Withholds(nil, 2, request), name)
		}
		f.after(0)
		f.Send(2, []byte("next"))
		require.Equal(t, test.blocks, len(f.after(0)) == 0, name)
	}
}

func TestOfferIsRepeatedUntilTheFrameIsFetched(t *testing.T) {
	f := newFaultTest(t)
	require.NotEmpty(t, f.after(paxos.LeaderTimeout))
	require.Empty(t, f.after(1))
	f.fetch(0, 1)
	f.after(0)
	require.Empty(t, f.after(paxos.LeaderTimeout))
}

func TestMessagesAboutAnotherFrameAreIgnored(t *testing.T) {
	f := newFaultTest(t)
	other := chunked.Want{Name: f.offered.Name()}
	other.Sum++
	for _, from := range []paxos.NodeID{2, 3} {
		f.HandleChunkRequest(from, other)
		f.HandleChunkInFlight(from)
		require.Empty(t, f.HandleChunk(from, chunked.Piece{Want: other}))
	}
	require.Empty(t, f.after(0))
}

func TestOnlyALivePeerPinsAFrame(t *testing.T) {
	f := newFaultTest(t)
	f.HandleOffer(3, f.offered)
	require.Equal(t, 2, f.Peers())
	for range 20 {
		f.HandleChunkInFlight(3)
		f.after(chunked.Patience / 2)
	}
	require.Equal(t, 1, f.Peers())
	f.after(time.Hour)
	require.Zero(t, f.Peers())
}

func TestRejectedFrameIsLoggedWithTheReason(t *testing.T) {
	f := newFaultTest(t)
	var log strings.Builder
	f.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	f.HandleOffer(2, chunked.Offer{})
	require.Contains(t, log.String(), "invalid size")

	f.HandleOffer(2, f.offered)
	want := f.after(0)[0].Message.(peermsg.FrameChunkRequest).Want
	require.Empty(t, f.HandleChunk(2, chunked.Piece{Want: want, Text: "xy"}))
	require.Contains(t, log.String(), "corrupt")
}
