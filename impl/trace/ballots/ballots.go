// Package ballots records every promise and vote of a run, even those that their nodes have since
// replaced or lost. A value is chosen once a majority has voted for it in one ballot, whether or
// not any node knows that, so only such a record can tell. The package counts the votes itself,
// because the protocol's own test of a quorum may have a bug.
//
// A [Record] checks that a slot decides only one value, and that no disk votes in a ballot below
// one that it has promised. [Words] checks that no promise or vote is forgotten. Promises and votes
// belong to disks, because a node that loses its disk returns with a new one.
//
// Scenarios, the playground and the reports of simulated runs all use it, so they agree on the step
// in which a slot is decided twice.
package ballots

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/impl/internal/seats"
	"multipaxos/impl/paxos"
)

// A Round is what one ballot has done in one slot. A faulty leader that proposes two values in its
// ballot has a Round for each.
type Round struct {
	Ballot   paxos.Ballot
	Proposed bool // Proposed is set once the leader has asked for votes for Value.
	Value    paxos.Proposal

	// Reports has the nodes that promised the ballot, each with the vote that it reported, if any.
	Reports map[paxos.Address]paxos.Vote

	Voted   paxos.Addresses // Voted are the nodes that have voted for Value in this ballot.
	Counted paxos.Addresses // Counted are the nodes in Voted whose disks may vote in the slot.
	Refused paxos.Addresses // Refused have responded to the Accept with Preempted.
	Chosen  bool            // Chosen is set once Counted is a majority, whether or not any node knows.

	Announced bool // Announced is set once the leader has sent the Decision.
}

// A promise is a node's first Promise for a ballot. It covers the slots from first on.
type promise struct {
	first paxos.Slot
	votes paxos.Slots[paxos.Vote]
}

// A Record holds the promises and votes of a run. The zero value is ready for use.
type Record struct {
	// Voters says which disks may vote in which slots, as the node that has executed most knows it.
	// The caller keeps them current.
	Voters paxos.Voters

	promised map[paxos.Ballot]map[paxos.Address]promise // the promises that each ballot has got
	highest  map[paxos.DiskID]paxos.Ballot              // the highest ballot that each disk has ever promised
	rounds   map[paxos.Slot][]*Round
	decided  map[paxos.Slot][]paxos.Proposal // see Decided

	breaches     []Breach     // the rules that the current step has broken
	newlyDecided []paxos.Slot // the slots that the current step has decided
}

// A Step is what a node has done, and its roles afterwards.
type Step struct {
	Node     paxos.Address
	Disk     paxos.DiskID
	Acceptor *paxos.Acceptor
	Leader   *paxos.Leader
	IsStart  bool          // the node has started from its disk
	Received paxos.Message // nil unless a message caused the step
	Sent     []paxos.Envelope
}

// The rules that this package checks.
const (
	Agreement         = "Agreement"
	PromisesNeverFall = "PromisesNeverFall"
	VotesSurvive      = "VotesSurvive"
)

// A Breach is a step's violation of a rule.
type Breach struct {
	Rule, Text  string
	Slot        paxos.Slot
	IsAnnounced bool // a Decision breaks the rule, and not a vote
}

// Decided returns the values that a majority has chosen for a slot in some ballot, or that a
// Decision has announced. More than one violate Agreement.
func (c *Record) Decided(slot paxos.Slot) []paxos.Proposal { return c.decided[slot] }

// Majority returns the number of votes that choose a value for a slot.
func (c *Record) Majority(slot paxos.Slot) int { return seats.Members(c.Voters, slot).Len()/2 + 1 }

// Rounds returns the ballots that have a promise or a proposal for a slot, in ascending order.
func (c *Record) Rounds(slot paxos.Slot) (rounds []Round) {
	for _, r := range c.rounds[slot] {
		rounds = append(rounds, *r)
	}
	for ballot := range c.promised {
		if !slices.ContainsFunc(c.rounds[slot], func(r *Round) bool { return r.Ballot == ballot }) {
			rounds = append(rounds, Round{Ballot: ballot})
		}
	}

	for i := range rounds {
		rounds[i].Reports = map[paxos.Address]paxos.Vote{}
		for node, p := range c.promised[rounds[i].Ballot] {
			if p.first <= slot {
				rounds[i].Reports[node], _ = p.votes.Get(slot)
			}
		}
	}
	slices.SortStableFunc(rounds, func(a, b Round) int {
		return cmp.Or(cmp.Compare(a.Ballot.N, b.Ballot.N), cmp.Compare(a.Ballot.Leader, b.Ballot.Leader))
	})
	return slices.DeleteFunc(rounds, func(r Round) bool { return !r.Proposed && len(r.Reports) == 0 })
}

