package plan

import (
	"cmp"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file measures how close a run has come to deciding a slot twice. After each episode of the
// run, such as an election, it reduces what the nodes hold for their next slots to a few booleans.
// Packages search and line continue the runs that reach a new or a dangerous combination.
//
// Nothing here fails a run. The voters of a slot depend on the membership, on which nodes may
// disagree, so each state is computed from the view of one node, the observer.

// An End is the state of a run after an episode.
type End struct {
	Event uint64      // the last event of the trace
	Acts  int         // the number of acts so far
	Slots []SlotState // the different states of the slots that the nodes execute next

	// Unpromised says that a node leads although a majority could still vote in a lower ballot.
	Unpromised bool
}

// EndOf returns the state of a run that another Scheduler steers. Its Acts are 0.
func EndOf(v sim.View) End { return inspector{v, v.Decision}.end() }

// An inspector reads the state of a run, and changes nothing.
type inspector struct {
	sim.View
	decision func(paxos.Slot) (paxos.Proposal, bool) // returns the first value that was decided in a slot
}

func (in inspector) end() End {
	return End{Event: in.Events(), Slots: in.slotStates(), Unpromised: in.leadsUnpromised()}
}

// A SlotState summarizes what the nodes hold for a slot that one of them has yet to execute. It
// names no node, ballot or value, so the same hazard has the same state in every run.
type SlotState struct {
	// If one of these three holds, harm may be only an episode or two away. They are not
	// invariants: the correct protocol shows twoQuorums, very rarely, while nodes disagree on the
	// members.
	exposed     bool // the slot was executed, and yet a quorum would not report its value
	overridable bool // it was executed, and yet a leader could get another value decided
	twoQuorums  bool // two leaders could each get a value of their own decided

	executed    bool // some node has executed it, or an adversary has seen its Decision
	trimmed     bool // some Acceptor has discarded it
	chosen      bool // a quorum has voted in one ballot
	voted       bool // there is a vote
	twoBallots  bool // there are votes in different ballots
	twoValues   bool // there are votes for different values
	overtaken   bool // the highest vote is not for the value that was executed
	proposing   bool // a Commander works on it
	contested   bool // a Commander proposes another value than some vote has
	twoLeaders  bool // two nodes are active
	scouting    bool // a node runs phase 1
	newDisk     bool // a node has another disk than the observer knows
	otherVoters bool // the nodes disagree on the members
}

// Unsafe reports whether the slot seems at risk of being decided twice.
func (s SlotState) Unsafe() bool { return s.exposed || s.overridable || s.twoQuorums }

// Disputed reports whether there are votes for different values.
func (s SlotState) Disputed() bool { return s.twoValues }

// slotStates returns the states of each node's next two slots, as far as it knows their voters. A
// node knows the voters of its next Alpha slots.
func (in inspector) slotStates() (states []SlotState) {
	for _, a := range in.Members() {
		n := in.Node(a)
		if n == nil || n.Leader == nil {
			continue
		}
		end := n.Replica.Slot + min(2, cmp.Or(n.Config.Alpha, paxos.DefaultWindow))
		for slot := n.Replica.Slot; slot < end; slot++ {
			if s := in.slotState(n, slot); !slices.Contains(states, s) {
				states = append(states, s)
			}
		}
	}
	return states
}

// leadsUnpromised reports whether a node leads although a quorum has not promised its ballot. It
// looks at the first and the last slot that the leader may use.
func (in inspector) leadsUnpromised() bool {
	return slices.ContainsFunc(in.Members(), func(leader paxos.Address) bool {
		n := in.Node(leader)
		if n == nil || n.Leader == nil || !n.Leader.Active {
			return false
		}

		var below paxos.Addresses // the nodes that have not promised the leader's ballot
		for _, a := range in.Members() {
			other := in.Node(a)
			isKnown := other != nil && other.Disk == n.Replica.Voters.DiskOf(a)
			if isKnown && (other.Acceptor == nil || other.Acceptor.BallotNum.Less(n.Leader.BallotNum)) {
				below = below.With(a)
			}
		}
		last := n.Replica.Slot + cmp.Or(n.Config.Alpha, paxos.DefaultWindow) - 1
		return n.Replica.Voters.IsQuorum(below, n.Replica.Slot) || n.Replica.Voters.IsQuorum(below, last)
	})
}

// A voter is a node whose vote would count in the slot, and that has not executed it.
type voter struct {
	address  paxos.Address
	promised paxos.Ballot
	vote     paxos.Vote // zero if it has none
}

// slotState returns the state of a slot, with the voters that the observer knows.
func (in inspector) slotState(observer *paxos.Node, slot paxos.Slot) (s SlotState) {
	var (
		membership = observer.Replica.Voters
		voters     []voter
		proposals  []paxos.Proposal
		highest    paxos.Vote
		leaders    []*paxos.Node
	)
	for _, a := range in.Members() {
		n := in.Node(a)
		if n == nil {
			continue
		}
		disk := membership.DiskOf(a)
		if disk != 0 && disk != n.Disk {
			s.newDisk = true
		}
		if n.Leader == nil {
			continue
		}
		s.trimmed = s.trimmed || slot < n.Acceptor.First
		s.scouting = s.scouting || n.Leader.Scout != nil
		s.otherVoters = s.otherVoters || n.Replica.Voters.MembersFrom(n.Replica.Slot) != membership.Members(slot)
		if n.Leader.Active {
			leaders = append(leaders, n)
		}
		if c, ok := n.Leader.Commanders.Get(slot); ok {
			proposals = append(proposals, c.Proposal)
		}
		vote, _ := n.Acceptor.Accepted.Get(slot)
		if highest.BallotNum.Less(vote.BallotNum) {
			highest = vote
		}
		if disk == n.Disk && slot >= n.Replica.Slot {
			voters = append(voters, voter{a, n.Acceptor.BallotNum, vote})
		}
	}
	isQuorum := func(counts func(voter) bool) bool {
		var set paxos.Addresses
		for _, v := range voters {
			if counts(v) {
				set = set.With(v.address)
			}
		}
		return membership.IsQuorum(set, slot)
	}

	decided, executed := in.decision(slot)
	s.executed = executed
	s.voted = highest.BallotNum != paxos.NullBallot
	s.proposing = len(proposals) > 0
	s.twoLeaders = len(leaders) > 1
	s.overtaken = executed && s.voted && highest.Proposal != decided
	s.exposed = executed && isQuorum(func(v voter) bool { return v.vote.BallotNum == paxos.NullBallot })
	for _, v := range voters {
		ballot, value := v.vote.BallotNum, v.vote.Proposal
		if ballot == paxos.NullBallot {
			continue
		}
		s.twoBallots = s.twoBallots || ballot != highest.BallotNum
		s.twoValues = s.twoValues || value != highest.Proposal
		s.contested = s.contested || slices.ContainsFunc(proposals, func(q paxos.Proposal) bool { return q != value })
		s.chosen = s.chosen || isQuorum(func(w voter) bool { return w.vote.BallotNum == ballot })
		if executed && value != decided {
			// This vote wins in any quorum whose other votes are lower, or are not for the
			// decision.
			s.exposed = s.exposed || isQuorum(func(w voter) bool {
				return w.vote.BallotNum.Less(ballot) || w.vote.Proposal != decided
			})
		}
	}

	// The last two hazards need an observer that leads, and for which a quorum would still vote.
	l := observer.Leader
	if !l.Active || observer.Replica.Decided(slot) {
		return s
	}
	if isQuorum(func(v voter) bool { return !l.BallotNum.Less(v.promised) }) {
		proposal, ok := l.Proposals.Get(slot)
		s.overridable = executed && (!ok || proposal != decided)
		s.twoQuorums = slices.ContainsFunc(leaders, func(n *paxos.Node) bool {
			return n != observer && !n.Leader.BallotNum.Less(l.BallotNum) && n.Replica.Slot <= slot
		})
	}
	return s
}
