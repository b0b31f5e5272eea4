package twoversions

import (
	"errors"
	"math"
	"slices"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
)

// check re-executes all decisions, and verifies that a majority accepted each.
func (ev *evidence) check(r *Result) error {
	r.First = math.MaxUint64
	for slot := range ev.states {
		r.First = min(r.First, slot)
	}
	if len(ev.states) == 0 {
		return errors.New("no journal belongs to a node that joined a cluster")
	}
	voters, end, err := ev.execute(r.First)
	if err != nil {
		return err
	}
	for slot := r.First; slot < end; slot++ {
		if err := ev.checkChosen(slot, voters); err != nil {
			return err
		}
	}
	r.Slots = end - r.First
	return nil
}

// checkChosen verifies that a majority accepted the slot's decision in some ballot, and that no
// ballot from then on proposes anything else.
func (ev *evidence) checkChosen(slot paxos.Slot, voters paxos.Voters) error {
	decided, members, found := ev.decided[slot], voters.Members(slot), false
	majority := func(votes []paxos.Voter) bool {
		var by paxos.Addresses
		for _, v := range votes {
			if voters.Votes(v.Address, v.Disk, slot) {
				by = by.With(v.Address)
			}
		}
		return 2*by.Len() > members.Len()
	}
	for i, b := range ev.ballots[slot] {
		found = found || majority(slices.Concat(b.accepted, b.unsure)) && (b.proposal == nil ||
			b.proposal.Proposal == decided.Proposal)
		if !majority(b.accepted) {
			continue
		}
		for _, later := range ev.ballots[slot][i:] {
			if p := later.proposal; p != nil && p.Proposal != decided.Proposal {
				return violated("slot %d: %s was decided and a majority accepted in ballot %v, "+
					"but ballot %v proposes %s (%s)",
					slot, abbreviate(decided.Proposal), b.Ballot, later.Ballot, abbreviate(p.Proposal), p.where)
			}
		}
	}
	if !found && ev.ended == "" {
		return violated("slot %d: no majority of %v accepted the decision %s in one ballot (%s)", slot,
			members, abbreviate(decided.Proposal), decided.where)
	}
	return nil
}

// observer is the ID of a node that only learns decisions. No test cluster is large enough to use
// it.
const observer = paxos.MaxAddress

// execute feeds all decisions from slot first on to an observer, and compares its state with each
// recorded one. It returns the voters of each slot, and the first slot without a known decision.
func (ev *evidence) execute(first paxos.Slot) (voters paxos.Voters, end paxos.Slot, err error) {
	machine, err := refine.MachineOf(ev.header.Machine)
	if err != nil {
		return nil, 0, err
	}
	c := paxos.Config{ID: ev.header.Config, Members: ev.header.Members, Alpha: ev.header.Alpha, Window: 1,
		NewMachine: machine}
	began := ev.states[first][0]
	out := paxos.Out{}
	n := paxos.NewNode(&c, observer, paxos.Durable{Disk: 1, Slot: first, First: first, State: began.State}, false, &out)
	for slot := first; ; slot++ {
		for _, s := range ev.states[slot] {
			if s.Machine != n.Replica.Machine.Snapshot() {
				return nil, 0, violated(
					"the state below slot %d differs from the result of executing the decisions (%s)",
					slot, s.where)
			}
		}
		d, ok := ev.decided[slot]
		if !ok {
			return n.Replica.Voters, slot, nil
		}
		out.Reset()
		e := paxos.Envelope{Config: c.ID, From: c.Members[0], To: observer, Message: paxos.Decision{Slot: slot,
			Proposal: d.Proposal}}
		if err := n.Receive(e, &out); err != nil {
			return nil, 0, err
		}
	}
}
