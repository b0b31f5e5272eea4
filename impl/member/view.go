package member

import (
	"context"
	"io"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/server/sched"
)

// Checkpoints, backups and comparisons read the state through a batch.View, while the state machine
// goes on. A transfer reads the file of a checkpoint.
//
// Invariants:
//   - A view is closed exactly once, after its last pass and before its state machine.
//   - The writer of a pass fails once the result is no longer needed.

// A stateView is an open view of an instance.
type stateView struct {
	batch.View
	owner *instance
}

// freeze opens a view of machine, which is the instance's or its inner one. If that cannot be
// frozen, it takes a snapshot.
func (i *instance) freeze(machine paxos.Machine) *stateView {
	view := batch.Freeze(machine)
	if view == nil {
		view = textView(machine.Snapshot())
	}
	i.views.Add(1)
	return &stateView{view, i}
}

// close does nothing if v is nil.
func (v *stateView) close() {
	if v == nil {
		return
	}
	if err := v.Close(); err != nil {
		v.owner.log.Warn("cannot close a view of the state", "reason", err)
	}
	v.owner.release()
}

type textView string

func (t textView) WriteSnapshot(w io.Writer) error { return batch.WriteText(w, string(t)) }
func (textView) Close() error                      { return nil }

// interruptible returns a pass that fails at its next write once ctx has ended.
func interruptible(ctx context.Context, pass func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error { return pass(contextWriter{ctx, w}) }
}

type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (c contextWriter) Write(b []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.w.Write(b)
}

// lendView returns a function with which a caller can read v, and takes care of closing v.
func (m *Member) lendView(ctx context.Context, v *stateView) func(io.Writer) error {
	if !implements[batch.Viewer](v.owner.Inner()) {
		// The function of a Streamer or Forker needs no closing, and outlives its state machine.
		v.owner.release()
		return v.WriteSnapshot
	}

	// Whoever takes the view from this channel has it to itself.
	idle := make(chan *stateView, 1)
	idle <- v
	ctx, interrupt := context.WithCancelCause(ctx)
	m.tasks.Go(m.sched, func() {
		sched.Receive(ctx, m.sched, m.stopped, nil)
		interrupt(ErrClosed)
		sched.Receive(context.Background(), m.sched, idle, nil)
		v.close()
	})

	return interruptible(ctx, func(w io.Writer) error {
		if _, ok := sched.Receive(ctx, m.sched, idle, nil); !ok {
			return context.Cause(ctx)
		}
		defer func() { idle <- v }()
		return v.WriteSnapshot(w)
	})
}
