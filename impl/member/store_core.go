package member

import (
	"errors"

	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// With Options.Store, the state is in the application's database, and a checkpoint names a commit
// of that database instead of a snapshot file. This file opens and closes the databases, and gives
// the sender of snapshots a view, which is a read-only state of one commit.

// newStores returns the stores in the data directory, or nil without Options.Store.
func (o *Options) newStores() *store.Set {
	if o.Store == nil {
		return nil
	}
	dirs := o.storeDirs
	if dirs == nil {
		dirs = storedirs.In(o.Dir)
	}
	open := o.Store
	return store.NewSet(dirs, func(dir string) (store.Store, error) { return open(dir) })
}

// viewCheckpoint calls done with a view of the node's checkpoint, as soon as nothing has been
// applied since the last checkpoint. It does so in the event loop and outside any step of the node,
// unless the member stops first. done must release the view.
func (m *core) viewCheckpoint(done func(slot paxos.Slot, view *apply.View)) {
	m.checkpoints.Await(func() { done(m.node.Replica.Slot, m.applier.CommittedView()) })
}

// closeState closes the state machine. No job or background task may be running.
func (m *core) closeState() error {
	return errors.Join(m.applier.Close(), m.dir.Stores().Close())
}
