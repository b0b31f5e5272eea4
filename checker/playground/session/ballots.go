package session

import (
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace/ballots"
)

// A Slot has the table of ballots by acceptors for one place of the log. A vote stays in it after
// its node has replaced or lost it, because it may still have chosen a command.
type Slot struct {
	Number   uint64   `json:"number"`
	Majority int      `json:"majority"`
	Rounds   []Round  `json:"rounds"`
	Omitted  int      `json:"omitted"` // the number of earlier ballots that decided nothing
	Decided  []string `json:"decided"` // more than one only with a bug
	Nodes    []Known  `json:"nodes"`
}

// A Round is a row of that table; see [ballots.Round].
type Round struct {
	Ballot    string `json:"ballot"`
	Value     string `json:"value"` // empty before the leader has proposed one
	Cells     []Cell `json:"cells"` // one for each node
	Votes     int    `json:"votes"`
	Chosen    bool   `json:"chosen"`
	Announced bool   `json:"announced"`
}

// A Cell is what one acceptor has done in one ballot.
type Cell struct {
	Promised  bool `json:"promised"`
	Reported  Vote `json:"reported"`
	Voted     bool `json:"voted"`
	Uncounted bool `json:"uncounted"` // it has voted with a disk that has no vote
	Refused   bool `json:"refused"`
}

// A Vote is empty if there is none.
type Vote struct {
	Slot   uint64 `json:"slot"`
	Value  string `json:"value"`
	Ballot string `json:"ballot"`
}

// Known is what a node now holds of a slot.
type Known struct {
	Vote     Vote   `json:"vote"`
	Decision string `json:"decision"` // empty unless it knows and retains the decision
	Executed bool   `json:"executed"`
}

func voteOf(slot paxos.Slot, v paxos.Vote, rivals narrate.Rivals) Vote {
	if v.BallotNum == paxos.NullBallot {
		return Vote{}
	}
	return Vote{uint64(slot), rivals.Label(v.Proposal), v.BallotNum.String()}
}

// slots returns the latest slots that are in use, or the first one if none is. A slot with two
// values is always among them.
func (r *run) slots() (slots []Slot) {
	last := max(r.firstSlot, r.lastSlot)
	first := max(r.firstSlot, last+1-min(last, shownSlots))
	if conflict := r.world.Conflict(); conflict != 0 && conflict < first {
		slots = append(slots, r.slot(conflict))
	}
	for i := range last - first + 1 {
		slots = append(slots, r.slot(first+i))
	}
	return slots
}

func (r *run) slot(slot paxos.Slot) Slot {
	s := Slot{Number: uint64(slot), Majority: r.world.Majority(slot)}
	rounds := r.world.Rounds(slot)
	rivals := append(narrate.Rivals{}, r.world.Decided(slot)...)
	for _, round := range rounds {
		rivals = append(rivals, round.Value)
	}
	for _, p := range r.world.Decided(slot) {
		s.Decided = append(s.Decided, rivals.Label(p))
	}
	for i, round := range rounds {
		if i >= len(rounds)-shownRounds || round.Chosen || round.Announced {
			s.Rounds = append(s.Rounds, r.round(slot, round, rivals))
		}
	}
	s.Omitted = len(rounds) - len(s.Rounds)
	for _, m := range r.world.Members {
		s.Nodes = append(s.Nodes, knownBy(m, slot, rivals))
	}
	return s
}

func (r *run) round(slot paxos.Slot, p ballots.Round, rivals narrate.Rivals) Round {
	round := Round{Ballot: p.Ballot.String(), Votes: p.Counted.Len(), Chosen: p.Chosen, Announced: p.Announced}
	if p.Proposed {
		round.Value = rivals.Label(p.Value)
	}
	for _, m := range r.world.Members {
		a := m.Address
		reported, promised := p.Reports[a]
		round.Cells = append(round.Cells, Cell{Promised: promised, Reported: voteOf(slot, reported, rivals),
			Voted: p.Voted.Has(a), Uncounted: p.Voted.Has(a) && !p.Counted.Has(a), Refused: p.Refused.Has(a)})
	}
	return round
}

func knownBy(m *scenario.Member, slot paxos.Slot, rivals narrate.Rivals) (k Known) {
	vote, _ := m.Disk.Accepted.Get(slot)
	if m.Node != nil && m.Node.Acceptor != nil {
		vote, _ = m.Node.Acceptor.Accepted.Get(slot) // with a bug, it may differ from the disk
	}
	k.Vote = voteOf(slot, vote, rivals)

	if m.Node != nil && m.Node.Replica != nil {
		k.Executed = slot < m.Node.Replica.Slot
		if p, ok := m.Node.Replica.Decisions.Get(slot); ok {
			k.Decision = rivals.Label(p)
		}
	}
	return k
}
