package main

import (
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/lni/dragonboat/v4/statemachine"

	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/systems/internal/lsm"
)

// withWAL makes Sync rely on Pebble's write-ahead log, instead of flushing the memtable.
var withWAL = os.Getenv("PEERS_PEBBLE_WAL") != ""

// onPebble is the state machine for overwrites in Pebble. Each update is one batch with its index,
// so a crash leaves a prefix of the log. Nothing is synced but in Sync.
type onPebble struct {
	dir string
	db  *pebble.DB
}

func (m *onPebble) Open(<-chan struct{}) (applied uint64, err error) {
	m.db, err = lsm.Open(m.dir, withWAL)
	return 0, err // Each trial starts with an empty directory.
}

func (m *onPebble) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	b := m.db.NewBatch()
	defer b.Close()
	for _, e := range entries {
		if err := lsm.Put(b, e.Cmd); err != nil {
			return nil, err
		}
	}
	if err := b.Set(lsm.MarkKey, binary.AppendUvarint(nil, entries[len(entries)-1].Index), nil); err != nil {
		return nil, err
	}
	return entries, b.Commit(pebble.NoSync)
}

func (m *onPebble) Lookup(any) (any, error) { return nil, errors.ErrUnsupported }
func (m *onPebble) Close() error            { return m.db.Close() }

func (m *onPebble) Sync() error {
	cluster.Commits.Add(1)
	if withWAL {
		return m.db.LogData(nil, pebble.Sync)
	}
	return m.db.Flush()
}

// PrepareSnapshot is called only if a follower needs the state.
func (m *onPebble) PrepareSnapshot() (any, error) { return lsm.View{Snapshot: m.db.NewSnapshot()}, nil }

func (m *onPebble) SaveSnapshot(prepared any, w io.Writer, _ <-chan struct{}) error {
	view := prepared.(lsm.View)
	defer view.Close()
	return view.WriteSnapshot(w)
}

func (m *onPebble) RecoverFromSnapshot(r io.Reader, _ <-chan struct{}) error {
	b := m.db.NewBatch()
	defer b.Close()
	if err := lsm.Restore(b, r); err != nil {
		return err
	}
	return b.Commit(pebble.NoSync)
}
