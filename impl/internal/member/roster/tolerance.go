package roster

import (
	"fmt"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// An Uncounted is a member on which the cluster cannot rely.
type Uncounted struct {
	Node   paxos.NodeID
	Reason string
}

// Tolerance returns how many more members may fail before the cluster stops, and why some do not
// count. For example, five members of which one is down tolerate one more failure. It compares the
// voters in the log with what each node says of itself in its greetings. During a membership
// change, the result is the lowest of the current and the future memberships.
func (r *Roster) Tolerance(voters paxos.Voters, slot paxos.Slot) (failures int, uncounted []Uncounted) {
	failures = int(paxos.MaxAddress)
	var counted paxos.Addresses
	for _, a := range voters.MembersFrom(slot).List() {
		if reason := r.whyUncounted(a, voters, slot); reason != "" {
			uncounted = append(uncounted, Uncounted{a, reason})
		} else {
			counted = counted.With(a)
		}
	}

	for _, v := range voters {
		members := voters.Members(max(slot, v.From))
		majority := members.Len()/2 + 1
		failures = min(failures, (members&counted).Len()-majority)
	}
	return failures, uncounted
}

// IsUnheard reports whether this node has no working link to a peer.
func (r *Roster) IsUnheard(a paxos.NodeID) bool { return !r.heard.Has(a) || r.IsDisconnected(a) }

// IsDown reports whether neither this node nor the leader has a working link to a member. A member
// that the leader hears can vote, whatever its link to this node does. leader is 0 if there
// is none.
func (r *Roster) IsDown(a, leader paxos.NodeID) bool {
	leaderHears := !r.IsUnheard(leader) && r.peers[leader].Hears.Has(a)
	return r.IsUnheard(a) && !leaderHears
}

// Unheard returns the reason that a node gives for a member to which it has no working link.
// Package tolerance recognizes the text, also in the statuses of other releases.
func Unheard(by paxos.NodeID) string {
	return fmt.Sprintf("%v does not hear from it: start it on its latest data directory, replace it, or remove it", by)
}

// CatchingUp begins the reason that a node gives for a member that lags. A remedy follows it.
const CatchingUp = "it is catching up"

// whyUncounted returns "" for a member that counts.
func (r *Roster) whyUncounted(a paxos.NodeID, voters paxos.Voters, slot paxos.Slot) string {
	g := &r.peers[a].Greeting
	if a == r.env.Self {
		g = &r.own
	} else if r.IsUnheard(a) {
		return Unheard(r.env.Self)
	}

	// A restarted node is behind until it hears a peer. The remedy for that is to start the peer.
	isIsolated := r.heard == 0 && voters.MembersFrom(slot).Len() > 1

	switch {
	case voters.Stage(a, g.Disk, slot) == paxos.StageSuperseded:
		return "its vote was given to a later data directory: start it on that one, or on an empty one"
	case !voters.Votes(a, g.Disk, slot):
		return "its data directory has no vote yet: wait, and keep the other members running; " +
			"if its lag keeps growing, reduce the load"
	case g.Has(peermsg.Quarantined):
		return "it is quarantined: keep a copy of its data directory, then restart it with the others' binary, " +
			"or remove it"
	case g.Has(peermsg.Behind) && !isIsolated:
		return CatchingUp + ": wait, but if its lag keeps growing, reduce the load or give it a faster machine"
	}
	return ""
}
