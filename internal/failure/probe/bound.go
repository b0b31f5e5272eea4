package probe

import (
	"time"

	"multipaxos/impl/paxos"
)

// BoundedDelay is the longest one-way delay at which calls have a bound.
const BoundedDelay = paxos.LeaderTimeout / 10

const (
	routeTimeout = 2 * paxos.LeaderTimeout
	stuckAfter   = 120 * paxos.LeaderTimeout
)

// A Situation has all that the time of a call may depend on.
type Situation struct {
	Delay   time.Duration // the longest one-way delay
	Nodes   int
	Outside int // nodes that are no voters of the connected majority
	Changes int // changes of the voters that some member of the majority has yet to complete
	Rounds  int // round trips for the work ahead of the call
}

// IsBounded reports whether Limit is a bound that follows from the timers.
func (s Situation) IsBounded() bool { return s.Delay <= BoundedDelay }

// Limit returns the time within which the call must end.
func (s Situation) Limit() time.Duration {
	work := time.Duration(s.Rounds) * 2 * s.Delay
	if !s.IsBounded() {
		return stuckAfter + work
	}
	return time.Duration(12+2*s.Outside+4*s.Changes)*paxos.LeaderTimeout + work
}

// Patience returns the time after which something without a bound counts as stuck.
func (s Situation) Patience() time.Duration { return stuckAfter + time.Duration(s.Rounds)*2*s.Delay }
