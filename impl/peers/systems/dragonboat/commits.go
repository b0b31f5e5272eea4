package main

import "github.com/lni/dragonboat/v4/statemachine"

// committing syncs a state machine after a number of commands. Dragonboat itself does so only for a
// snapshot, and more frequent snapshots would cost it more than the commits.
type committing struct {
	statemachine.IOnDiskStateMachine
	interval, pending int
}

func (m *committing) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	entries, err := m.IOnDiskStateMachine.Update(entries)
	m.pending += len(entries)
	if err == nil && 0 < m.interval && m.interval <= m.pending {
		err = m.Sync()
	}
	return entries, err
}

func (m *committing) Sync() error {
	m.pending = 0
	return m.IOnDiskStateMachine.Sync()
}
