package outbox

import (
	"time"

	"multipaxos/impl/paxos"
)

// This file is needed only for a peer that answers no pings: one of release 2, or of release 6 or
// older on a Network that reports no versions. Nothing shows when a message to such a peer has left
// the link, so that is estimated.

const (
	assumedBytesPerTimeout = 50 << 10 // what the slowest link carries in a leader timeout
	maxAssumedQueue        = 8 << 20  // above Limits.MaxWindow
)

// estimateArrival returns when all that has left for a peer should have arrived. For a peer that
// answers pings it returns the zero time, so that a flight ends if the peer is downgraded.
func (o *Outbox) estimateArrival(to paxos.NodeID) time.Time {
	if o.SupportsCurrentVersion(to) {
		return time.Time{}
	}

	queued := 0
	for f := range o.peers[to].flights {
		queued += f.size
	}
	perByte := paxos.LeaderTimeout / assumedBytesPerTimeout
	return o.env.Now.Add(o.env.Scaled(perByte * time.Duration(min(queued, maxAssumedQueue))))
}

// expireEstimates forgets what should have arrived by now. It does its work once in a turn.
func (o *Outbox) expireEstimates(to paxos.NodeID) {
	p := &o.peers[to]
	if len(p.inFlight)+len(p.runs) == 0 || p.expiredAt.Equal(o.env.Now) {
		return
	}
	p.expiredAt = o.env.Now
	if !o.SupportsCurrentVersion(to) {
		p.forget(func(f flight) bool { return !f.deadline.After(o.env.Now) })
	}
}

// SuspectLoss ends the estimates for a peer, because what was sent to it is probably lost.
func (o *Outbox) SuspectLoss(to paxos.NodeID) {
	if !o.SupportsCurrentVersion(to) {
		o.peers[to].forget(func(flight) bool { return true })
	}
}
