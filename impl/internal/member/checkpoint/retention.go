package checkpoint

import (
	"multipaxos/impl/paxos"
)

// A retention says which decisions before a checkpoint stay in the log, so that peers can catch up
// without a snapshot. No checkpoint ever waits for a peer.
type retention struct {
	window       paxos.Slot // this many slots stay, unless they are large
	missing      paxos.Slot // the first slot that a peer may lack
	missingBytes int        // the limit on the bytes kept for such a peer
	pinned       paxos.Slot // a peer that installs a snapshot needs all slots from this one on
	maxBytes     int        // the limit on all that stays, for any of these reasons
}

const (
	recordOverhead = 32 // about what a slot takes in the log besides its batch

	// Beyond its first slots, the window is limited in bytes. Retained commands take memory whether
	// or not a peer needs them, and fresh memory is a large part of the cost of a write.
	minWindowSlots  = 16
	maxWindowBytes  = 2 << 20 // plus windowSlotBytes for each slot
	windowSlotBytes = 1 << 10
)

func (c *Checkpointer) retention(missing, pinned paxos.Slot) retention {
	return retention{
		window:  c.window,
		missing: missing,
		// Options.CheckpointBytes promises that a peer may miss half as much. The rest allows for
		// what is decided while the peer reconnects.
		missingBytes: c.maxBytes / 4 * 3,
		pinned:       pinned,
		maxBytes:     c.maxPinnedBytes(),
	}
}

// apply returns how many slots before a checkpoint stay, and their size in the log.
func (t retention) apply(r *paxos.Replica, checkpoint paxos.Slot) (slots paxos.Slot, size int) {
	inputBytes := 0
	for ; checkpoint-slots > r.First && size < t.maxBytes; slots++ {
		slot := checkpoint - slots - 1
		isCheap := slots < minWindowSlots || inputBytes < maxWindowBytes+int(slots)*windowSlotBytes
		inWindow := slots < t.window && isCheap
		isMissed := slot >= t.missing && inputBytes < t.missingBytes
		if !inWindow && !isMissed && slot < t.pinned {
			break
		}

		p, _ := r.Decisions.Get(slot)
		inputBytes += len(p.Input)
		size += len(p.Input) + recordOverhead
	}
	return slots, size
}
