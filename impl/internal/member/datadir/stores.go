package datadir

import (
	"fmt"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// With Options.Store, the state is in a store: the application's database, in a numbered directory.
// The log's checkpoint then holds that number instead of a snapshot. A peer's snapshot is restored
// into a new store. This file opens the current store, and removes the replaced ones.

// openStores opens the store to which the log refers, or a new one.
func (s *Dir) openStores() error {
	d := s.wal.Durable()
	if s.stores != nil {
		return s.stores.Open(&d)
	}
	if _, hasStore := store.Referred(d.State.Machine); hasStore {
		return fmt.Errorf("%v: the state is in a store, but Options.Store is not set: "+
			"set it, or move the data directory aside and join with an empty one", s.files)
	}
	return nil
}

// Stores returns the directory's stores, or nil without Options.Store.
func (s *Dir) Stores() *store.Set { return s.stores }

// WriteCheckpoint makes a checkpoint durable before the node starts.
func (s *Dir) WriteCheckpoint(c paxos.Checkpointed) error {
	s.wal.Append([]paxos.Write{c})
	if err := s.wal.Sync(); err != nil {
		return fmt.Errorf("%w: %w", base.ErrDisk, err)
	}
	s.HandleSynced()
	return nil
}

// noteSyncedStore is called after each fsync. A store that is new to the log was restored from a
// snapshot, whose file is obsolete now.
func (s *Dir) noteSyncedStore() {
	if number, _ := store.Referred(s.wal.Durable().State.Machine); number != s.syncedStore {
		s.syncedStore, s.hasObsoleteFiles = number, true
	}
}

// RemoveObsolete removes the stores that a snapshot has replaced, and the file of that snapshot.
// Each is as large as the state, and an idle node may never write the checkpoint that would
// otherwise remove the file.
func (s *Dir) RemoveObsolete(background base.TaskRunner) {
	if s.stores == nil {
		return
	}
	if remove := s.stores.TakeObsolete(s.syncedStore); remove != nil {
		s.removeIn(background, remove)
	}
	if s.hasObsoleteFiles {
		s.hasObsoleteFiles = false
		s.removeIn(background, s.wal.RemoveObsolete)
	}
}

func (s *Dir) removeIn(background base.TaskRunner, remove func() error) {
	background(func() (finish func()) {
		err := remove()
		return func() {
			if err != nil {
				s.log.Warn("cannot remove obsolete files: the next start tries again", "reason", err)
			}
		}
	})
}
