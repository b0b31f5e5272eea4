package disk

import (
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"multipaxos/impl/paxos"
)

// This file tracks the files of large snapshots, from their creation to their removal. keep.go
// writes and reads them.
//
// Writing a large snapshot into the log would stall the node. So the snapshot, here called its
// text, goes to a file of its own beforehand. A string named machine is the value of
// paxos.State.Machine: either the text, or a reference, which is a short string that names the
// file. A file has three states:
//
//	pending   it is written, and waits for its checkpoint
//	current   the log's newest segment refers to it; this is Log.state
//	obsolete  the log no longer needs it, and the next call of clean removes it
//
// Invariants:
//   - A finished file is removed only after it has become obsolete.
//   - The file of a checkpoint becomes obsolete only after a later segment is durable.
//   - File numbers increase, and start above those in the directory, so no file is overwritten.
//   - Files are created, written and removed by other goroutines only inside whileOpen. None of
//     that happens after Close, when another process may own the directory.

// large is the size in bytes from which a snapshot gets a file of its own. Tests make it smaller.
var large = 1 << 20

// stateFile holds the state machine's snapshot.
type stateFile struct {
	number  uint64
	size    uint64
	sum     uint32     // CRC-32C
	machine string     // the State.Machine of its checkpoint: the text, or the reference
	slot    paxos.Slot // the slot of that checkpoint, or 0 if not known yet
	err     error      // why there is no file
}

func (s *stateFile) name() string { return stateName(s.number) }

// holds reports whether the file has the snapshot of d. Comparing two large texts is cheap if they
// share their memory.
func (s *stateFile) holds(d *paxos.Durable) bool { return s != nil && s.machine == d.State.Machine }

// reference is the format of references: the file's number, and the text's size and checksum.
const reference = "\x00state %d %d %08x"

func (s *stateFile) reference() string { return fmt.Sprintf(reference, s.number, s.size, s.sum) }

// Kept returns the size and the CRC-32C of the text that a reference of Keep stands for. ok is
// false if machine is no reference.
func Kept(machine string) (size uint64, sum uint32, ok bool) {
	s, ok := parseReference(machine)
	return s.size, s.sum, ok
}

// parseReference returns the file that machine names, if machine is a reference.
func parseReference(machine string) (s stateFile, ok bool) {
	if !strings.HasPrefix(machine, reference[:1]) {
		return s, false
	}
	_, err := fmt.Sscanf(machine, reference, &s.number, &s.size, &s.sum)
	return s, err == nil && s.reference() == machine
}

// stateFiles is shared by the log's goroutine and the goroutines that store states.
type stateFiles struct {
	// running counts the calls of whileOpen. Unlike a lock, it lets the clock of testing/synctest
	// advance while Close waits. closing orders its increments before that wait.
	running sync.WaitGroup
	closing sync.Mutex
	closed  atomic.Bool

	mutex    sync.Mutex
	last     uint64       // the highest number of a file
	pending  []*stateFile // files to which no segment refers yet
	obsolete []string     // the names of files that the log does not need any more
}

// Keep calls write, which writes the state machine's snapshot to a file of its own. It returns a
// reference, a short string that stands for the text in a paxos.State of this node. A text that is
// smaller than 1 MiB needs no file, and Keep returns it instead. If writing fails, the Store or
// Sync that needs the file returns the error.
//
// Any goroutine may call Keep. The reference then goes to Store, or into a checkpoint.
func (l *Log) Keep(write func(io.Writer) error) (machine string) {
	w := l.NewState()
	return w.Keep(write(w))
}

// Store writes a snapshot to a file of its own, unless Keep did. The snapshot has the effect of all
// slots below slot. When the log then gets the checkpoint of that slot, the next Sync need not
// write the text. A text below 1 MiB needs no file.
//
// Store may run in a goroutine of its own. If it fails, the log goes on without the file.
func (l *Log) Store(slot paxos.Slot, machine string) error {
	if _, isReference := parseReference(machine); !isReference {
		if len(machine) < large {
			return l.whileOpen(l.clean)
		}
		l.storeText(machine)
	}
	return l.setStateSlot(slot, machine)
}

