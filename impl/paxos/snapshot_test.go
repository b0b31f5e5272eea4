package paxos

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// concatMachine is a machine whose state is the concatenation of its inputs.
type concatMachine struct{ text string }

func (n *concatMachine) Apply(input string) string     { n.text += input; return "" }
func (n *concatMachine) Snapshot() string              { return n.text }
func (n *concatMachine) Restore(snapshot string) error { n.text = snapshot; return nil }

type forker struct{ concatMachine }

func (f *forker) Fork() func() string {
	text := f.text
	return func() string { return text }
}

// A node keeps executing while its state is written, and the checkpoint still has the state of the
// snapshot's slot.
func TestBackgroundCheckpointHasSnapshotState(t *testing.T) {
	for name, machine := range map[string]func() Machine{
		"small":  func() Machine { return &concatMachine{} },
		"large":  func() Machine { return &concatMachine{strings.Repeat("-", largeState)} },
		"forker": func() Machine { return &forker{} },
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			c := config(3)
			c.NewMachine, c.CheckpointEvery, c.Window = machine, 3, 1
			n, states, slot := voter(c, 1, Durable{}), map[Slot]State{}, Slot(1)
			decide := func(count int) {
				for ; count > 0; count-- {
					p := Proposal{Caller: 2, ClientID: ClientID(1 + random.IntN(3)), Seq: 1 + uint64(slot)/2,
						Input: string(rune('a' + slot%26))}
					receive(t, n, 2, Decision{slot, p})
					slot++
					states[slot] = n.Replica.state()
				}
			}
			for range 20 {
				require.Nil(t, n.Snapshot())
				decide(3)
				s := n.Snapshot()
				require.Equal(t, slot, s.Slot)
				decide(random.IntN(3))
				below, state := n.StateBelow(s.Slot), s.State()
				require.Equal(t, states[s.Slot], state)
				require.Equal(t, state, below)
				var out Out
				n.WriteState(s.Slot, state, &out)
				require.Equal(t, []Write{Checkpointed{s.Slot, s.Slot - 1, state, true}}, out.Writes)
				require.Equal(t, []Alarm{{Timer{n.Replica.ID(), CheckpointTimeout}, CatchupInterval}}, out.Alarms)
				out.Reset()
				n.WriteState(s.Slot, state, &out) // the node already has this checkpoint
				require.Empty(t, out.Writes)
			}
		})
	}
}

// Input executed while a checkpoint is written counts toward the next one. Otherwise the log would
// outgrow CheckpointBytes.
func TestInputDuringCheckpointCountsTowardNext(t *testing.T) {
	c := config(3)
	c.CheckpointEvery, c.CheckpointBytes = 1, 8
	n := voter(c, 1, Durable{})
	decide := func(slot Slot, input string) {
		receive(t, n, 2, Decision{slot, Proposal{Caller: 2, ClientID: 1, Seq: uint64(slot), Input: input}})
	}
	decide(1, "x+123456")
	s := n.Snapshot()
	decide(2, "x+1234")
	n.WriteState(s.Slot, s.State(), &Out{})
	require.Nil(t, n.Snapshot())
	decide(3, "x+")
	require.NotNil(t, n.Snapshot())
}
