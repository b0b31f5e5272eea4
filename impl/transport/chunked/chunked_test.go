package chunked

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// welcome returns a Welcome whose snapshot repeats the letter.
func welcome(slot paxos.Slot, letter string, size int) paxos.Welcome {
	return paxos.Welcome{Slot: slot, State: paxos.State{Machine: strings.Repeat(letter, size)}}
}

func answer(s *State, w Want) Piece { return Piece{w, string(s.AppendPiece(nil, w))} }

// A world simulates a receiver and its senders in discrete steps.
type world struct {
	random   *rand.Rand
	now      time.Time
	receiver Receiver
	senders  [3]*State // nil: the sender has restarted and offers nothing
	offered  [3]map[Name]paxos.Welcome
	network  []sent
	faulty   bool
	cutUntil time.Time       // no message arrives before this time
	asked    map[Want]bool   // requested chunks of the current snapshot, and whether each has arrived
	file     strings.Builder // the receiver's partial snapshot
	writes   bool            // a chunk is being written
	arrived  int             // completed transfers
	resumed  int             // transfers that continued with another sender
}

type sent struct {
	peer    int // the sender that sends or receives the message
	message any
}

func (w *world) send(peer int, message any) {
	if w.now.Before(w.cutUntil) || w.faulty && w.random.IntN(10) == 0 {
		return
	}
	for range 1 + w.random.IntN(12)/11 { // some messages are duplicated
		w.network = append(w.network, sent{peer, message})
	}
}

// step lets some time pass, with random faults, offers and messages.
func (w *world) step(t *testing.T) {
	w.now = w.now.Add(time.Duration(w.random.IntN(100)) * time.Millisecond)
	if w.faulty {
		switch w.random.IntN(100) {
		case 0:
			w.receiver, w.asked, w.writes = Receiver{}, map[Want]bool{}, false
		case 1, 2:
			w.senders[w.random.IntN(3)] = nil
		case 3, 4, 5, 6, 7, 8:
			w.network, w.cutUntil = nil, w.now.Add(time.Duration(w.random.IntN(12))*time.Second)
		}
	}
	if peer := w.random.IntN(3); !w.receiver.Brings(0, w.now) { // the node requests a snapshot
		if w.senders[peer] == nil {
			// The first two have the same state at slot 5, and the third encodes it differently.
			all := []paxos.Welcome{welcome(5, "aab"[peer:peer+1], 4*PieceSize+9), welcome(6, "c", 2*PieceSize)}
			made := all[w.random.IntN(5)/4]
			w.senders[peer] = NewState(made)
			w.offered[peer][w.senders[peer].Offer.Name()] = made
		}
		w.send(peer, w.senders[peer].Offer)
	}
	to, wants := w.receiver.Wants(w.now)
	for _, want := range wants {
		require.False(t, w.asked[want], "no piece is asked for that has come")
		w.asked[want] = false
		w.send(int(to)-1, want)
	}
	for range w.random.IntN(8) {
		if len(w.network) > 0 {
			i := w.random.IntN(len(w.network))
			m := w.network[i]
			w.network = append(w.network[:i], w.network[i+1:]...)
			w.receive(t, m)
		}
	}
	for range 8 {
		w.write(t)
	}
}

func (w *world) receive(t *testing.T, m sent) {
	switch message := m.message.(type) {
	case Offer:
		before, length := w.receiver.from, w.receiver.size
		require.NoError(t, w.receiver.Offered(paxos.Address(m.peer+1), message, w.now))
		if length == 0 || w.receiver.size == 0 {
			w.asked = map[Want]bool{}
		} else if w.receiver.from != before {
			w.resumed++
		}
	case Want:
		isCopy := func(other sent) bool {
			p, ok := other.message.(Piece)
			return ok && other.peer == m.peer && p.Want == message
		}
		if s := w.senders[m.peer]; s != nil && !slices.ContainsFunc(w.network, isCopy) {
			if p, ok := s.Piece(message); ok {
				w.send(m.peer, p)
			}
		}
	case Piece:
		require.NoError(t, w.receiver.Received(message, w.now))
		if _, ok := w.asked[message.Want]; ok {
			w.asked[message.Want] = true
		}
	}
}

// write writes the next chunk to the file, with a delay.
func (w *world) write(t *testing.T) {
	if w.writes && w.random.IntN(2) == 0 {
		w.writes = false
		if from, got := w.receiver.Wrote(true); from != 0 {
			w.arrived++
			w.asked = map[Want]bool{}
			of := NewState(paxos.Welcome{Slot: got.Slot, State: paxos.State{Machine: w.file.String()}}).Offer.Name()
			require.True(t, w.offered[from-1][of].State.Machine == w.file.String(), "its sender has offered it")
		}
	}
	if !w.writes {
		text, first, _, err := w.receiver.Next()
		require.NoError(t, err)
		if first {
			w.file.Reset()
		}
		w.file.WriteString(text)
		w.writes = text != ""
	}
}

