package store

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"syscall"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Store has the methods of member.Store, which documents them.
type Store interface {
	Apply(input string) (output string)
	Commit(mark string) error
	Mark() (string, error)
	View() (batch.View, error)
	RestoreFrom(snapshot io.Reader) error
	Close() error
}

// Versioned is what a Store needs of batch.Versioned.
type Versioned interface {
	Versions() (lowest, highest uint64)
	Begin(version uint64)
}

// commandCost stands for the pages that even a short command makes dirty.
const commandCost = 1 << 10

// Machine adapts a Store, the application's database, to batch.Viewer, so that a batch.Machine can
// execute commands on it. Commands change an open transaction. Commit makes that durable together
// with a Mark, which tells a restart the slot and the sessions from which to go on. One goroutine
// uses a Machine at a time.
//
// Invariants:
//   - After an error, the store gets no call but Close. As after a failed fsync, nobody knows what
//     it holds.
//   - Until its first commit has succeeded, no log refers to the store.
type Machine struct {
	set    *Set // nil for a Copy
	disk   paxos.DiskID
	number uint64
	path   string
	store  Store // nil if it could not be opened
	err    error

	rejection error // see Rejection

	// recovered is the mark that the store had when it was opened, until Restore is called. The
	// store already has the application's state, so the batch machine restores only its head: the
	// version and the sessions in that mark.
	recovered *Mark
	version   uint64 // the argument of the last Begin while recovered was set

	slot     paxos.Slot // the slot of the last commit, or 0
	commits  uint64
	markSize int
	cost     int // the estimated size of the open transaction

	closed atomic.Bool
}

// readableMachine is a Machine whose store has Read.
type readableMachine struct {
	*Machine
	paxos.Reader
}

// Of returns the Machine behind a result of Set.NewMachine, and nil for any other state machine.
func Of(machine paxos.StateMachine) *Machine {
	switch m := machine.(type) {
	case *Machine:
		return m
	case *readableMachine:
		return m.Machine
	}
	return nil
}

// Unwrap returns the application's store behind a result of Set.NewMachine, if that is open.
func Unwrap(machine paxos.StateMachine) (_ Store, ok bool) {
	if m := Of(machine); m != nil && m.store != nil {
		return m.store, true
	}
	return nil, false
}

// Reference returns what a checkpoint holds in place of this store's snapshot.
func (m *Machine) Reference() string { return Reference(m.number) }

// Err returns why the store must not be used, or nil.
func (m *Machine) Err() error { return m.err }

// Slot returns the slot of the last commit, or 0 if there was none.
func (m *Machine) Slot() paxos.Slot { return m.slot }

// MarkSize returns the size of the last commit's mark.
func (m *Machine) MarkSize() int { return m.markSize }

// Cost estimates the size of the open transaction, in bytes.
func (m *Machine) Cost() int { return m.cost }

// Recovered returns the mark of a store that an earlier process has committed. The caller must
// restore a new batch machine from the head in that mark.
func (m *Machine) Recovered() (_ Mark, ok bool) {
	if m.recovered == nil {
		return Mark{}, false
	}
	return *m.recovered, true
}

// Commit makes the store durable as the state after the slots below slot. state is the rest of the
// replicated state, as in Mark. Err reports a failure.
func (m *Machine) Commit(slot paxos.Slot, state paxos.State) {
	mark := Mark{Disk: m.disk, Number: m.number, Commits: m.commits + 1, Slot: slot, State: state}
	text := mark.Encode()
	m.call("Commit", func() error { return m.store.Commit(text) })
	if m.set != nil {
		m.call("sync", m.syncDir)
	}

	if m.err == nil {
		m.slot, m.commits, m.markSize, m.cost = slot, mark.Commits, len(text), 0
	}
}

// syncDir makes sure that a restart finds the files of a commit.
func (m *Machine) syncDir() error {
	switch dirs := m.set.dirs; {
	case m.slot == 0: // the log is about to refer to them
		return dirs.Sync(m.number)
	case dirs.Missing(m.number): // a database goes on writing to its open files
		return errors.New("the directory has been deleted")
	}
	return nil
}

func (m *Machine) open(open func() (Store, error)) {
	m.call("open", func() error {
		store, err := open()
		switch {
		case err != nil:
			return err // store may be a nil pointer, which cannot be closed
		case store == nil:
			return errors.New("Options.Store returned neither a store nor an error")
		}
		m.store = store
		return nil
	})
}

// call runs an operation on the store unless an earlier one has failed, and records its error.
func (m *Machine) call(operation string, do func() error) {
	if m.err != nil {
		return
	}
	if err := protect(do); err != nil {
		m.err = fmt.Errorf("%w: store %s: %s: %w", base.ErrDisk, m.path, operation, err)
	}
}

// protect turns a panic into an error. Databases panic when they find their files corrupt.
func protect(do func() error) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case error: // perhaps from batch.Halt
			err = fmt.Errorf("panic: %w\n%s", reason, debug.Stack())
		default:
			err = fmt.Errorf("panic: %v\n%s", reason, debug.Stack())
		}
	}()
	return do()
}

// Apply implements paxos.StateMachine.
func (m *Machine) Apply(input string) string {
	m.cost += len(input) + commandCost
	return m.store.Apply(input)
}

// View implements batch.Viewer. The caller must have committed the store.
func (m *Machine) View() (batch.View, error) {
	if m.err != nil {
		return nil, m.err
	}
	return m.store.View()
}

// Snapshot implements paxos.StateMachine. A member never asks a batch.Viewer for it.
func (m *Machine) Snapshot() string { panic("internal error: a store has snapshots only in its views") }

// Restore implements paxos.StateMachine.
func (m *Machine) Restore(snapshot string) error {
	if m.recovered == nil {
		return m.RestoreFrom(strings.NewReader(snapshot))
	}
	m.recovered = nil
	m.Begin(m.version)
	return nil
}

// RestoreFrom implements batch.Viewer.
func (m *Machine) RestoreFrom(snapshot io.Reader) error {
	m.call("RestoreFrom", func() error {
		err := protect(func() error { return m.store.RestoreFrom(snapshot) })
		if _, isSystemError := errors.AsType[syscall.Errno](err); !isSystemError {
			m.rejection = err
		}
		return err
	})
	return m.err
}

// Rejection returns the error of the store's RestoreFrom, unless that came from the operating
// system. Err blames the disk, which is right for a peer's snapshot, but not for a user's input.
func (m *Machine) Rejection() error { return m.rejection }

// Versions implements batch.Versioned.
func (m *Machine) Versions() (lowest, highest uint64) {
	if v, ok := m.store.(Versioned); ok {
		return v.Versions()
	}
	return 1, 1
}

// Begin implements batch.Versioned. A new batch machine starts at the lowest version, and a store
// whose data has a later one must not be taken back there.
func (m *Machine) Begin(version uint64) {
	if m.recovered != nil {
		m.version = version
	} else if v, ok := m.store.(Versioned); ok && m.err == nil {
		v.Begin(version)
	}
}

// Close closes the store. If that was never committed, Close also removes it, which frees the disk
// after a failed restore.
func (m *Machine) Close() (err error) {
	defer m.closed.Store(true)
	if m.store != nil {
		err = protect(m.store.Close)
	}
	if m.slot == 0 && m.set != nil && m.number != m.set.referred {
		err = errors.Join(err, m.set.dirs.Remove(m.number))
	}
	return err
}
