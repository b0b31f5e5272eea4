package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file has the texts of roles, responses and chosen values.
//
// A scenario prints these texts, and its expectations are matched against them. So "expect N1
// Leader active=true" holds if the text of N1's Leader has both words. A text consists of a name
// and of fields of the form key=value.

// roleName returns the type of a role, with its slot or request if it has one.
func roleName(r paxos.Role) string {
	name := strings.TrimPrefix(fmt.Sprintf("%T", r), "*paxos.")
	switch r := r.(type) {
	case *paxos.Commander:
		return fmt.Sprintf("%s slot=%d", name, r.Slot)
	case *paxos.Requester:
		return fmt.Sprintf("%s c%d#%d", name, r.ClientID, r.Seq)
	}
	return name
}

// rolesWithState returns an empty role of each type of which Describe shows more than the name.
func rolesWithState() []paxos.Role {
	return []paxos.Role{new(paxos.Acceptor), new(paxos.Replica), new(paxos.Leader), new(paxos.Scout),
		new(paxos.Commander), new(paxos.Requester), new(paxos.Seed), new(paxos.Bootstrap)}
}

// Describe returns a role's state in one line.
func Describe(r paxos.Role) string {
	name := roleName(r)
	switch r := r.(type) {
	case *paxos.Acceptor:
		return fmt.Sprintf("%s promised=%v first=%d accepted=%v", name, r.BallotNum, r.First, r.Accepted)
	case *paxos.Replica:
		text := fmt.Sprintf("%s slot=%d next=%d first=%d leader=%v machine=%q voters=%v proposals=%v decisions=%v",
			name, r.Slot, r.NextSlot, r.First, r.Leader, r.Machine.Snapshot(), r.Voters, r.Proposals, r.Decisions)
		if r.Reading != 0 {
			text += fmt.Sprintf(" reading=%d told=%v", r.Reading, r.Told)
		}
		return text
	case *paxos.Leader:
		var commanded []paxos.Slot
		for slot := range r.Commanders.All() {
			commanded = append(commanded, slot)
		}
		return fmt.Sprintf("%s active=%t bal=%v scouts=%t commanded=%v proposals=%v",
			name, r.Active, r.BallotNum, r.Scout != nil, commanded, r.Proposals)
	case *paxos.Scout:
		return fmt.Sprintf("%s bal=%v promised=%v accepted=%v", name, r.BallotNum, r.Promised, r.AcceptedProposals)
	case *paxos.Commander:
		return fmt.Sprintf("%s bal=%v accepted=%v %v", name, r.BallotNum, r.Accepted, r.Proposal)
	case *paxos.Seed:
		return fmt.Sprintf("%s disks=%d", name, len(r.Disks))
	case *paxos.Bootstrap:
		return fmt.Sprintf("%s peer=%v decisions=%v", name, r.Peer, r.Decisions)
	}
	return name
}

// fieldStart matches the start of a field in the result of Describe.
var fieldStart = regexp.MustCompile(` [a-z]+=`)

// selectFields returns those fields of a role's description whose keys occur in words.
func selectFields(description string, words []string) (selected string) {
	starts := append(fieldStart.FindAllStringIndex(description, -1), []int{len(description)})
	for i, at := range starts[:len(starts)-1] {
		key := description[at[0]+1 : at[1]]
		if slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, key) }) {
			selected += description[at[0]:starts[i+1][0]]
		}
	}
	return selected
}

// describeResponse returns a response as the output shows it. A read has no client.
func describeResponse(a paxos.Answer) string {
	if a.ClientID == 0 {
		return fmt.Sprintf("read %d slot=%d %q", a.Seq, a.Slot, a.Output)
	}
	return fmt.Sprintf("c%d#%d slot=%d %q", a.ClientID, a.Seq, a.Slot, a.Output)
}

func describeChosen(slot paxos.Slot, ballot paxos.Ballot, value paxos.Proposal) string {
	return fmt.Sprintf("slot=%d bal=%v %v", slot, ballot, value)
}
