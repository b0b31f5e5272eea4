package peermsg

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

func TestMessagesRoundTripAndTruncatedOnesAreRejected(t *testing.T) {
	for _, s := range samples {
		t.Run(string(s.message.Kind()), func(t *testing.T) {
			frame := s.frame(t)
			for n := len(AppendHeader(nil)) + 1; n < len(frame); n++ {
				_, err := Decode(2, frame[:n])
				require.Error(t, err, "the first %d bytes", n)
			}

			want := Part{From: 2, Message: s.message}
			if stamp, ok := s.message.(Stamp); ok { // it shows only in the other parts
				want = Part{From: 2, Stamp: stamp, Message: Ping{}}
				frame = Ping{}.Append(frame)
			}
			parts, err := Decode(2, frame)
			require.NoError(t, err)
			clear(frame) // the parts must not refer to it
			require.Equal(t, []Part{want}, parts)
		})
	}
}

func TestPartsOfAFrameKeepTheirOrderAndShareItsStamp(t *testing.T) {
	stamp, ask := Stamp{StampWithID, 7, 8}, paxos.Ask{Number: 3}
	frame := wire.AppendMessage(AppendHeader(nil), ask)
	want := []Part{{From: 2, Stamp: stamp, Paxos: ask}}
	for range 3 { // commands and responses are allocated together, in slices that grow
		for _, s := range samples {
			if _, isStamp := s.message.(Stamp); !isStamp {
				frame = s.message.Append(frame)
				want = append(want, Part{From: 2, Stamp: stamp, Message: s.message})
			}
		}
	}

	parts, err := Decode(2, stamp.Append(frame))
	require.NoError(t, err)
	require.Equal(t, want, parts)
}

func TestDecodeNeverPanics(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var accepted, rejected int
	for range 50_000 {
		frame := AppendHeader(nil)
		for range 1 + random.IntN(3) {
			frame = samples[random.IntN(len(samples))].message.Append(frame)
		}
		for range 1 + random.IntN(3) {
			switch i := random.IntN(len(frame)); random.IntN(4) {
			case 0:
				frame = frame[:i+1]
			case 1:
				frame[i] ^= 1 << random.IntN(8)
			case 2:
				frame[i] = byte(random.Uint32())
			default: // a huge length or count
				frame = append(wire.AppendNumber(frame[:i:i], random.Uint64()), frame[i+1:]...)
			}
		}

		require.NotPanics(t, func() {
			if parts, err := Decode(2, frame); err == nil {
				accepted++
			} else {
				rejected++
				require.Empty(t, parts)
			}
		}, "frame %x", frame)
	}
	require.Greater(t, min(accepted, rejected), 1000, "the changes must lead to both outcomes")
}

// The receiver uses a node ID as an index, and a stamp to keep other clusters out.
func TestInvalidValuesAreRejected(t *testing.T) {
	for _, m := range []Message{
		Greeting{Others: []AddressHint{{Node: 0}}},
		Greeting{Others: []AddressHint{{Node: paxos.MaxAddress + 1}}},
		Stamp{State: Unstamped},
		Stamp{State: 99},
	} {
		_, err := Decode(2, m.Append(AppendHeader(nil)))
		require.Error(t, err, "%+v", m)
	}

	_, err := Decode(2, sample{golden: "ff050403"}.frame(t))
	require.Error(t, err, "an unknown tag must not pass for a decision")
}

func TestSnapshotIsFoundInEachOfItsForms(t *testing.T) {
	offer := snapshotState.Offer
	for _, part := range []Part{{Paxos: offer.Welcome}, {Message: SnapshotOffer{offer}}, {Message: FrameOffer{offer}}} {
		require.Equal(t, &offer.Welcome, part.Welcome())
	}
	require.Nil(t, (&Part{Paxos: paxos.Ask{}}).Welcome())
}

func TestFalseCountCostsNoMemory(t *testing.T) {
	frame := sample{golden: "810002050980808002"}.frame(t) // a PongHeld that lacks its four million bounds
	var err error
	require.Less(t, testing.AllocsPerRun(3, func() { _, err = Decode(2, frame) }), 25.0)
	require.Error(t, err)
}

func TestFrameOfVersion3ShowsOnlyItsSender(t *testing.T) {
	parts, err := Decode(2, Stamp{StampWithID, 7, 8}.Append(Ping{9}.Append([]byte{3})))
	require.NoError(t, err)
	require.Equal(t, []Part{{From: 2, Stamp: Stamp{State: Unstamped}}}, parts)
}
