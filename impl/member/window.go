package member

import (
	"time"

	"multipaxos/impl/paxos"
)

// A proposalWindow limits the bytes that a node has in flight to what the cluster has recently
// decided within one leader timeout, between limits.minWindow and limits.maxWindow.
//
// A large window keeps fast disks and links busy. On slow ones it would gain nothing, but delay
// each command, and a new leader must fetch and repeat whatever was in flight.
type proposalWindow struct {
	*nodeContext
	periodStart       time.Time
	current, previous int // bytes completed in this period and in the one before
}

// recordCompleted counts a batch that has been applied.
func (w *proposalWindow) recordCompleted(size int) {
	w.advance()
	w.current += size
}

// bytes returns the size of the window. The last batch may exceed it.
func (w *proposalWindow) bytes() int {
	w.advance()
	return min(max(w.limits.minWindow, w.current, w.previous), w.limits.maxWindow)
}

// batchBytes returns the size at which a batch ends, so that the lanes can fill the window.
func (w *proposalWindow) batchBytes() int { return w.bytes() / maxProposals }

func (w *proposalWindow) advance() {
	period := w.scaled(paxos.LeaderTimeout)
	switch elapsed := w.now.Sub(w.periodStart); {
	case elapsed >= 2*period:
		w.periodStart = w.now
		w.current = 0
		w.previous = 0
	case elapsed >= period:
		w.periodStart, w.current, w.previous = w.periodStart.Add(period), 0, w.current
	}
}
