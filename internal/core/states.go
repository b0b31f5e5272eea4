package core

import (
	"math"
	"slices"

	"multipaxos/impl/paxos"
)

// A state is an element of sort State. State i is the one at slot i. The first Replica to execute a
// slot defines the next state; ReplicaExecute checks its guards on it, and the actual state of
// every Replica and snapshot is compared with it.
type state struct {
	value    int32 // the decision that led here
	voters   int32
	sessions uint64         // a checksum
	expired  paxos.ClientID // the highest client whose session was dropped
}

// A sessionChange says that the session of a Client has a SeqNo from a State on.
type sessionChange struct{ state, seq int32 }

// session returns the SeqNo of a Client in a State.
func (c *Checker) session(state, client int32) int32 {
	if int(client) < len(c.sessionChanges) {
		for _, change := range slices.Backward(c.sessionChanges[client]) {
			if change.state <= state {
				return change.seq
			}
		}
	}
	return 0
}

// appendState defines the state after the last one. voters is the membership of a Replica that has
// executed p, and possibly later slots.
func (c *Checker) appendState(p paxos.Proposal, voters paxos.Voters) {
	slot, next := paxos.Slot(len(c.states)), c.states[len(c.states)-1]
	next.value = c.value(p)
	switch {
	case p == paxos.NoopProposal:
	case p.ClientID == 0:
		next.voters = c.membership(voters, slot+c.alpha)
	case !c.sessions.Executed(p.ClientID, p.Seq):
		c.sessions.Put(paxos.Session{ClientID: p.ClientID, Seq: p.Seq, Slot: slot})
		c.setSession(p.ClientID, p.Seq)
		if len(c.sessions) > c.maxSessions {
			next.expired = c.dropSessions()
		}
		next.sessions = checksum(c.sessions)
	}
	c.states = append(c.states, next)
}

// dropSessions applies the limit on sessions, and returns the highest client that has lost one.
func (c *Checker) dropSessions() (expired paxos.ClientID) {
	before := c.sessions // Keep allocates a new slice if it drops a session
	c.sessions.Keep(c.maxSessions)
	if len(before) != len(c.sessions) || &before[0] != &c.sessions[0] {
		for _, s := range before {
			if c.sessions.Of(s.ClientID).Slot == 0 {
				c.setSession(s.ClientID, 0)
			}
		}
	}
	for _, s := range c.sessions {
		if s.Slot == 0 {
			expired = s.ClientID
		}
	}
	return expired
}

// setSession changes a session in the state that is being defined.
func (c *Checker) setSession(id paxos.ClientID, seq uint64) {
	client := c.clients.number(id)
	for int(client) >= len(c.sessionChanges) {
		c.sessionChanges = append(c.sessionChanges, nil)
	}
	change := sessionChange{int32(len(c.states)), c.seqs.number(seq)}
	c.sessionChanges[client] = append(c.sessionChanges[client], change)
}

// checksum covers the slot of each session, so it changes if a command is applied again.
func checksum(sessions paxos.Sessions) (sum uint64) {
	const prime = 0x9e3779b97f4a7c15
	for _, s := range sessions {
		sum = (((sum^uint64(s.ClientID))*prime^s.Seq)*prime ^ uint64(s.Slot)) * prime
		sum ^= sum >> 32
	}
	return sum
}

// checkState compares the state of a Replica or a snapshot with the state at its slot, and returns
// the number of that slot and state.
func (c *Checker) checkState(slot paxos.Slot, voters paxos.Voters, sessions paxos.Sessions) int32 {
	s := c.slot(slot)
	if int(s) >= len(c.states) {
		c.fail("slot of the state", "one that a Replica has reached", slot)
		return 0
	}
	if !slices.Equal(voters, c.lastVoters) {
		c.lastVoters, c.lastMembership = slices.Clone(voters), c.membership(voters, math.MaxInt32)
	}
	if c.lastMembership != c.states[s].voters {
		c.fail("voters", "those that the log determines", voters)
	}
	if checksum(sessions) != c.states[s].sessions {
		c.fail("sessions", "those that the log determines", "others")
	}
	return s
}
