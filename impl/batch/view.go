package batch

import (
	"errors"
	"io"
	"sync/atomic"

	"multipaxos/impl/paxos"
)

// A View is a frozen state of a machine, which goes on applying commands. Its methods may be called
// from any goroutine, but one at a time.
type View interface {
	// WriteSnapshot writes the Snapshot of the frozen state. It may be called any number of times.
	// It should return as soon as a write fails, because that is how it is interrupted.
	WriteSnapshot(w io.Writer) error
	// Close releases the view. It is called exactly once, and before the machine is closed.
	Close() error
}

// A Viewer is a state machine whose frozen states hold a resource, such as a read transaction of a
// database. It takes precedence over Streamer and paxos.Forker.
type Viewer interface {
	paxos.Machine
	// View freezes the current state. It must be quick, because the node waits for it. Several
	// views may be open at the same time.
	View() (View, error)
	// RestoreFrom is Restore from a reader. After an error the machine is not used again.
	RestoreFrom(snapshot io.Reader) error
}

// Freeze returns a view of the current state of a Viewer, a Streamer or a paxos.Forker, and nil for
// any other machine. If the machine fails or panics, the view's methods return that as an error.
func Freeze(m paxos.Machine) View {
	switch m := m.(type) {
	case *Machine:
		inner := Freeze(m.inner)
		if inner == nil {
			return nil
		}
		return funcView{m.withSessions(inner.WriteSnapshot), inner.Close}
	case Viewer:
		return protectedView(m)
	}

	write := Stream(m)
	if write == nil {
		return nil
	}
	if _, ok := m.(Streamer); ok {
		return &streamView{write: write}
	}
	return funcView{write: write}
}

func protectedView(m Viewer) View {
	var v View
	err := protect("View", func() (err error) {
		v, err = m.View()
		return err
	})
	if err != nil {
		return funcView{write: func(io.Writer) error { return err }}
	}
	return funcView{
		write: func(w io.Writer) error { return protect("a snapshot", func() error { return v.WriteSnapshot(w) }) },
		close: func() error { return protect("Close", func() error { return v.Close() }) },
	}
}

type funcView struct {
	write func(io.Writer) error
	close func() error // may be nil
}

func (v funcView) WriteSnapshot(w io.Writer) error { return v.write(w) }

func (v funcView) Close() error {
	if v.close == nil {
		return nil
	}
	return v.close()
}

// A streamView adapts the function of a Streamer. Only that function can release what Stream has
// acquired, so Close runs it if nobody else has.
type streamView struct {
	write func(io.Writer) error
	used  atomic.Bool
}

func (v *streamView) WriteSnapshot(w io.Writer) error {
	v.used.Store(true)
	return v.write(w)
}

func (v *streamView) Close() error {
	if !v.used.Load() {
		_ = v.write(failingWriter{}) // the error is that of the writer
	}
	return nil
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("the snapshot is not needed") }