// roundOf returns the Round in which m asks for votes.
func (c *Record) roundOf(m paxos.Accept) *Round {
	for _, r := range c.rounds[m.Slot] {
		if r.Ballot == m.BallotNum && r.Value == m.Proposal {
			return r
		}
	}
	r := &Round{Ballot: m.BallotNum, Proposed: true, Value: m.Proposal}
	c.rounds[m.Slot] = append(c.rounds[m.Slot], r)
	return r
}

// Add notes the promises, proposals and votes of a step, and returns the rules that it breaks.
func (c *Record) Add(s Step) []Breach {
	if c.rounds == nil {
		c.promised, c.highest = map[paxos.Ballot]map[paxos.Address]promise{}, map[paxos.DiskID]paxos.Ballot{}
		c.rounds, c.decided = map[paxos.Slot][]*Round{}, map[paxos.Slot][]paxos.Proposal{}
	}
	c.breaches, c.newlyDecided = nil, nil

	accept, isAccept := s.Received.(paxos.Accept)
	if isAccept {
		c.recordVote(s, accept)
	}
	if a := s.Acceptor; a != nil {
		c.raisePromise(s, a.BallotNum)
	}

	for _, e := range s.Sent {
		switch message := e.Message.(type) {
		case paxos.Promise:
			prepare, _ := s.Received.(paxos.Prepare)
			c.recordPromise(s, prepare.Slot, message)
		case paxos.Accept:
			c.roundOf(message)
		case paxos.Preempted:
			if isAccept {
				r := c.roundOf(accept)
				r.Refused = r.Refused.With(s.Node)
			}
		case paxos.Decision:
			if _, gotAccepted := s.Received.(paxos.Accepted); gotAccepted && s.Leader != nil {
				won := paxos.Accept{Slot: message.Slot, BallotNum: s.Leader.BallotNum, Proposal: message.Proposal}
				c.roundOf(won).Announced = true
			}
			c.decide(message.Slot, message.Proposal, true) // announced
		}
	}
	return c.breaches
}

func (c *Record) raisePromise(s Step, b paxos.Ballot) {
	if c.highest[s.Disk].Less(b) {
		c.highest[s.Disk] = b
	}
}

func (c *Record) recordPromise(s Step, first paxos.Slot, p paxos.Promise) {
	c.raisePromise(s, p.BallotNum)
	if c.promised[p.BallotNum] == nil {
		c.promised[p.BallotNum] = map[paxos.Address]promise{}
	}
	if _, repeats := c.promised[p.BallotNum][s.Node]; !repeats {
		c.promised[p.BallotNum][s.Node] = promise{first, p.AcceptedProposals.Clone()}
	}
}

// recordVote counts the vote that an Accept asks for, if the node now holds it. The node's response
// does not matter.
func (c *Record) recordVote(s Step, accept paxos.Accept) {
	if s.Acceptor == nil {
		return
	}
	vote, _ := s.Acceptor.Accepted.Get(accept.Slot)
	if vote != (paxos.Vote{BallotNum: accept.BallotNum, Proposal: accept.Proposal}) {
		return
	}

	r := c.roundOf(accept)
	isNew := !r.Voted.Has(s.Node)
	r.Voted = r.Voted.With(s.Node)
	if seats.Holds(c.Voters, s.Node, s.Disk, accept.Slot) {
		r.Counted = r.Counted.With(s.Node)
	}
	if !r.Chosen && r.Counted.Len() >= c.Majority(accept.Slot) {
		r.Chosen = true
		c.decide(accept.Slot, accept.Proposal, false) // chosen, but not announced
	}
	if promised := c.highest[s.Disk]; isNew && accept.BallotNum.Less(promised) {
		text := fmt.Sprintf("%v breaks its promise: it promised %v, and votes in %v", s.Node, promised, accept.BallotNum)
		c.breaches = append(c.breaches, Breach{Rule: PromisesNeverFall, Text: text, Slot: accept.Slot})
	}
}

// decide notes that p is chosen or announced. That breaks Agreement unless p is the slot's first
// such value.
func (c *Record) decide(slot paxos.Slot, p paxos.Proposal, isAnnounced bool) {
	if !slices.Contains(c.decided[slot], p) {
		c.decided[slot] = append(c.decided[slot], p)
		c.newlyDecided = append(c.newlyDecided, slot)
	}
	if first := c.decided[slot][0]; first != p {
		text := fmt.Sprintf("slot %d is decided twice: %v, then %v", slot, first, p)
		c.breaches = append(c.breaches, Breach{Rule: Agreement, Text: text, Slot: slot, IsAnnounced: isAnnounced})
	}
}
