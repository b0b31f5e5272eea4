package member

import (
	"errors"

	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// This file gives the rest of the core what it needs of a Store. Package apply commits the store,
// and package store has its directories.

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

// viewCheckpoint calls done with a view of the node's checkpoint, as soon as the store is in that
// state. It does so in the event loop and outside any step, unless the member stops first. done
// must release the view.
func (m *core) viewCheckpoint(done func(slot paxos.Slot, view *apply.View)) {
	m.checkpoints.Await(func() { done(m.node.Replica.Slot, m.applier.CommittedView()) })
}

// closeState closes the state machine. No job or background task may be running.
func (m *core) closeState() error {
	return errors.Join(m.applier.Close(), m.dir.Stores().Close())
}
