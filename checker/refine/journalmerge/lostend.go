package journalmerge

import (
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// This file recognizes a journal that has lost its end. Journals are written without fsync, so a
// power failure can cut off steps that have happened, and nothing marks the end of a whole journal.
// The loss shows only in the effects of those steps: the disk has more than the journal wrote, or
// another node receives a message that no journal sent. Neither is evidence of a fault, so the
// trace ends there.
//
// A node has one journal for each lifetime, which is one run of its process.

const lostEndCause = "as after a power failure"

// lacksWrites reports whether a journal that ends with these steps lacks writes. The evidence is
// next, the disk at the node's next start.
func (n *node) lacksWrites(lastSteps []journal.Record, next *paxos.Durable) bool {
	copied := n.clone()
	for i := range lastSteps {
		if _, err := copied.step(&lastSteps[i], new(paxos.Out)); err != nil {
			return false // reported when the step is taken
		}
	}
	return next.Disk == copied.disk.Disk && hasNewerData(&copied.disk, next) && !hasNewerData(next, &copied.disk)
}

// hasNewerData reports whether disk b has a promise, a checkpoint or a log entry that came after
// those of disk a. The data may also be newer in both directions. The node has then lost data from
// its disk, which a cut journal does not explain.
func hasNewerData(a, b *paxos.Durable) bool {
	// Scouted is the node's own last ballot, Slot is that of the checkpoint, and First is where the
	// log begins.
	if a.BallotNum.Less(b.BallotNum) || a.Scouted.Less(b.Scouted) || a.Slot < b.Slot || a.First < b.First {
		return true
	}
	for slot, entry := range b.Accepted.All() {
		if earlier, ok := a.Accepted.Get(slot); slot >= a.First && (!ok || replaces(entry, earlier)) {
			return true
		}
	}
	return false
}

// replaces reports whether an Acceptor may overwrite one entry of its log with another. An entry
// without a ballot is a decision.
func replaces(entry, earlier paxos.Vote) bool {
	var none paxos.Ballot
	return earlier.BallotNum != none && (entry.BallotNum == none || earlier.BallotNum.Less(entry.BallotNum))
}

// mayHaveLostSend reports whether n may have sent the message for which receiver waits, in a step
// that is missing from the end of a journal. That is possible if n has no events left. It is also
// possible if the merge has passed the end of one of n's journals, and the receiver has not yet
// heard from a later lifetime of n. lifetimeIndex numbers n's current lifetime, and heardFrom has
// the latest one whose message has reached the receiver.
func (n *node) mayHaveLostSend(receiver *node) bool {
	return n != receiver && (len(n.next) == 0 || n.lifetimeIndex > receiver.heardFrom[n.self])
}
