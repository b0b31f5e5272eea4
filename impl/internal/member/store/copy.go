package store

import (
	"errors"
	"io"

	"multipaxos/impl/paxos"
)

// A store is the application's database, in a numbered directory. After the loss of a cluster,
// member.SalvageStores rebuilds the state offline: it opens the latest intact store, applies the
// commands that follow in the logs, and writes a snapshot. Even opening a database changes its
// files, so the salvage works on temporary copies, which this file opens.

// A Source makes copies of the stores in one data directory.
type Source interface {
	// List returns the numbers of all stores, in any order.
	List() ([]uint64, error)
	// Copy copies a store, or makes an empty directory if number is 0.
	Copy(number uint64) (open func() (Store, error), remove func() error, err error)
}

// A Copy is a temporary copy of a store. Nothing reads the marks (see Mark) of its own commits, so
// those all name slot 1 and an empty state.
type Copy struct {
	*Machine
	remove func() error
}

// OpenCopy opens a copy of a store, or an empty store if number is 0. name is for error messages.
// OpenCopy fails only if no copy could be made. Otherwise the copy's Err reports whether it can be
// used, its Recovered returns the original's last mark, and the caller must close it.
func OpenCopy(source Source, number uint64, name string) (*Copy, error) {
	open, remove, err := source.Copy(number)
	if err != nil {
		return nil, err
	}
	c := &Copy{&Machine{number: number, path: name}, remove}
	c.open(open)
	if number == 0 {
		return c, nil
	}

	c.call("Mark", func() error {
		text, err := c.store.Mark()
		if err != nil {
			return err
		}
		mark, err := DecodeMark(text)
		c.recovered = &mark
		return err
	})
	// Read the whole state, so that damage shows while the salvage can still use another store.
	c.call("WriteSnapshot", func() error { return c.writeCommitted(io.Discard) })
	return c, nil
}

// CommitIfDue commits where a member would: before the first command, and when the transaction is
// full.
func (c *Copy) CommitIfDue() error {
	if c.slot == 0 || c.cost >= initialBudget {
		c.Commit(1, paxos.State{})
	}
	return c.err
}

// WriteSnapshot writes the current state.
func (c *Copy) WriteSnapshot(w io.Writer) error {
	c.Commit(1, paxos.State{})
	return protect(func() error { return c.writeCommitted(w) })
}

func (c *Copy) writeCommitted(w io.Writer) (err error) {
	view, err := c.View()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, view.Close()) }()
	return view.WriteSnapshot(w)
}

// Close closes and removes the copy. It does nothing if c is nil.
func (c *Copy) Close() error {
	if c == nil {
		return nil
	}
	return errors.Join(c.Machine.Close(), c.remove())
}
