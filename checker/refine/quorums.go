package refine

// This file tells the invariants of argument.go whether the responses that they have counted are
// enough. A Validator asks the specification. But edited code may have quorums of any size, and its
// own idea of a quorum may be the mistake. So an ArgumentChecker asks neither.
//
// Paxos needs only that quorums intersect. The checker therefore notes each set on which a node
// leads, decides or reads, and compares it with the earlier ones of the run. A set that decides
// must share a node with each set that confirms a read, and with each set that elects a higher
// ballot (Howard, Distributed consensus revised, 2019).
//
// It compares all sets of the same members, even those of different slots. That assumes that a
// quorum does not depend on the slot's number, and shows a mistake long before two disjoint sets
// happen to meet in one slot.

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// mayLead reports whether the promises let the node lead and propose in ballot b. No promise at all
// may be enough, if no lower ballot can decide anything.
func (s *step) mayLead(b model.Ballot, promised tally) bool {
	if s.noted == nil {
		return model.IsPhase1Quorum(promised.nodes, promised.members)
	}
	promised.ballot = b
	s.noted.addInquiry(usedSet{promised, leading, s.after.Self, s.rule})
	return true
}

// mayDecide reports whether the votes of one of the ballots decide their slot.
func (s *step) mayDecide(ballots []tally) bool {
	t := deciding(ballots)
	if s.noted == nil {
		return model.IsPhase2Quorum(t.nodes, t.members)
	}
	if t.nodes != 0 {
		s.noted.addDecision(ballots, s.after.Self, s.rule)
	}
	return t.nodes != 0
}

// mayRead reports whether the responses confirm a read.
func (s *step) mayRead(unused tally) bool {
	if s.noted == nil {
		return model.IsReadQuorum(unused.nodes, unused.members)
	}
	if unused.nodes != 0 {
		s.noted.addInquiry(usedSet{unused, reading, s.after.Self, s.rule})
	}
	return unused.nodes != 0
}

// firstUnknownMembers returns the first slot whose members the node cannot know. The specification
// delays each change by Alpha slots. Edited code may have another delay, so for it only a change
// counts that some node has executed, and this one has not. ArgumentChecker.noteVoters covers the
// changes that are executed later.
func (s *step) firstUnknownMembers() int {
	first, known := math.MaxInt, s.after.Replica.Voters
	switch {
	case s.noted != nil:
		first = firstNewTurn(s.past.voters, known)
	case !s.config.HasFixedVoters():
		first = s.after.Replica.Slot + cmp.Or(s.config.Alpha, model.Alpha)
	}
	return first
}

// firstNewTurn returns the first slot in which a membership change takes effect that voters has and
// known lacks, or math.MaxInt. The first disk of an initial member is no change of the members.
func firstNewTurn(voters, known model.Voters) int {
	first := math.MaxInt
	for member, disks := range voters.All() {
		for _, v := range disks {
			if v.From != 0 && !slices.Contains(model.DisksOf(known, member), v) {
				first = min(first, v.From)
			}
		}
	}
	return first
}

// A purpose is what a node does on the word of a set.
type purpose uint8

const (
	leading purpose = iota
	choosing
	reading
)

// A usedSet is a set of members that a node has taken for a quorum.
type usedSet struct {
	tally
	purpose purpose
	node    model.Address
	rule    string // the invariant that has counted it
}

func (u usedSet) String() string {
	node, nodes, ballot := paxos.Address(u.node), paxos.Addresses(u.nodes), projection.BallotOf(u.ballot)
	var text string
	switch u.purpose {
	case leading:
		text = fmt.Sprintf("%v leads slot %d in ballot %v on the promises of %v", node, u.slot, ballot, nodes)
	case choosing:
		text = fmt.Sprintf("%v decides slot %d on the votes of %v in ballot %v", node, u.slot, nodes, ballot)
	case reading:
		text = fmt.Sprintf("%v reads at slot %d on the responses of %v", node, u.slot, nodes)
	}
	if u.rejected != 0 {
		text += fmt.Sprintf(" (those of %v do not count)", paxos.Addresses(u.rejected))
	}
	return text
}

