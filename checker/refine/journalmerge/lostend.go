package journalmerge

import (
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// Journals are written without fsync, so a power failure can cut off steps that have happened.
// Nothing marks the end of a whole journal. The loss shows only in the effects of those steps: the
// disk has more than the journal wrote, or another node receives a message that no journal sent.
// Neither is evidence of a fault, so the trace ends there.

const lostEndCause = "as after a power failure"

// isBehind reports whether a journal that ends with these steps lacks writes, as the disk at the
// node's next start shows.
func (n *node) isBehind(steps []journal.Record, next *paxos.Durable) bool {
	q := n.clone()
	for i := range steps {
		if _, err := q.step(&steps[i], new(paxos.Out)); err != nil {
			return false // reported when the step is taken
		}
	}
	return next.Disk == q.disk.Disk && hasGained(&q.disk, next) && !hasGained(next, &q.disk)
}

// hasGained reports whether the disk b has a promise, a checkpoint or a log entry that came after
// those of a. If each of two disks has gained on the other, the later one has lost data.
func hasGained(a, b *paxos.Durable) bool {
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

// mayHaveLostSend reports whether the message for which a stalled receiver waits may have been sent
// after the end of one of n's journals. That journal must have been merged to its end: if n still
// waits for others, then its journal goes beyond the time of the message. And the receiver must not
// have heard from a later lifetime yet.
func (n *node) mayHaveLostSend(receiver *node) bool {
	return n != receiver && (len(n.next) == 0 || n.life > receiver.heardLife[n.self])
}
