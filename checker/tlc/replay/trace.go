package replay

import (
	"fmt"

	"multipaxos/checker/tlc"
)

// FromTrace converts an error trace of TLC to a schedule. Replaying it shows whether the code takes
// the same steps, and violates the same property if this package can check it. Every action must be
// one of MultiPaxos.tla.
func FromTrace(specDir string, e tlc.Entry, r tlc.Result) (Header, *Behaviour, error) {
	_, m, err := readModel(specDir, e)
	if err != nil {
		return Header{}, nil, err
	}
	b, err := fromTrace(r.Trace, &m)
	if err != nil {
		return Header{}, nil, err
	}
	for i, s := range b.Steps {
		if !isReplayable(s.Event.Action) {
			return Header{}, nil, fmt.Errorf("step %d: %s is not an action of MultiPaxos.tla", i+1, s.Event.Action)
		}
	}
	b.Name = "model " + e.Name
	h := Header{Model: m}
	if isCheckable(r.Property) {
		h.Property = r.Property
	}
	return h, b, nil
}
