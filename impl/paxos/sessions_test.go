package paxos

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// With clients coming and going, no command is executed twice and the table stays small. The run
// must include both expired clients and clients with several commands.
func TestSessionsAreBounded(t *testing.T) {
	const limit = 20
	random := rand.New(rand.NewPCG(1, 1))
	var s Sessions
	done := map[[2]uint64]bool{}
	refused, old := 0, 0
	newest := uint64(0)
	for slot := Slot(1); slot <= 20_000; slot++ {
		client := newest - min(newest, uint64(random.ExpFloat64()*limit))
		if client == 0 || random.IntN(4) == 0 {
			newest++
			client = newest
		}
		seq := s.Of(ClientID(client)).Seq + 1
		if random.IntN(3) == 0 {
			seq = max(1, seq-1) // a retry
		}
		if s.Executed(ClientID(client), seq) {
			if s.Forgot(ClientID(client)) {
				refused++
			}
			continue
		}
		require.False(t, done[[2]uint64{client, seq}], "client %d seq %d", client, seq)
		done[[2]uint64{client, seq}] = true
		if seq > 1 {
			old++
		}
		s.Put(Session{ClientID: ClientID(client), Seq: seq, Slot: slot})
		s.Keep(limit)
		require.LessOrEqual(t, len(s), 2*limit+1)
		require.NoError(t, State{Sessions: s}.validate())
	}
	assert.Greater(t, newest, uint64(1000))
	assert.Greater(t, refused, 100)
	assert.Greater(t, old, 1000)
}

// An expired client stays expired when others expire after it; otherwise its last command could be
// executed again. With a constant limit the highest expired ID rises anyway, so this test lowers
// the limit.
func TestExpiredSessionsStayExpired(t *testing.T) {
	var s Sessions
	for i, client := range []ClientID{9, 1, 2, 3, 4, 5, 6} {
		s.Put(Session{ClientID: client, Seq: 1, Slot: Slot(i + 1)})
	}
	s.Keep(3)
	require.Equal(t, Sessions{{4, 1, 5, ""}, {5, 1, 6, ""}, {6, 1, 7, ""}, {ClientID: 9}}, s)
	s.Keep(1)
	require.Equal(t, Sessions{{6, 1, 7, ""}, {ClientID: 9}}, s)
	assert.True(t, s.Executed(9, 1))
}

// A client whose session has expired gets a response with slot 0.
func TestExpiredSessionGetsSlotZero(t *testing.T) {
	c := config(1)
	c.Sessions = 1
	var out Out
	n := NewNode(c, 1, Durable{Disk: 1}, true, &out)
	answered := map[ClientID]Slot{}
	for _, client := range []ClientID{1, 2, 3, 1, 3} {
		n.Invoke(client, 1, "add x 1", &out)
		for len(out.Messages) > 0 {
			e := out.Messages[0]
			out.Messages = out.Messages[1:]
			require.NoError(t, n.Receive(e, &out))
		}
		answered[client] = out.Answers[len(out.Answers)-1].Slot
	}
	assert.Equal(t, map[ClientID]Slot{1: 0, 2: 2, 3: 3}, answered)
	assert.Equal(t, "x=3", n.Replica.Machine.Snapshot())
}
