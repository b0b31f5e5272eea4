package explain

import (
	"fmt"
	"slices"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace/ballots"
)

// This file builds the table that a failing run's page shows when a slot was decided twice. The
// table has a row for each ballot and a column for each node, so a reader sees which promise or
// vote let the second value in. page.html draws it.

// A slotTable shows what each acceptor did in each ballot of a slot.
type slotTable struct {
	Number   paxos.Slot
	Majority int
	Nodes    []paxos.Address
	Rounds   []round
	Omitted  int // the number of ballots that decided nothing, and have no row
}

// A round is the row of one ballot.
type round struct {
	ballots.Round
	Value string // a label for the value that was proposed
	Cells []cell // one for each node
}

// A cell says what one node did in one ballot.
type cell struct {
	Promised, Voted, Refused bool
	Reported                 string // the vote that came with the promise, if any
	Uncounted                bool   // it has voted, but its disk is not among the slot's voters
}

// maxRounds is the number of ballots for which there is room beside the drawing.
const maxRounds = 4

// tableOf returns the table of the slot that was first decided twice, or nil.
func tableOf(run *ballots.Run, nodes []paxos.Address) *slotTable {
	if run.Conflict == nil {
		return nil
	}
	slot := run.Conflict.Slot
	t := &slotTable{Number: slot, Majority: run.Majority(slot), Nodes: nodes}
	rounds := run.Rounds(slot)
	// The rivals are the values that compete for the slot. Each gets a label that tells them apart.
	rivals := narrate.Rivals(slices.Clone(run.Decided(slot)))
	for _, r := range rounds {
		rivals = append(rivals, r.Value)
	}
	for _, r := range rounds {
		if len(rounds)-t.Omitted > maxRounds && !r.Chosen && !r.Announced {
			t.Omitted++
			continue
		}
		row := round{Round: r, Value: rivals.Label(r.Value)}
		for _, a := range nodes {
			c := cell{Voted: r.Voted.Has(a), Refused: r.Refused.Has(a), Uncounted: r.Voted.Has(a) && !r.Counted.Has(a)}
			vote, hasPromised := r.Reports[a]
			c.Promised = hasPromised
			if vote.BallotNum != paxos.NullBallot {
				c.Reported = fmt.Sprintf("%s from %v", rivals.Value(vote.Proposal), vote.BallotNum)
			}
			row.Cells = append(row.Cells, c)
		}
		t.Rounds = append(t.Rounds, row)
	}
	return t
}
