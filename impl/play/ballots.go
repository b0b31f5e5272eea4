package play

import (
	"cmp"
	"slices"

	"multipaxos/impl/paxos"
)

// This file records every promise and vote of a run, also those that their nodes have since
// replaced or lost. It defines when a value is chosen, and the rules Agreement and PromisesKept. It
// counts for itself, because the protocol's own test of a quorum may have a bug.

// A Round is what one ballot has done in one slot. A faulty leader that proposes two values in its
// ballot has a Round for each.
type Round struct {
	Ballot   paxos.Ballot
	Proposed bool // Proposed is set once the leader has asked for votes for Value.
	Value    paxos.Proposal

	// Reports has the nodes that promised the ballot, each with the vote that it reported, if any.
	Reports map[paxos.Address]paxos.Vote

	Voted   paxos.Addresses
	Counted paxos.Addresses // Counted are those of Voted whose disks have a vote in the slot.
	Refused paxos.Addresses // Refused have responded to the Accept with Preempted.
	Chosen  bool            // Chosen is set once Counted is a majority, whether or not any node knows.

	Announced bool // Announced is set once the leader has sent the Decision.
}

// A promise is a node's first Promise for a ballot. It covers the slots from first on.
type promise struct {
	first paxos.Slot
	votes paxos.Slots[paxos.Vote]
}

type ballotRecord struct {
	voters   paxos.Voters // as the node that has executed most knows them
	promised map[paxos.Ballot]map[paxos.Address]promise
	highest  map[paxos.DiskID]paxos.Ballot // the highest ballot that each disk has ever promised
	rounds   map[paxos.Slot][]*Round
	decided  map[paxos.Slot][]paxos.Proposal
}

func newBallotRecord() ballotRecord {
	return ballotRecord{
		promised: map[paxos.Ballot]map[paxos.Address]promise{}, highest: map[paxos.DiskID]paxos.Ballot{},
		rounds: map[paxos.Slot][]*Round{}, decided: map[paxos.Slot][]paxos.Proposal{},
	}
}

// Decided returns the values that a majority has chosen for a slot in some ballot, or that a
// Decision has announced. More than one violate Agreement.
func (w *World) Decided(slot paxos.Slot) []paxos.Proposal { return w.decided[slot] }

// Majority returns the number of votes that choose a value for a slot.
func (w *World) Majority(slot paxos.Slot) int { return w.voters.Members(slot).Len()/2 + 1 }

// Rounds returns the ballots that have a promise or a proposal for a slot, in ascending order.
func (w *World) Rounds(slot paxos.Slot) (rounds []Round) {
	for _, r := range w.rounds[slot] {
		rounds = append(rounds, *r)
	}
	for ballot := range w.promised {
		if !slices.ContainsFunc(w.rounds[slot], func(r *Round) bool { return r.Ballot == ballot }) {
			rounds = append(rounds, Round{Ballot: ballot})
		}
	}

	for i := range rounds {
		rounds[i].Reports = map[paxos.Address]paxos.Vote{}
		for node, p := range w.promised[rounds[i].Ballot] {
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
func (w *World) roundOf(m paxos.Accept) *Round {
	for _, r := range w.rounds[m.Slot] {
		if r.Ballot == m.BallotNum && r.Value == m.Proposal {
			return r
		}
	}
	r := &Round{Ballot: m.BallotNum, Proposed: true, Value: m.Proposal}
	w.rounds[m.Slot] = append(w.rounds[m.Slot], r)
	return r
}

// recordBallots notes the promises, proposals and votes of a step. received is nil unless a message
// caused the step. The error says that the step announces a second value for a slot.
func (w *World) recordBallots(m *Member, received paxos.Message, sent []paxos.Envelope) (err error) {
	accept, isAccept := received.(paxos.Accept)
	if isAccept {
		w.recordVote(m, accept)
	}
	if a := m.Node.Acceptor; a != nil {
		w.raisePromise(m, a.BallotNum)
	}

	for _, e := range sent {
		switch message := e.Message.(type) {
		case paxos.Promise:
			prepare, _ := received.(paxos.Prepare)
			w.recordPromise(m, prepare.Slot, message)
		case paxos.Accept:
			w.roundOf(message)
		case paxos.Preempted:
			if isAccept {
				r := w.roundOf(accept)
				r.Refused = r.Refused.With(m.Address)
			}
		case paxos.Decision:
			if _, hasCounted := received.(paxos.Accepted); hasCounted && m.Node.Leader != nil {
				won := paxos.Accept{Slot: message.Slot, BallotNum: m.Node.Leader.BallotNum, Proposal: message.Proposal}
				w.roundOf(won).Announced = true
			}
			err = cmp.Or(err, w.decide(message.Slot, message.Proposal))
		}
	}
	return err
}

func (w *World) raisePromise(m *Member, b paxos.Ballot) {
	if w.highest[m.Disk.Disk].Less(b) {
		w.highest[m.Disk.Disk] = b
	}
}

func (w *World) recordPromise(m *Member, first paxos.Slot, p paxos.Promise) {
	w.raisePromise(m, p.BallotNum)
	if w.promised[p.BallotNum] == nil {
		w.promised[p.BallotNum] = map[paxos.Address]promise{}
	}
	if _, repeats := w.promised[p.BallotNum][m.Address]; !repeats {
		w.promised[p.BallotNum][m.Address] = promise{first, p.AcceptedProposals.Clone()}
	}
}

// recordVote counts the vote that an Accept asks for, if m now holds it. What m responds does not
// matter.
func (w *World) recordVote(m *Member, accept paxos.Accept) {
	if m.Node.Acceptor == nil {
		return
	}
	vote, _ := m.Node.Acceptor.Accepted.Get(accept.Slot)
	if vote != (paxos.Vote{BallotNum: accept.BallotNum, Proposal: accept.Proposal}) {
		return
	}

	r := w.roundOf(accept)
	isNew := !r.Voted.Has(m.Address)
	r.Voted = r.Voted.With(m.Address)
	if w.voters.Votes(m.Address, m.Disk.Disk, accept.Slot) {
		r.Counted = r.Counted.With(m.Address)
	}
	if !r.Chosen && r.Counted.Len() >= w.Majority(accept.Slot) {
		r.Chosen = true
		w.noteUnsafe(w.decide(accept.Slot, accept.Proposal))
	}
	if promised := w.highest[m.Disk.Disk]; isNew && accept.BallotNum.Less(promised) {
		w.noteUnsafe(w.violatef("PromisesKept", "%v breaks its promise: it promised %v, and votes in %v",
			m.Address, promised, accept.BallotNum))
	}
}

// decide notes that p is chosen or announced. It fails unless p is the slot's first such value.
func (w *World) decide(slot paxos.Slot, p paxos.Proposal) error {
	if !slices.Contains(w.decided[slot], p) {
		w.decided[slot] = append(w.decided[slot], p)
	}
	if first := w.decided[slot][0]; first != p {
		return w.violatef("Agreement", "slot %d is decided twice: %v, then %v", slot, first, p)
	}
	return nil
}
