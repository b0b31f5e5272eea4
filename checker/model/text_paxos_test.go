package model

import (
	"fmt"
	"slices"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

// A weaker Paxos.tla would still be refined, so this file has a copy of it.
func TestTextOfPaxosEqualsCopy(t *testing.T) {
	testenv.NeedTLC(t)
	requireEqualText(t, paxosCopy())
}

type paxosProposal struct{ Ballot, Slot, Value int }

type paxosState struct {
	Promised perNode[int]
	Proposed set[paxosProposal]
	Votes    perNode[set[paxosProposal]]
}

var paxosQuorums = set[set[int]]{{1, 2}, {1, 3}, {2, 3}}

func paxosCopy() moduleCopy[paxosState] {
	first := paxosState{Promised: make([]int, 3), Votes: make([]set[paxosProposal], 3)}
	r := newRand()
	var all []sample[paxosState]
	for range 80 {
		s := first
		for step := range 21 {
			// Ballots rise slowly, or the low ones would get no votes.
			s = pick(r, s.next(1+step/7))
			all = append(all, sample[paxosState]{state: s, features: s.features()})
		}
	}
	samples := covering(r, all)
	for i := range 4 * len(samples) { // A small change seldom gives a quorum of votes to a second value.
		s, p := samples[i/4].state, paxosProposal{1 + r.IntN(3), 4 + r.IntN(2), 6 + r.IntN(2)}
		s.Proposed = union(s.Proposed, p)
		for _, a := range pick(r, paxosQuorums) {
			s.Votes = s.Votes.put(a, union(s.Votes[a-1], p))
		}
		samples[i/4].jumps = append(samples[i/4].jumps, s)
	}
	return moduleCopy[paxosState]{module: "Paxos", vars: "vars",
		constants: "Acceptors = {1, 2, 3} Ballots = {1, 2, 3} Slots = {4, 5} Values = {6, 7} Quorums = " +
			tla(paxosQuorums),
		initial:    map[string][]paxosState{"Init": {first}},
		samples:    samples,
		actions:    []string{"Next"},
		steps:      func(s paxosState) map[string][]paxosState { return map[string][]paxosState{"Next": s.next(3)} },
		invariants: []string{"Agreement"},
		judge: func(_, s paxosState) (violated, _ []string) {
			if somePair(s.decided(), func(p, q paxosProposal) bool { return p.Slot == q.Slot && p.Value != q.Value }) {
				violated = []string{"Agreement"}
			}
			return violated, nil
		},
		quota: func(string) int { return 5 },
	}
}

// somePair reports whether f holds for the items at two different positions.
func somePair[T any](list []T, f func(a, b T) bool) bool {
	for i, a := range list {
		for j, b := range list {
			if i != j && f(a, b) {
				return true
			}
		}
	}
	return false
}

// next returns the successors of s that use no ballot above maxBallot.
func (s paxosState) next(maxBallot int) (next []paxosState) {
	for i, promised := range s.Promised {
		for b := promised + 1; b <= maxBallot; b++ {
			next = append(next, paxosState{s.Promised.put(i+1, b), s.Proposed, s.Votes})
		}
		for _, p := range without(s.Proposed, s.Votes[i]) {
			if p.Ballot >= promised {
				next = append(next,
					paxosState{s.Promised.put(i+1, p.Ballot), s.Proposed, s.Votes.put(i+1, union(s.Votes[i], p))})
			}
		}
	}
	conflict := func(p, q paxosProposal) bool { return p.Ballot == q.Ballot && p.Slot == q.Slot }
	for b := 1; b <= maxBallot; b++ {
		fresh := without(set[paxosProposal]{{b, 4, 6}, {b, 4, 7}, {b, 5, 6}, {b, 5, 7}}, s.Proposed)
		for _, more := range slices.DeleteFunc(fresh, s.isUnsafe).subsets() {
			if proposed := union(s.Proposed, more...); !somePair(proposed, conflict) {
				next = append(next, paxosState{s.Promised, proposed, s.Votes})
			}
		}
	}
	return next
}

func (s paxosState) isUnsafe(p paxosProposal) bool {
	return !slices.ContainsFunc(paxosQuorums, func(quorum set[int]) bool {
		highest := paxosProposal{Value: p.Value}
		for _, a := range quorum {
			if s.Promised[a-1] < p.Ballot {
				return false
			}
			for _, v := range s.Votes[a-1] {
				if v.Slot == p.Slot && highest.Ballot < v.Ballot && v.Ballot < p.Ballot {
					highest = v
				}
			}
		}
		return highest.Value == p.Value
	})
}

func (s paxosState) votesFor(p paxosProposal) (count int) {
	for _, votes := range s.Votes {
		if slices.Contains(votes, p) {
			count++
		}
	}
	return count
}

func (s paxosState) decided() []paxosProposal {
	return slices.DeleteFunc(slices.Clone(s.Proposed), func(p paxosProposal) bool { return s.votesFor(p) < 2 })
}

func (s paxosState) features() []string {
	features := []string{fmt.Sprint(slices.Sorted(slices.Values(s.Promised)))}
	for _, p := range s.Proposed {
		for _, q := range s.Proposed {
			if p.Slot == q.Slot && p.Ballot <= q.Ballot {
				last := paxosProposal{3, q.Slot, q.Value}
				features = append(features, fmt.Sprint(p.Ballot, q.Ballot, p.Value == q.Value, s.votesFor(p),
					s.votesFor(q), s.isUnsafe(last), slices.Contains(s.Proposed, last)))
			}
		}
	}
	return features
}