// TestTransferCompletesUnderFaults loses, repeats and reorders messages, cuts connections, and
// restarts both sides. Once these faults stop, the snapshot must arrive.
func TestTransferCompletesUnderFaults(t *testing.T) {
	arrived, resumed := 0, 0
	for seed := range uint64(8) {
		w := &world{random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(0, 0), faulty: true, asked: map[Want]bool{}}
		for i := range w.offered {
			w.offered[i] = map[Name]paxos.Welcome{}
		}
		for range 1000 {
			w.step(t)
		}
		arrived, resumed = arrived+w.arrived, resumed+w.resumed
		w.faulty = false
		before, steps := w.arrived, 0
		for ; w.arrived == before; steps++ {
			require.Less(t, steps, 2000, "seed %d: nothing hinders the state, and it does not arrive", seed)
			w.step(t)
		}
	}
	t.Logf("%d states arrived in spite of faults, and %d times another sender went on", arrived, resumed)
	require.Greater(t, arrived, 8)
	require.Positive(t, resumed)
}

// TestReceiverSwitchesSenderAfterTimeout loses a chunk, and then the sender. Other offers are
// ignored until chunks stop arriving.
func TestReceiverSwitchesSenderAfterTimeout(t *testing.T) {
	state, other := NewState(welcome(5, "a", 9*PieceSize+1)), NewState(welcome(6, "b", 1))
	r, now := &Receiver{}, time.Unix(0, 0)
	offered := func(from paxos.Address, s *State) { require.NoError(t, r.Offered(from, s.Offer, now)) }
	asks := func(from paxos.Address, pieces ...uint64) (wants []Want) {
		r.pace.length = PieceSize
		to, wants := r.Wants(now)
		var found []uint64
		for _, w := range wants {
			found = append(found, w.Offset/PieceSize)
		}
		require.Equal(t, pieces, found)
		require.Equal(t, from, to)
		return wants
	}
	answers := func(wants []Want) {
		for _, w := range wants {
			require.True(t, state.Has(w))
			require.NoError(t, r.Received(answer(state, w), now))
		}
		for text, _, _, err := r.Next(); text != ""; text, _, _, err = r.Next() {
			require.NoError(t, err)
			again, _, _, _ := r.Next()
			require.Empty(t, again, "one at a time")
			from, _ := r.Wrote(true)
			require.Zero(t, from)
		}
	}

	offered(1, state)
	wants := asks(1, 0, 1, 2, 3, 4, 5, 6, 7)
	answers(wants[1:])
	offered(2, other)
	asks(1)
	now = now.Add(retryInterval)
	answers(asks(1, 0))
	require.True(t, r.Brings(4, now))
	require.False(t, r.Brings(5, now))

	wants = asks(1, 8, 9)
	now = now.Add(Patience)
	require.False(t, r.Brings(4, now), "the node asks again")
	offered(2, other)
	asks(1, 8, 9)
	offered(2, state)
	asks(2, 8, 9)
	answers(wants[:1])
	now = now.Add(3 * Patience)
	offered(3, other)
	require.Equal(t, other.Offer.Name(), asks(3, 0)[0].Name)
	r.Reached(5)
	now = now.Add(time.Minute)
	asks(3, 0)
	r.Reached(6)
	asks(0)
}

func TestInvalidOffersAndChunksAreRejected(t *testing.T) {
	now, r := time.Unix(0, 0), &Receiver{}
	require.EqualError(t, r.Offered(1, Offer{}, now), "snapshot of slot 0 has an invalid size of 0 bytes")
	require.Error(t, r.Offered(1, Offer{Size: 1 << 63}, now))
	require.NoError(t, new(Receiver).Offered(1, Offer{Size: 1 << 44}, now))

	s := NewState(welcome(5, "a", 10))
	s.Offer.Sum++
	require.NoError(t, r.Offered(1, s.Offer, now))
	_, wants := r.Wants(now)
	err := r.Received(Piece{wants[0], "short"}, now)
	require.EqualError(t, err, "snapshot of slot 5, chunk at byte 0: got 5 bytes, want 10")
	require.NoError(t, r.Received(answer(s, wants[0]), now))
	_, _, _, err = r.Next()
	require.EqualError(t, err, "snapshot of slot 5 is corrupt: got CRC-32C e7266430, want e7266431")
	require.Equal(t, &Receiver{}, r, "it can begin anew")

	s.Offer.Sum--
	require.NoError(t, r.Offered(1, s.Offer, now))
	_, wants = r.Wants(now)
	require.NoError(t, r.Received(answer(s, wants[0]), now))
	_, first, last, err := r.Next()
	require.NoError(t, err)
	require.True(t, first && last)
	from, _ := r.Wrote(false)
	require.Zero(t, from)
	require.Equal(t, &Receiver{}, r, "nor is anything left when the disk has no room")
}

func TestStatePiece(t *testing.T) {
	s := NewState(welcome(7, "a", PieceSize+3))
	last := Want{Name: s.Offer.Name(), Offset: PieceSize}
	p, ok := s.Piece(last)
	require.True(t, ok)
	require.Equal(t, Piece{last, "aaa"}, p)

	p, _ = s.Piece(Want{Name: s.Offer.Name(), Length: 2})
	require.Equal(t, "aa", p.Text)
	p, _ = s.Piece(Want{Name: s.Offer.Name(), Length: 2 * PieceSize})
	require.Equal(t, PieceSize, len(p.Text))

	_, ok = s.Piece(Want{Name: s.Offer.Name(), Offset: PieceSize + 3})
	require.False(t, ok, "offset past the end")
	_, ok = s.Piece(Want{Slot: 8, Size: s.Offer.Size, Sum: s.Offer.Sum})
	require.False(t, ok, "another snapshot")
}