// misses reports whether an inquiry can overlook a decision: it must see it, and the two sets are
// disjoint.
func (u *usedSet) misses(decision *usedSet) bool {
	mustSee := u.purpose == reading || model.Less(decision.ballot, u.ballot)
	return mustSee && u.members == decision.members && u.nodes&decision.nodes == 0
}

// isWithin reports whether u is a subset of the other set, among the same members.
func (u *usedSet) isWithin(other *tally) bool {
	return u.members == other.members && u.nodes&^other.nodes == 0
}

// notedQuorums holds the sets that the nodes of a run have taken for quorums. It keeps a set only
// if that can conflict where the earlier ones cannot.
type notedQuorums struct {
	dropped []string // the sets of these rules are no quorums, so they are not noted

	inquiries []usedSet   // the sets that have elected a leader or confirmed a read
	decisions [][]usedSet // for each decision, the votes of each ballot that may have justified it
	conflicts []Breach    // those that the current step has revealed
}

func (q *notedQuorums) addInquiry(u usedSet) {
	isCovered := slices.ContainsFunc(q.inquiries, func(old usedSet) bool {
		return old.purpose == u.purpose && old.isWithin(&u.tally) && !model.Less(old.ballot, u.ballot)
	})
	if isCovered || slices.Contains(q.dropped, u.rule) {
		return
	}
	q.inquiries = append(q.inquiries, u)
	for _, ballots := range q.decisions {
		for i := range ballots {
			if u.misses(&ballots[i]) && q.missesAll(ballots) {
				q.report(&u, &ballots[i])
				return
			}
		}
	}
}

func (q *notedQuorums) addDecision(ballots []tally, node model.Address, rule string) {
	isCovered := slices.ContainsFunc(q.decisions, func(old []usedSet) bool {
		return len(old) == 1 && slices.ContainsFunc(ballots, func(t tally) bool {
			return old[0].isWithin(&t) && !model.Less(t.ballot, old[0].ballot)
		})
	})
	if isCovered || slices.Contains(q.dropped, rule) {
		return
	}
	var sets []usedSet
	for _, t := range ballots {
		if t.nodes != 0 {
			sets = append(sets, usedSet{t, choosing, node, rule})
		}
	}
	q.decisions = append(q.decisions, sets)
	if q.missesAll(sets) {
		q.report(q.missing(&sets[0]), &sets[0])
	}
}

// missing returns an inquiry that can overlook the votes, or nil.
func (q *notedQuorums) missing(votes *usedSet) *usedSet {
	for i := range q.inquiries {
		if q.inquiries[i].misses(votes) {
			return &q.inquiries[i]
		}
	}
	return nil
}

// missesAll reports whether none of the ballots justifies a decision.
func (q *notedQuorums) missesAll(ballots []usedSet) bool {
	return !slices.ContainsFunc(ballots, func(votes usedSet) bool { return q.missing(&votes) == nil })
}

// report notes that two sets are disjoint. Either may be too small. If one node has asked no other,
// or has had responses that would close the gap but do not count, the rule that has counted them is
// the more telling one, and the one that a design would give up.
func (q *notedQuorums) report(inquiry, decision *usedSet) {
	blame := func(u, other *usedSet) int {
		switch {
		case u.nodes|u.rejected == model.Nodes(0).With(u.node), u.nodes == 0:
			return 2
		case u.rejected&other.nodes != 0:
			return 1
		}
		return 0
	}
	first, second := decision, inquiry
	if blame(inquiry, decision) > blame(decision, inquiry) {
		first, second = inquiry, decision
	}
	rule := "QuorumsIntersect"
	if blame(first, second) > 0 {
		rule = first.rule
	}
	q.conflicts = append(q.conflicts, Breach{rule, fmt.Sprintf("%v, and %v; these sets of the members %v are disjoint",
		first, second, paxos.Addresses(first.members))})
}
