package search

import (
	"slices"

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

// ballot adds a ballot as its position among all ballots, and its owner.
func (p *projection) ballot(b paxos.Ballot) {
	i, _ := slices.BinarySearchFunc(p.ballots, b, compareBallots)
	p.Add(uint64(i), uint64(b.Leader))
}

func compareBallots(a, b paxos.Ballot) int {
	switch {
	case a.Less(b):
		return -1
	case b.Less(a):
		return 1
	}
	return 0
}

func (p *projection) slot(s paxos.Slot) { p.Add(uint64(s - p.base)) }

// value adds a proposal as its index, in order of first appearance.
func (p *projection) value(v paxos.Proposal) {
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
			p.acceptor(n.Acceptor)
		}
		if n.Replica != nil {
			p.replica(n.Replica)
		}
		if n.Leader != nil {
			p.leader(n.Leader)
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
	slices.SortFunc(p.ballots, compareBallots)
	p.ballots = slices.Compact(p.ballots)
}

func (p *projection) acceptor(a *paxos.Acceptor) {
	p.ballot(a.BallotNum)
	for slot, vote := range a.Accepted.All() {
		if slot >= p.base {
			p.slot(slot)
			p.ballot(vote.BallotNum)
			p.value(vote.Proposal)
		}
	}
}

func (p *projection) replica(r *paxos.Replica) {
	p.Add(uint64(r.Leader))
	p.slot(r.Slot)
	p.slot(r.NextSlot)
	for slot := range r.Proposals.All() {
		p.slot(slot)
	}
	p.Add(1 << 32) // a separator between lists; no slot has such a number
	for slot := range r.Decisions.All() {
		if slot >= p.base {
			p.slot(slot)
		}
	}
	if r.Reading != 0 { // a read is in flight, and Told has the responses so far
		p.Add(1 << 34)
		for _, t := range r.Told {
			p.Add(uint64(t.From))
			p.slot(t.Slot)
		}
	}
}

func (p *projection) leader(l *paxos.Leader) {
	p.AddFlags(l.Active, l.Scout != nil)
	p.ballot(l.BallotNum)
	for slot, proposal := range l.Proposals.All() {
		p.slot(slot)
		p.value(proposal)
	}
	p.Add(1 << 33)
	for slot := range l.Commanders.All() {
		p.slot(slot)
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
