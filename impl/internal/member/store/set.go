package store

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Set creates and removes the stores of a member. A store is the application's database in a
// numbered directory, and the checkpoint in the write-ahead log refers to one by its number. One
// store is in use; the others have been replaced by a peer's snapshot, and wait for their removal.
//
// Invariants:
//   - A snapshot is restored only into a new directory, whose number is above all others.
//   - A store is removed only if it is closed, and the synced log refers to another one.
//   - The directories are locked until all stores are closed. The log's lock does not last that
//     long, and a successor could otherwise open a store that is still committing.
type Set struct {
	dirs Dirs
	open func(dir string) (Store, error)

	// Open sets these.
	lock     io.Closer
	disk     paxos.DiskID
	referred uint64 // the store to which the log referred, or 0

	// Only NewMachine changes these afterwards.
	first   *Machine // opened by Open, until NewMachine returns it
	highest uint64   // the highest number so far

	retired []*Machine // owned by the event loop
}

// NewSet returns a Set that has not touched its directories yet. open is Options.Store.
func NewSet(dirs Dirs, open func(dir string) (Store, error)) *Set {
	return &Set{dirs: dirs, open: open}
}

// remedy is what an operator can do about a store that cannot be used.
const remedy = "move the data directory aside; then join with an empty one if the other members are a majority, " +
	"and otherwise restore a backup"

// WithRemedy adds advice to a failure of a store's database.
func WithRemedy(err error) error { return fmt.Errorf("%w; if the store is damaged, %s", err, remedy) }

// CheckEmpty returns an error if there is a store. It must precede the creation of a log, after
// which Open would remove what may be the only copy of the state.
func (s *Set) CheckEmpty() error {
	numbers, err := s.dirs.List()
	if err == nil && len(numbers) > 0 {
		err = fmt.Errorf("%w: store %s has no write-ahead log: %s", base.ErrDisk, s.dirs.Path(numbers[0]), remedy)
	}
	return err
}

// Open locks the directories, and opens the store to which the log refers, or else a new one. It
// removes all others. The caller must call Close even after an error.
func (s *Set) Open(log *paxos.Durable) (err error) {
	if s.lock, err = s.dirs.Lock(); err != nil {
		return err
	}
	numbers, err := s.dirs.List()
	if err != nil {
		return fmt.Errorf("%w: %w", base.ErrDisk, err)
	}
	slices.Sort(numbers)

	s.disk = log.Disk
	s.referred, _ = Referred(log.State.Machine)
	if s.referred != 0 {
		if !slices.Contains(numbers, s.referred) {
			return fmt.Errorf("%w: store %s is missing: %s", base.ErrDisk, s.dirs.Path(s.referred), remedy)
		}
		// Nothing is removed unless this succeeds. If the log is the outdated part, another directory
		// has the state.
		if err := s.reopen(log.Slot); err != nil {
			return err
		}
	}

	for _, number := range numbers {
		s.highest = number
		if number == s.referred {
			continue
		}
		if err := s.dirs.Remove(number); err != nil {
			return fmt.Errorf("%w: %w", base.ErrDisk, err)
		}
	}
	if s.first == nil {
		s.first = s.create()
	}
	return s.first.err
}

// reopen opens the store of the log's checkpoint, and checks its mark, which names the log and the
// slot of the last commit. A store commits before each checkpoint and also in between, so the mark
// may be later than the checkpoint, but never earlier. See Resume.
func (s *Set) reopen(checkpoint paxos.Slot) error {
	m := s.machineFor(s.referred)
	s.first = m
	s.openStore(m)
	var text string
	m.call("Mark", func() (err error) {
		text, err = m.store.Mark()
		return err
	})
	if m.err != nil {
		return WithRemedy(m.err)
	}

	mark, err := DecodeMark(text)
	switch {
	case err != nil:
	case mark.Disk != s.disk || mark.Number != m.number:
		err = fmt.Errorf("it belongs elsewhere: it is store %d of disk %x, and this is disk %x",
			mark.Number, uint64(mark.Disk), uint64(s.disk))
	case mark.Slot < checkpoint:
		err = fmt.Errorf("it has lost commits: it ends with slot %d, but had committed slot %d", mark.Slot-1, checkpoint-1)
	}
	if err != nil {
		return fmt.Errorf("%w: store %s cannot be used: %w; %s", base.ErrDisk, s.dirs.Path(m.number), err, remedy)
	}

	m.recovered = &mark
	m.slot, m.commits, m.markSize = mark.Slot, mark.Commits, len(text)
	return nil
}

// create opens a store in a new directory. The result's Err reports a failure.
func (s *Set) create() *Machine {
	s.highest++
	m := s.machineFor(s.highest)
	m.call("create", func() error { return s.dirs.Make(m.number) })
	s.openStore(m)
	return m
}

func (s *Set) openStore(m *Machine) {
	m.open(func() (Store, error) { return s.open(m.path) })
}

func (s *Set) machineFor(number uint64) *Machine {
	return &Machine{set: s, disk: s.disk, number: number, path: s.dirs.Path(number)}
}

// NewMachine takes the place of Options.Machine. The first call returns the store of Open, and each
// later one a new store. Machine.Err reports a failure. Calls must not overlap.
func (s *Set) NewMachine() paxos.StateMachine {
	m := s.first
	s.first = nil
	if m == nil {
		m = s.create()
	}
	if reader, ok := m.store.(paxos.Reader); ok {
		return &readableMachine{m, reader}
	}
	return m
}

// Retire says that a peer's snapshot has replaced a store. Only the event loop may call it.
func (m *Machine) Retire() { m.set.retired = append(m.set.retired, m) }

// TakeObsolete returns a function that removes the retired stores that nothing needs any more, or
// nil if there are none. synced is the store to which the synced log refers.
func (s *Set) TakeObsolete(synced uint64) (remove func() error) {
	var obsolete []uint64
	s.retired = slices.DeleteFunc(s.retired, func(m *Machine) bool {
		isObsolete := m.number < synced && m.closed.Load()
		if isObsolete {
			obsolete = append(obsolete, m.number)
		}
		return isObsolete
	})
	if obsolete == nil {
		return nil
	}

	return func() (err error) {
		for _, number := range obsolete {
			err = errors.Join(err, s.dirs.Remove(number))
		}
		return err
	}
}

// Close unlocks the directories. All results of NewMachine must be closed. It does nothing if s is
// nil.
func (s *Set) Close() (err error) {
	if s == nil || s.lock == nil {
		return nil
	}
	if s.first != nil {
		err = s.first.Close()
	}
	return errors.Join(err, s.lock.Close())
}

// Resume returns the checkpoint that brings a log up to a store's mark, which is later than the
// log's own checkpoint.
func Resume(log *paxos.Durable, mark Mark) paxos.Checkpointed {
	mark.State.Machine = Reference(mark.Number)
	if mark.Slot <= log.Decided {
		// The log has all decisions up to the mark, so a replay and a compaction would write this.
		first := log.Slot
		if log.Retained {
			first = log.First
		}
		return paxos.Checkpointed{Slot: mark.Slot, First: first, State: mark.State, Retained: true}
	}

	// The log may lack decisions that the store has applied. If it kept those slots, the node would
	// serve its votes in them as decisions. So this is the write of a node that gets a Welcome, a
	// peer's snapshot.
	return paxos.Checkpointed{Slot: mark.Slot, First: mark.Slot, State: mark.State, Retained: true}
}
