package outputgate_test

import (
	"testing"

	"multipaxos/impl/internal/server/outputgate"
	"multipaxos/impl/paxos"
)

// Each test sets up a rare situation in which a plausible mistake would break safety.

func TestSafetyOutputWaitsForEarlierWrite(t *testing.T) {
	var gate outputgate.Gate
	gate.Step(&paxos.Out{Writes: []paxos.Write{paxos.Checkpointed{Slot: 1, First: 1}}})
	gate.Step(&paxos.Out{Messages: []paxos.Envelope{{Message: paxos.Welcome{Slot: 1}}}})
	if gate.IsOpen() {
		t.Fatal("a Welcome may leave before its checkpoint is durable")
	}
}

func TestSafetyReleasedVotesStayDurable(t *testing.T) {
	var gate outputgate.Gate
	vote := func(slot paxos.Slot) {
		accepted := paxos.Accepted{Slot: slot}
		gate.Step(&paxos.Out{
			Writes:   []paxos.Write{paxos.Voted{Slot: slot}},
			Messages: []paxos.Envelope{{Message: accepted}},
		})
		if !gate.HoldOwnVote(accepted) {
			t.Fatalf("the vote in slot %d was not held", slot)
		}
	}
	vote(1)
	vote(2)
	released := gate.Synced(true)

	// Counting the first vote may lead to new ones before the second is counted.
	vote(3)
	vote(4)
	if got := released[1].Slot; got != 2 {
		t.Fatalf("released the unsynced vote in slot %d, want slot 2", got)
	}
}
