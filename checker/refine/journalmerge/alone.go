package journalmerge

import (
	"fmt"
	"io"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// Alone checks the journal of one node, without the journals of the other nodes. It passes each
// recorded input to the protocol's code again, and compares the effects with the recorded checksum.
// It returns the number of steps that it has replayed.
//
// A step that differs is a *Violation. Any other error means that the file cannot be read, or needs
// another release of the protocol or another state machine.
func Alone(path string, o Options) (steps int, err error) {
	h, _, err := readStart(path)
	if err != nil {
		return 0, err
	}
	m, err := newMerger(&journals{header: h}, io.Discard, o)
	if err != nil {
		return 0, err
	}
	r, err := journal.Open(path)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	n, out := replayer{config: &m.config, self: h.Node}, paxos.Out{}
	for {
		record, more, err := readRecord(r)
		if !more {
			return steps, err
		}
		if record.Synced || record.Ended != "" {
			continue
		}
		if _, err := n.step(&record, &out); err != nil {
			if h.Roles != journal.RolesVersion {
				return steps, rolesChanged(path)
			}
			if err := n.checkWrappers(&record); err != nil {
				return steps, fmt.Errorf("%s: %w", path, err)
			}
			return steps, &Violation{h.Node, describeEvent(&event{Record: record}), err}
		}
		steps++
	}
}
