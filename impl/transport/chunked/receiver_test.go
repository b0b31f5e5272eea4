package chunked_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// A fetch is a Receiver that has accepted an offer of N1, for slot 5.
type fetch struct {
	chunked.Receiver
	t     *testing.T
	now   time.Time
	offer chunked.Offer
}

var (
	filler     = strings.Repeat("x", chunked.PieceSize)
	otherOffer = chunked.Offer{Welcome: paxos.Welcome{Slot: 6}, Size: 1}
)

func newFetch(t *testing.T) *fetch {
	f := &fetch{t: t, now: time.Unix(0, 0)}
	f.offer = chunked.Offer{Welcome: paxos.Welcome{Slot: 5}, Size: 1 << 40}
	f.KeepWaiting(f.now) // a late message of an earlier transfer
	require.True(t, f.accepts(1, f.offer))
	return f
}

func (f *fetch) accepts(from paxos.Address, o chunked.Offer) bool {
	require.NoError(f.t, f.Offered(from, o, f.now))
	return f.Sender() == from
}

func (f *fetch) wait(d time.Duration) { f.now = f.now.Add(d) }

func (f *fetch) wants() []chunked.Want {
	_, wants := f.Wants(f.now)
	return wants
}

// receive delivers a chunk, and begins to write the next one.
func (f *fetch) receive(w chunked.Want) {
	require.NoError(f.t, f.Received(chunked.Piece{Want: w, Text: filler[:w.Answer()]}, f.now))
	_, _, _, err := f.Next()
	require.NoError(f.t, err)
}

// A receiver that changes its sender too readily never finishes, and one that never does waits for
// a dead member.
func TestOnlyAStalledTransferYieldsToAnotherOffer(t *testing.T) {
	for name, test := range map[string]struct {
		then   func(*fetch)
		yields bool
	}{
		"silence":                 {func(*fetch) {}, true},
		"chunks are on their way": {func(f *fetch) { f.KeepWaiting(f.now) }, false},
		"a chunk has arrived":     {func(f *fetch) { f.receive(f.wants()[1]) }, false},
		"the disk is slow": {func(f *fetch) {
			f.receive(f.wants()[0])
			f.wait(time.Hour)
			f.Reached(5) // the result of the write is still to come
		}, false},
		"the sender is gone": {func(f *fetch) {
			f.receive(f.wants()[0])
			f.Wrote(true)
			f.GiveUpSender(f.now)
		}, true},
		"a write has failed": {func(f *fetch) {
			f.receive(f.wants()[0])
			f.Wrote(false) // the file would have a hole
		}, true},
	} {
		f := newFetch(t)
		f.wait(chunked.Patience)
		test.then(f)
		require.Equal(t, !test.yields, f.Brings(4, f.now), name)
		require.Equal(t, test.yields, f.accepts(2, otherOffer), name)
	}
}

func TestRequestsAreRepeatedOncePerSilence(t *testing.T) {
	f := newFetch(t)
	first := f.wants()
	f.wait(chunked.Patience)
	f.KeepWaiting(f.now)
	require.Empty(t, f.wants())
	f.wait(chunked.Patience)
	require.Equal(t, first, f.wants())
	require.Empty(t, f.wants())
}

// Small chunks leave a fast or long link idle. Large ones hold up all else on a slow link.
func TestChunksFitTheLink(t *testing.T) {
	type chunk struct {
		want    chunked.Want
		arrives time.Time
	}
	for _, roundTrip := range []time.Duration{time.Millisecond, time.Second} {
		f := newFetch(t)
		var inFlight []chunk
		busyUntil := f.now
		for _, bytesPerSecond := range []time.Duration{100_000, 2_000_000, 100_000} {
			const settling, measured = 10 * chunked.Ahead, 2 * chunked.Ahead
			for i := range settling + measured {
				if i >= settling {
					require.WithinRange(t, busyUntil, f.now, f.now.Add(chunked.Patience),
						"%d B/s, round trip %v", bytesPerSecond, roundTrip)
				}
				if busyUntil.Before(f.now) {
					busyUntil = f.now
				}
				for _, w := range f.wants() {
					busyUntil = busyUntil.Add(time.Duration(w.Answer()) * time.Second / bytesPerSecond)
					inFlight = append(inFlight, chunk{w, busyUntil.Add(roundTrip)})
				}
				f.now = inFlight[0].arrives
				f.receive(inFlight[0].want)
				f.Wrote(true)
				inFlight = inFlight[1:]
			}
		}
	}
}

func TestOfferHasNoSnapshotAndNoChunkBeyondItsEnd(t *testing.T) {
	s := chunked.NewState(paxos.Welcome{State: paxos.State{Machine: "ab"}})
	require.Empty(t, s.Offer.Welcome.State.Machine)
	for offset, want := range []bool{true, true, false, false} {
		require.Equal(t, want, s.Has(chunked.Want{Name: s.Offer.Name(), Offset: uint64(offset)}))
	}
}
