package router

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
)

// Stats describe a Router.
type Stats struct {
	Pending base.Usage // the commands of this member and its clients
	Queued  int        // entries that wait to be sent, including canceled ones and those of peers
	NextID  uint64     // the next request ID
	Session uint64     // the member's session, or 0

	// WaitingSince is when the oldest pending command arrived or, if that is earlier, since when
	// commands have been pending and none was completed. It is zero if none is pending.
	WaitingSince time.Time
}

// Stats returns the current statistics.
func (r *Router) Stats() Stats {
	return Stats{r.local(), len(r.queued) + len(r.held), r.nextID, r.session, r.oldestWait()}
}

func (r *Router) oldestWait() time.Time {
	if r.local().Calls == 0 {
		return time.Time{}
	}
	oldest := r.calls.First(func(c *call.Call) bool { return c.Relays == nil })
	return base.Earliest(oldest.ArrivedAt, r.unservedSince)
}

// ForwardedBy returns the number and size of the commands that this member holds for a peer.
func (r *Router) ForwardedBy(peer paxos.NodeID) base.Usage { return r.forwarded[peer].Usage() }

// Calls returns the commands that this member retries, by ascending request ID.
func (r *Router) Calls() []*call.Call { return r.calls.All() }
