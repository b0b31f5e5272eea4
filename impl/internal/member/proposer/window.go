package proposer

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// A proposalWindow limits the bytes that a node has in flight to what the cluster has recently
// decided within one leader timeout, between Limits.MinWindow and Limits.MaxWindow.
//
// A large window keeps fast disks and links busy. On slow ones it would gain nothing, but delay
// each command, and a new leader must fetch and repeat whatever was in flight.
type proposalWindow struct {
	env               *base.Env
	periodStart       time.Time
	current, previous int // bytes completed in this period and in the one before
}

// recordCompleted counts a batch that has been applied.
func (w *proposalWindow) recordCompleted(size int) {
	w.advance()
	w.current += size
}

// completed returns the bytes that the cluster has recently decided within one leader timeout.
func (w *proposalWindow) completed() int {
	w.advance()
	return max(w.current, w.previous)
}

// bytes returns the size of the window. The last batch may exceed it.
func (w *proposalWindow) bytes() int {
	return min(max(w.env.Limits.MinWindow, w.completed()), w.env.Limits.MaxWindow)
}

// batchBytes returns the size at which a batch ends, so that the lanes can fill the window.
func (w *proposalWindow) batchBytes() int { return w.bytes() / w.env.Limits.Proposals }

func (w *proposalWindow) advance() {
	period := w.env.Scaled(paxos.LeaderTimeout)
	switch elapsed := w.env.Since(w.periodStart); {
	case elapsed >= 2*period:
		w.periodStart = w.env.Now
		w.current = 0
		w.previous = 0
	case elapsed >= period:
		w.periodStart, w.current, w.previous = w.periodStart.Add(period), 0, w.current
	}
}
