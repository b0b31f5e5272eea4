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
	minEstimated           = 4 << 10  // less has left that link before any role repeats it
)

// estimateFlight records data until all that has left for its peer should have arrived. Other flights
// have no deadline, so they end if their peer is downgraded.
func (o *Outbox) estimateFlight(to paxos.NodeID, f flight) {
	// Package oversized knows better when a frame above the network's limit has arrived.
	if f.size <= minEstimated || f.size > o.maxFrame {
		return
	}

	p := &o.peers[to]
	perByte := paxos.LeaderTimeout / assumedBytesPerTimeout
	f.deadline = o.env.Now.Add(o.env.Scaled(perByte * time.Duration(min(p.bytes+f.size, maxAssumedQueue))))
	if len(p.flights) >= maxFlights {
		oldest := p.flights[0].sentAt
		p.forget(func(f flight) bool { return f.sentAt.Equal(oldest) })
	}
	p.add(f)
}

// expireEstimates forgets what should have arrived by now. It does its work once in a turn.
func (o *Outbox) expireEstimates(to paxos.NodeID) {
	p := &o.peers[to]
	if len(p.flights) == 0 || p.expiredAt.Equal(o.env.Now) {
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
