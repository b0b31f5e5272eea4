package main

import (
	"bytes"
	"errors"
	"io"
	"strconv"

	"github.com/lni/dragonboat/v4/statemachine"

	"multipaxos/impl/peers/systems/internal/table"
)

// onDisk is the state machine for overwrites. It commits only in Sync.
type onDisk struct {
	dir     string
	table   *table.Table
	applied uint64 // the index of the last entry
}

func (m *onDisk) Open(<-chan struct{}) (applied uint64, err error) {
	m.table, err = table.Open(m.dir)
	return 0, err // Each trial starts with an empty directory.
}

func (m *onDisk) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	for _, e := range entries {
		if err := m.table.Put(bytes.Clone(e.Cmd)); err != nil {
			return nil, err
		}
		m.applied = e.Index
	}
	return entries, nil
}

func (m *onDisk) Lookup(any) (any, error) { return nil, errors.ErrUnsupported }
func (m *onDisk) Sync() error             { return m.table.Commit(strconv.FormatUint(m.applied, 10)) }
func (m *onDisk) Close() error            { return m.table.Close() }

// PrepareSnapshot is called only if a follower needs the state.
func (m *onDisk) PrepareSnapshot() (any, error) {
	if err := m.Sync(); err != nil {
		return nil, err
	}
	return m.table.Snapshot()
}

func (m *onDisk) SaveSnapshot(prepared any, w io.Writer, _ <-chan struct{}) error {
	snapshot := prepared.(table.Snapshot)
	defer snapshot.Close()
	return snapshot.WriteSnapshot(w)
}

func (m *onDisk) RecoverFromSnapshot(r io.Reader, _ <-chan struct{}) error {
	return m.table.RestoreFrom(r)
}