// storeText writes a text to a file.
func (l *Log) storeText(machine string) {
	w := l.NewState()
	defer w.releaseBuffer()
	_, err := io.WriteString(w, machine)
	w.finish(err, machine)
}

// setStateSlot notes in which slot's checkpoint a pending file will be used. If writing that file
// has failed, it forgets the file and returns the error.
func (l *Log) setStateSlot(slot paxos.Slot, machine string) (err error) {
	l.states.mutex.Lock()
	defer l.states.mutex.Unlock()
	l.states.pending = slices.DeleteFunc(l.states.pending, func(s *stateFile) bool {
		if s.machine == machine {
			s.slot, err = slot, s.err
		}
		return s.machine == machine && s.err != nil
	})
	return err
}

// keepError returns why Keep could not write the file of a reference, or nil.
func (l *Log) keepError(machine string) error {
	l.states.mutex.Lock()
	defer l.states.mutex.Unlock()
	for _, s := range l.states.pending {
		if s.machine == machine {
			return s.err
		}
	}
	return nil
}

// Discard releases the file of a snapshot from Keep or Store that no checkpoint will refer to. The
// next Keep, Store or checkpoint removes it. Discard does nothing if a checkpoint has the snapshot.
func (l *Log) Discard(machine string) {
	// The checkpoint may be appended but not synced, and its file is then still pending.
	if machine == l.durable.State.Machine {
		return
	}
	l.states.mutex.Lock()
	defer l.states.mutex.Unlock()
	l.states.pending = slices.DeleteFunc(l.states.pending, func(s *stateFile) bool {
		if s.machine == machine {
			l.states.obsolete = append(l.states.obsolete, s.name())
		}
		return s.machine == machine
	})
}

// RemoveObsolete removes the files that the log no longer needs, without waiting for the next Keep,
// Store or checkpoint. Any goroutine may call it.
func (l *Log) RemoveObsolete() error { return l.whileOpen(l.clean) }

// whileOpen calls work, which may use the directory, unless the log is closed. Close waits for it.
func (l *Log) whileOpen(work func() error) error {
	l.states.closing.Lock()
	if l.states.closed.Load() {
		l.states.closing.Unlock()
		return fs.ErrClosed
	}
	l.states.running.Add(1)
	l.states.closing.Unlock()

	defer l.states.running.Done()
	return work()
}

// clean removes the obsolete files.
func (l *Log) clean() error {
	l.states.mutex.Lock()
	obsolete := l.states.obsolete
	l.states.obsolete = nil
	l.states.mutex.Unlock()

	for i, name := range obsolete {
		if err := l.files.Remove(name); err != nil {
			l.removeLater(obsolete[i:]...)
			return err
		}
	}
	return nil
}

// takeStateFile returns the file that has the log's state, for the next segment to refer to, or nil
// if there is none. Pending files whose checkpoint will not come any more become obsolete.
func (l *Log) takeStateFile() (found *stateFile) {
	if l.state.holds(&l.durable) {
		found = l.state
	}
	l.states.mutex.Lock()
	defer l.states.mutex.Unlock()
	l.states.pending = slices.DeleteFunc(l.states.pending, func(s *stateFile) bool {
		if found == nil && s.holds(&l.durable) {
			found = s
			return true
		}
		// A file without a slot, or with a later one, may still get its checkpoint.
		isOvertaken := s.slot != 0 && s.slot <= l.durable.Slot
		if isOvertaken {
			l.states.obsolete = append(l.states.obsolete, s.name())
		}
		return isOvertaken
	})
	return found
}

// removeLater marks files as obsolete, so that the next call of clean removes them.
func (l *Log) removeLater(names ...string) {
	l.states.mutex.Lock()
	defer l.states.mutex.Unlock()
	l.states.obsolete = append(l.states.obsolete, names...)
}
