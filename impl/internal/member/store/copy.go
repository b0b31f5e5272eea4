package store

import (
	"errors"
	"io"

	"multipaxos/impl/paxos"
)

// A Source gives a tool the stores of a data directory. Even opening a database changes its files,
// so the tool gets copies.
type Source interface {
	// List returns the numbers of all stores, in any order.
	List() ([]uint64, error)
	// Copy copies a store, or makes an empty directory if number is 0.
	Copy(number uint64) (open func() (Store, error), remove func() error, err error)
}

// A Copy is a store to which no log refers. Its marks mean nothing once it has been opened.
type Copy struct {
	*Machine
	remove func() error
}

// OpenCopy opens a copy of a store, or an empty store if number is 0. An error says that no copy
// could be made. Otherwise Err reports whether it can be used, and the caller must close it.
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
	// Damage must show now, while the tool can still turn to another data directory.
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
