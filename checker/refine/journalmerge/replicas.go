package journalmerge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file compares the final states of the members, after their journals have been replayed.
// Members may have reached different slots, but those at the same slot must have the same state.

// Replica is the state to which a replay of its journals leads a node.
type Replica struct {
	Node  paxos.Address
	Slot  paxos.Slot // the first slot that it had not executed
	State paxos.State
}

// Replicas are the members that were running at the end.
type Replicas []Replica

// onlyMembers drops the nodes that are not members, since they receive no decisions. The most
// advanced node knows the membership.
func (all Replicas) onlyMembers() Replicas {
	if len(all) == 0 {
		return nil
	}
	last := slices.MaxFunc(all, func(a, b Replica) int { return cmp.Compare(a.Slot, b.Slot) })
	members := last.State.Voters.Members(last.Slot)
	return slices.DeleteFunc(slices.Clone(all), func(r Replica) bool { return !members.Has(r.Node) })
}

// Check returns an error if two nodes have different states after the same slots.
func (all Replicas) Check() error {
	first := map[paxos.Slot]*Replica{}
	for i := range all {
		r := &all[i]
		if f := first[r.Slot]; f == nil {
			first[r.Slot] = r
		} else if !sameState(&f.State, &r.State) {
			return fmt.Errorf("%v and %v have different states after executing the slots below %d",
				f.Node, r.Node, r.Slot)
		}
	}
	return nil
}

// Level reports whether all replicas are level with each other: they have executed the same slots.
func (all Replicas) Level() bool {
	return !slices.ContainsFunc(all, func(r Replica) bool { return r.Slot != all[0].Slot })
}

func (all Replicas) String() string {
	if len(all) > 0 && all.Level() {
		return fmt.Sprintf("%d have the same state after slot %d", len(all), all[0].Slot-1)
	}
	var each []string
	for i := range all {
		each = append(each, fmt.Sprintf("%v has executed up to slot %d", all[i].Node, all[i].Slot-1))
	}
	return strings.Join(each, ", ")
}
