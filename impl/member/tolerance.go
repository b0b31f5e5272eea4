package member

import (
	"fmt"

	"multipaxos/impl/paxos"
)

// Tolerance says how many more failures the cluster tolerates, as one node sees it. A member counts
// if it is running and connected, uses the data directory that has its vote, has caught up, and is
// not quarantined. A member that hangs counts for up to 16 leader timeouts.
type Tolerance struct {
	// Failures is the number of members that count, minus a majority. During a membership change it
	// is the lower of the values before and after. It is negative if too few members count.
	Failures int `json:"failures"`
	// Uncounted lists the current and future members that do not count.
	Uncounted []UncountedMember `json:"uncounted,omitempty"`
}

// UncountedMember is a member on which the cluster cannot rely.
type UncountedMember struct {
	Node paxos.Address `json:"node"`
	// Reason states the problem and its remedy.
	Reason string `json:"reason"`
}

// tolerance compares the voters in the log with what the running nodes say of themselves.
func (r *roster) tolerance(voters paxos.Voters, slot paxos.Slot) *Tolerance {
	t := &Tolerance{Failures: int(paxos.MaxAddress)}
	var counted paxos.Addresses
	for _, a := range voters.MembersFrom(slot).List() {
		if reason := r.whyUncounted(a, voters, slot); reason != "" {
			t.Uncounted = append(t.Uncounted, UncountedMember{a, reason})
		} else {
			counted = counted.With(a)
		}
	}

	for _, v := range voters {
		members := voters.Members(max(slot, v.From))
		majority := members.Len()/2 + 1
		t.Failures = min(t.Failures, (members&counted).Len()-majority)
	}
	return t
}

// whyUncounted returns "" for a member that counts.
func (r *roster) whyUncounted(a paxos.Address, voters paxos.Voters, slot paxos.Slot) string {
	g := &r.peers[a].greeting
	if a == r.self {
		g = &r.own
	} else if !r.heard.Has(a) || r.isDisconnected(a) {
		return fmt.Sprintf("%v does not hear from it: start it on its latest data directory, replace it, or remove it",
			r.self)
	}

	switch {
	case voters.Stage(a, g.disk, slot) == paxos.StageSuperseded:
		return "its vote was given to a later data directory: start it on that one, or on an empty one"
	case !voters.Votes(a, g.disk, slot):
		return "its data directory has no vote yet: wait, and keep the other members running"
	case g.has(greetsQuarantined):
		return "it is quarantined: restart it with the others' binary, or remove it"
	case g.has(greetsBehind):
		return "it is catching up: wait"
	}
	return ""
}
