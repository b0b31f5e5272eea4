package tracepage

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// If a run decides two values for one slot, its trace page points to both decisions. This file
// finds them. The window is the part of the trace that the page shows.

// A decision is the event in which a slot gets a value.
type decision struct {
	Slot  paxos.Slot `json:"slot"`
	Event uint64     `json:"event"`
}

// conflictingDecisions returns the decisions of the slot that is first decided twice, up to the end
// of the window. The page's scripts see only the decisions that a leader announces, and a run may
// end before the second of those.
func (w *window) conflictingDecisions(path string) ([]decision, error) {
	r, err := trace.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	var run ballots.Run // counts the votes; Follow returns the slots that an event decides
	decisions := map[paxos.Slot][]decision{}
	for seq := 1; seq < w.to; seq++ { // w.to is the first event after the window
		e, err := r.Next()
		if err != nil {
			break // The page reports malformed lines.
		}
		for _, slot := range run.Follow(&e) {
			decisions[slot] = append(decisions[slot], decision{slot, e.Seq})
		}
	}
	if run.Conflict == nil {
		return nil, nil
	}
	return decisions[run.Conflict.Slot], nil
}
