package journalmerge

import (
	"fmt"
	"io"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// Alone replays one journal without regard to the other nodes, and returns the number of its steps.
// An error other than a *Violation means that the file cannot be read, or needs other roles or
// another state machine.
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
