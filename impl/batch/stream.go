package batch

import (
	"bufio"
	"io"
	"strings"
	"sync"

	"multipaxos/impl/paxos"
)

// Streamer is a state machine whose snapshot need not fit into memory.
type Streamer interface {
	paxos.Machine
	// Stream returns a function that writes the Snapshot of the current state. Any goroutine may
	// call that function, any number of times, while the machine applies further commands. Stream
	// itself must be quick, because the node waits for it. It returns nil if the machine cannot
	// stream, for example because it wraps one that cannot. A member calls the function at least
	// once, perhaps with a writer that fails, unless Member.Stream hands it to its caller. To
	// release a resource after the last call, implement Viewer instead.
	Stream() (write func(io.Writer) error)
	// RestoreFrom is Restore from a reader. After an error the machine is not used again.
	RestoreFrom(snapshot io.Reader) error
}

// Stream returns a function that writes the current Snapshot of a machine while it keeps running,
// or nil if the machine is neither a Streamer nor a paxos.Forker. If the machine panics, the
// function returns that as an error.
func Stream(m paxos.Machine) (write func(io.Writer) error) {
	var unprotected func(io.Writer) error
	err := protect("Stream or Fork", func() error {
		unprotected = stream(m)
		return nil
	})
	switch {
	case err != nil:
		return func(io.Writer) error { return err }
	case unprotected == nil:
		return nil
	}
	return func(w io.Writer) error { return protect("a snapshot", func() error { return unprotected(w) }) }
}

func stream(m paxos.Machine) (write func(io.Writer) error) {
	if s, ok := m.(Streamer); ok {
		return s.Stream()
	}
	if snapshot := paxos.Fork(m); snapshot != nil {
		snapshot = sync.OnceValue(snapshot)
		return func(w io.Writer) error { return WriteText(w, snapshot()) }
	}
	return nil
}

// WriteText writes a large string in chunks. Many writers would copy all of it first.
func WriteText(w io.Writer, text string) error {
	const chunk = 32 << 10
	s, ok := w.(io.StringWriter)
	if !ok {
		out := bufio.NewWriterSize(w, min(len(text), chunk))
		_, _ = out.WriteString(text) // Flush returns the error
		return out.Flush()
	}
	for ; len(text) > chunk; text = text[chunk:] {
		if _, err := s.WriteString(text[:chunk]); err != nil {
			return err
		}
	}
	_, err := s.WriteString(text)
	return err
}

// Size returns the size of the text that write writes.
func Size(write func(io.Writer) error) (bytes int, err error) {
	var n counter
	err = write(&n)
	return int(n), err
}

type counter int

func (n *counter) Write(b []byte) (int, error) {
	*n += counter(len(b))
	return len(b), nil
}

func (n *counter) WriteString(s string) (int, error) {
	*n += counter(len(s))
	return len(s), nil
}

// Text returns the text that write writes.
func Text(write func(io.Writer) error) (string, error) {
	size, err := Size(write)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	text.Grow(size) // growing a large string would copy it repeatedly
	err = write(&text)
	return text.String(), err
}

// RestoreFrom restores any machine from a reader.
func RestoreFrom(m paxos.Machine, snapshot io.Reader) error {
	switch m.(type) {
	case Viewer, Streamer:
		s := m.(interface{ RestoreFrom(io.Reader) error })
		return protect("RestoreFrom", func() error { return s.RestoreFrom(snapshot) })
	}

	var text strings.Builder
	text.Grow(sizeOf(snapshot)) // growing a large string would copy it repeatedly
	if _, err := io.Copy(&text, snapshot); err != nil {
		return err
	}
	return protect("Restore", func() error { return m.Restore(text.String()) })
}

// sized is a reader with a known upper bound on its size.
type sized struct {
	io.Reader
	size int
}

func (s sized) Size() int64 { return int64(s.size) }

func sizeOf(r io.Reader) int {
	if s, ok := r.(interface{ Size() int64 }); ok {
		return int(s.Size())
	}
	return 0
}

// Keeper keeps large snapshots out of memory, as disk.Log does.
type Keeper interface {
	// Keep returns the text that write writes, or a reference to it.
	Keep(write func(io.Writer) error) (machine string)
	// OpenState opens the snapshot that a reference stands for. It returns nil if machine is the
	// snapshot itself.
	OpenState(machine string) (io.ReadCloser, error)
}

// KeepIn makes Snapshot and Fork return references to snapshots in k, and Restore accept them, if
// the inner machine can stream or fork.
func (m *Machine) KeepIn(k Keeper) { m.keeper = k }

// Stream implements Streamer, if the inner machine does or is a paxos.Forker; else it returns nil.
// It encodes the sessions, which takes a millisecond for MaxSessions with one small response each.
func (m *Machine) Stream() (write func(io.Writer) error) {
	inner := Stream(m.inner)
	if inner == nil {
		return nil
	}
	return m.withSessions(inner)
}

// withSessions returns a function that writes the current sessions, and then calls inner.
func (m *Machine) withSessions(inner func(io.Writer) error) func(io.Writer) error {
	// The sessions are encoded now. When the function runs, they may be ahead of the inner
	// machine's fork, and a restored replica would skip commands that it lacks.
	sessions := m.snapshotSessions()
	return func(w io.Writer) error {
		if _, err := io.WriteString(w, sessions); err != nil {
			return err
		}
		return inner(w)
	}
}
