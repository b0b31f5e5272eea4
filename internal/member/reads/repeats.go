package reads

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// The Replica repeats its Ask to all members for as long as a read lasts. But a read is mostly late
// because this member has slots to apply, and asking again only adds to those.

// IsNeedlessAsk reports whether a peer has responded to the node's read, or cannot have done so yet.
func (q *Queue) IsNeedlessAsk(r *paxos.Replica, to paxos.NodeID, ask paxos.Ask, roundTrip time.Duration) bool {
	if ask.Number != r.Reading {
		return false // it is sent ahead, and only once
	}

	counts := func(o paxos.Open) bool { return o.From == to && o.Disk == r.Voters.DiskOf(to) }
	age := q.env.Since(q.current.askedAt)
	isEarlyRepeat := 0 < age && age < min(roundTrip*5/4, q.env.Scaled(paxos.LeaderTimeout))
	return isEarlyRepeat || q.current.holdsResponseOf(to) || slices.ContainsFunc(r.Told, counts)
}

// IsRepeatedTold reports whether a message responds to the node's read for a second time, from the
// same disk. It has a later slot, so a member that lags would never reach the end of its read.
func IsRepeatedTold(r *paxos.Replica, from paxos.NodeID, message paxos.Message) bool {
	told, ok := message.(paxos.Told)
	return ok && r != nil && told.Number == r.Reading &&
		slices.ContainsFunc(r.Told, func(o paxos.Open) bool { return o.From == from && o.Disk == told.Disk })
}
