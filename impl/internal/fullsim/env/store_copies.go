package env

import (
	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/store"
)

// storeSource implements store.Source, for a salvage of a copied disk.
type storeSource struct {
	disk    *Disk
	salvage *Salvage
}

func (s storeSource) List() ([]uint64, error) { return s.disk.StoreNumbers(), nil }

func (s storeSource) Copy(number uint64) (open func() (store.Store, error), remove func() error, err error) {
	open = func() (store.Store, error) {
		w := s.disk.w
		c := &storeCopy{viewer: viewer{w.newMachine(nil, s.salvage.Binary)}}
		s.salvage.Machines = append(s.salvage.Machines, c.Machine)
		if dir := s.disk.StoreDir(number); dir != nil {
			c.mark, c.unreadable = dir.Current.Mark, dir.Unreadable
			c.load(dir.Current)
		}
		if w.Minimal || w.Versions <= 1 {
			return c, nil
		}
		return &versionedCopy{c, versioner{c.Machine}}, nil
	}
	return open, func() error { return nil }, nil
}

// A storeCopy is a store that an operator's tool has opened. It takes no time, and has no faults of
// its own.
type storeCopy struct {
	viewer
	mark       string
	unreadable bool
	committed  *State
}

type versionedCopy struct {
	*storeCopy
	versioner
}

func (c *storeCopy) Mark() (string, error) { return c.mark, nil }

func (c *storeCopy) Commit(mark string) error {
	c.mark, c.committed = mark, c.State
	return nil
}

func (c *storeCopy) View() (batch.View, error) {
	if c.unreadable {
		return nil, ErrMachine
	}
	if c.committed != nil && c.committed != c.State {
		panic("a view of a store is opened before its commands are committed")
	}
	return c.viewer.View()
}
