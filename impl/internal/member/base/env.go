package base

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// Env is what all components of a member know. They only read it. A turn is one pass of the
// member's event loop. The loop sets Now at the start of each turn, so that a component needs no
// clock.
type Env struct {
	Self   paxos.NodeID
	Log    *slog.Logger
	Limits Limits
	Scale  float64   // ratio of the leader timeout in use to paxos.LeaderTimeout
	Now    time.Time // start of the current turn

	NoLoadControl bool // see member.Options

	OnOverride func(name string) // nil outside the simulator and the tests
}

// ReportOverride lets the simulator count a deviation from the protocol. The name must have a row
// in impl/member/overrides.go.
func (e *Env) ReportOverride(name string) {
	if e.OnOverride != nil {
		e.OnOverride(name)
	}
}

// Scaled converts one of the protocol's delays to this member's time scale.
func (e *Env) Scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * e.Scale)
}

// Since returns the time from t to the start of the current turn.
func (e *Env) Since(t time.Time) time.Duration { return e.Now.Sub(t) }

// A TaskRunner runs a task outside the event loop. The function that the task returns then runs in
// the event loop, in a later turn, unless the member stops first.
type TaskRunner func(task func() (finish func()))

// A View is a frozen state of the state machine. Both methods may take long.
type View interface {
	WriteSnapshot(w io.Writer) error
	Release()
}

// Interruptible returns a function like write that fails at its next write once ctx has ended.
func Interruptible(ctx context.Context, write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error { return write(contextWriter{ctx, w}) }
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

// Without removes a request from a list.
func Without[R any](requests []*R, r *R) []*R {
	return slices.DeleteFunc(requests, func(other *R) bool { return other == r })
}
