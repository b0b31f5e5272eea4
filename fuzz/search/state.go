package search

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file computes the abstract state of a cluster. The method "guided" uses it as its coverage:
// a run is worth mutating if it has reached an abstract state that no run has reached before.
//
// Real states never repeat, because slots and ballots keep growing. So a state is projected to the
// parts that determine what can happen next: the order of ballots, the distance of slots from the
// lowest slot that a node has not executed, and the equality of proposals. States that differ only
// in the length of the run then count as one.

// A projection hashes the abstract state of a cluster.
type projection struct {
	runs.Digest                  // the hash so far; Add and AddFlags extend it
	ballots     []paxos.Ballot   // all ballots of the state, sorted
	values      []paxos.Proposal // the proposals so far, in the order of their first appearance
	base        paxos.Slot       // the lowest slot that some node has not executed
}

// These numbers separate the lists of a state. No slot has such a number.
const beforeDecisions, beforeCommanders, beforeTold = 1 << 32, 1 << 33, 1 << 34

// addBallot adds a ballot as its position among all ballots, and its owner.
func (p *projection) addBallot(b paxos.Ballot) {
	i, _ := slices.BinarySearchFunc(p.ballots, b, steer.CompareBallots)
	p.Add(uint64(i), uint64(b.Leader))
}

func (p *projection) addSlot(s paxos.Slot) { p.Add(uint64(s - p.base)) }

// addValue adds a proposal as its index, in order of first appearance.
func (p *projection) addValue(v paxos.Proposal) {
	i := slices.Index(p.values, v)
	if i < 0 {
		i = len(p.values)
		p.values = append(p.values, v)
	}
	p.Add(uint64(i))
	p.AddFlags(v == paxos.NoopProposal)
}

// project returns the hash of the abstract state. It reuses the projection's buffers.
func (p *projection) project(v sim.View) uint64 {
	*p = projection{ballots: p.ballots[:0], values: p.values[:0]}
	p.collectBallots(v)
	for _, a := range v.Members() {
		n := v.Node(a)
		p.AddFlags(n != nil, v.Disk(a).Slot != 0) // whether the node runs, and whether it has a checkpoint
		if n == nil {
			continue
		}
		if n.Acceptor != nil {
			p.addAcceptor(n.Acceptor)
		}
		if n.Replica != nil {
			p.addReplica(n.Replica)
		}
		if n.Leader != nil {
			p.addLeader(n.Leader)
		}
	}
	return uint64(p.Digest)
}

// collectBallots collects the ballots, and the lowest slot that is not executed everywhere.
func (p *projection) collectBallots(v sim.View) {
	p.base = 0
	for _, a := range v.Members() {
		n := v.Node(a)
		if n == nil {
			continue
		}
		if n.Acceptor != nil {
			p.ballots = append(p.ballots, n.Acceptor.BallotNum)
			for _, vote := range n.Acceptor.Accepted.All() {
				p.ballots = append(p.ballots, vote.BallotNum)
			}
		}
		if n.Leader != nil {
			p.ballots = append(p.ballots, n.Leader.BallotNum)
		}
		if n.Replica != nil && (p.base == 0 || n.Replica.Slot < p.base) {
			p.base = n.Replica.Slot
		}
	}
	slices.SortFunc(p.ballots, steer.CompareBallots)
	p.ballots = slices.Compact(p.ballots)
}

func (p *projection) addAcceptor(a *paxos.Acceptor) {
	p.addBallot(a.BallotNum)
	for slot, vote := range a.Accepted.All() {
		if slot >= p.base {
			p.addSlot(slot)
			p.addBallot(vote.BallotNum)
			p.addValue(vote.Proposal)
		}
	}
}

func (p *projection) addReplica(r *paxos.Replica) {
	p.Add(uint64(r.Leader))
	p.addSlot(r.Slot)
	p.addSlot(r.NextSlot)
	for slot := range r.Proposals.All() {
		p.addSlot(slot)
	}
	p.Add(beforeDecisions)
	for slot := range r.Decisions.All() {
		if slot >= p.base {
			p.addSlot(slot)
		}
	}
	if r.Reading != 0 { // a read is in flight, and Told has the responses so far
		p.Add(beforeTold)
		for _, t := range r.Told {
			p.Add(uint64(t.From))
			p.addSlot(t.Slot)
		}
	}
}

func (p *projection) addLeader(l *paxos.Leader) {
	p.AddFlags(l.Active, l.Scout != nil)
	p.addBallot(l.BallotNum)
	for slot, proposal := range l.Proposals.All() {
		p.addSlot(slot)
		p.addValue(proposal)
	}
	p.Add(beforeCommanders)
	for slot := range l.Commanders.All() {
		p.addSlot(slot)
	}
}

// stateSet is the set of visited abstract states. It has a fixed size, and evicts on a collision.
type stateSet struct {
	table []uint64
	count int
}

const statesBits = 22 // 32 MB

func newStateSet() *stateSet { return &stateSet{table: make([]uint64, 1<<statesBits)} }

// add reports whether the state is new.
func (s *stateSet) add(hash uint64) bool {
	place := &s.table[hash>>(64-statesBits)]
	if *place == hash {
		return false
	}
	*place = hash
	s.count++
	return true
}
