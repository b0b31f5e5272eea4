package journalmerge

import (
	"fmt"
	"io"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// Alone checks the journal of one node (the recording of its inputs), without the journals of the
// other nodes. It passes each recorded input to the protocol's code again, and compares the effects
// with the recorded checksum. It returns the number of steps that it has replayed.
//
// A step that differs is a *Violation. Any other error means that the file cannot be read, or needs
// another release of the protocol or another state machine.
func Alone(path string, o Options) (steps int, err error) {
	h, _, err := readStart(path)
	if err != nil {
		return 0, err
	}
	// Nothing is merged. The merger only derives the protocol's configuration from the header.
	m, err := newMerger(&journals{header: h}, io.Discard, o)
	if err != nil {
		return 0, err
	}
	reader, err := journal.Open(path)
	if err != nil {
		return 0, err
	}
	defer reader.Close()
	replay, out := replayer{config: &m.config, self: h.Node}, paxos.Out{}
	for {
		record, more, err := readRecord(reader)
		if !more {
			return steps, err
		}
		// These records are no steps: they mark an fsync, or the early end of the recording.
		if record.Synced || record.Ended != "" {
			continue
		}
		if _, err := replay.step(&record, &out); err != nil {
			// Two harmless causes come first: another release of the protocol, and a wrapper of the
			// state machine (such as fence.Wrap) that the checker lacks.
			if h.Roles != journal.RolesVersion {
				return steps, rolesChanged(path)
			}
			if err := replay.checkWrappers(&record); err != nil {
				return steps, fmt.Errorf("%s: %w", path, err)
			}
			return steps, &Violation{h.Node, describeEvent(&event{Record: record}), err}
		}
		steps++
	}
}
