package paxos

import (
	"slices"
	"sort"
)

// This file makes each command take effect at most once.
//
// A client that gets no response retries, perhaps at another node, so one command can be decided in
// several slots. Each client therefore numbers its commands, and the Replica remembers the last one
// that it executed for each client, with its output. Invariants:
//
//   - Sessions change only when a slot is executed, and are part of every snapshot. All Replicas
//     therefore skip the same duplicates, and expire the same sessions.
//   - A client whose session may have expired is rejected, because its command may be a duplicate.
//   - Replica.proposed indexes Replica.Proposals by client.

// executed reports whether p has taken effect in any slot, or never will.
func (r *Replica) executed(p Proposal) bool {
	if !p.isCommand() {
		// A membership change names the member's state that it was meant for, so a delayed copy
		// cannot undo a later change.
		return p.Seq != r.Voters.Turn(p.Caller)
	}
	return r.Sessions.Executed(p.ClientID, p.Seq)
}

// recordOutput notes that command p was executed in r.Slot.
func (r *Replica) recordOutput(p Proposal, output string) {
	r.Sessions.Put(Session{ClientID: p.ClientID, Seq: p.Seq, Slot: r.Slot, Output: output})
	r.Sessions.Keep(r.node.Config.sessions())
}

// respond passes the recorded response to p to the Requester, if this node proposed p.
func (r *Replica) respond(out *Out, p Proposal) {
	if !p.isCommand() || p.Caller != r.node.Self {
		return
	}
	s := r.Sessions.Of(p.ClientID)
	if s.Slot == 0 {
		// The session has expired. A response without a slot says that the outcome is unknown.
		s = Session{ClientID: p.ClientID, Seq: p.Seq}
	}
	// If the client has moved on to a later command, the output of p is gone.
	if s.Seq == p.Seq {
		out.Local(Invoked(s))
	}
}

// proposedSlot returns the undecided slot for which the Replica has proposed p, if there is one.
func (r *Replica) proposedSlot(p Proposal) (Slot, bool) {
	for _, e := range r.proposed.of(p.ClientID) {
		if mine, _ := r.Proposals.Get(e.value); mine == p {
			return e.value, true
		}
	}
	return 0, false
}

// withdraw removes and returns the Replica's proposal for slot.
func (r *Replica) withdraw(slot Slot) (mine Proposal, ok bool) {
	if mine, ok = r.Proposals.Take(slot); ok {
		r.proposed.remove(mine.ClientID, slot)
	}
	return mine, ok
}

// awaitsExecution reports whether p is a command that is decided in an unexecuted slot.
//
// Spec: ReplicaAwaitsExecution.
func (r *Replica) awaitsExecution(p Proposal) bool {
	return p.isCommand() && containsRequest(&r.Decisions, r.Slot, p)
}

// hasRequest reports whether the request in p already has an unexecuted slot, from any caller. This
// only saves slots: a duplicate that it misses is skipped at execution.
func (l *Leader) hasRequest(p Proposal) bool {
	r := l.node.Replica
	return containsRequest(&l.Proposals, 0, p) || containsRequest(&r.Decisions, r.Slot, p)
}

// containsRequest reports whether a proposal from slot on makes the same request as p.
func containsRequest(proposals *Slots[Proposal], slot Slot, p Proposal) bool {
	for _, q := range entriesFrom(proposals, slot) {
		sameContent := q.ClientID == p.ClientID && q.Seq == p.Seq && q.Input == p.Input && q.Disk == p.Disk
		if !sameContent {
			continue
		}
		// A command is the same from any node. In a membership change, Caller is the member.
		if p.isCommand() || q.Caller == p.Caller {
			return true
		}
	}
	return false
}

// A Session holds a client's last executed command and its response, so that a retry gets the same
// response without being executed again.
type Session struct {
	ClientID ClientID `json:"client_id"`
	Seq      uint64   `json:"seq"`
	Slot     Slot     `json:"slot"` // the slot that executed the command
	Output   string   `json:"output"`
}

// Sessions holds one Session per client, sorted by ClientID. An extra entry with slot 0 records the
// highest expired ClientID: a client up to that one that has no session may have had one.
type Sessions []Session

// Of returns the session of a client, or an empty one.
func (s Sessions) Of(client ClientID) Session {
	if i, ok := s.search(client); ok {
		return s[i]
	}
	return Session{}
}

// Put replaces the session of a client.
func (s *Sessions) Put(session Session) {
	i, ok := s.search(session.ClientID)
	if !ok {
		*s = slices.Insert(*s, i, Session{})
	}
	(*s)[i] = session
}

// Executed reports whether a command has taken effect, or never will because its session has
// expired.
func (s Sessions) Executed(client ClientID, seq uint64) bool {
	e := s.Of(client)
	return seq <= e.Seq || e.Slot == 0 && s.Forgot(client)
}

// Forgot reports whether the session of a client may have expired.
func (s Sessions) Forgot(client ClientID) bool {
	i, ok := s.search(client)
	if ok {
		return s[i].Slot == 0
	}
	return slices.ContainsFunc(s[i:], func(e Session) bool { return e.Slot == 0 })
}

// Keep expires all but the limit most recently used sessions, once there are more than twice as
// many.
func (s *Sessions) Keep(limit int) {
	if len(*s) <= 2*limit {
		return
	}
	var used []Slot
	for _, e := range *s {
		if e.Slot > 0 {
			used = append(used, e.Slot)
		}
	}
	if len(used) <= 2*limit {
		return
	}

	// The sessions are in the order of their clients, so the last one to expire is the highest.
	slices.Sort(used)
	first, forgotten := used[len(used)-limit], ClientID(0)
	var kept Sessions
	for _, e := range *s {
		if e.Slot >= first {
			kept.Put(e)
		} else {
			forgotten = e.ClientID
		}
	}
	kept.Put(Session{ClientID: forgotten})
	*s = kept
}

func (s Sessions) search(client ClientID) (int, bool) {
	i := sort.Search(len(s), func(i int) bool { return s[i].ClientID >= client })
	return i, i < len(s) && s[i].ClientID == client
}
