package env

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A Client is what can be seen of a process that submits one command after another.
type Client struct {
	ID      int
	Node    *Node
	Process *Process
	Invokes bool // it calls Invoke, and has no session of its own

	Pipelines         bool // its commands do not withdraw its earlier ones
	Session, Seq, Low uint64
	Cluster           int // the cluster that opened the session

	Waiting bool          // it awaits the response to a command
	Since   time.Duration // when it began to wait
	LastErr error
}

// A Call is a call of a client or an operator to a method of a member.
type Call struct {
	*Server
	Context context.Context
	Method  string
	Err     error // once it has ended

	// The caller describes its arguments here.
	Name    string          // the name in the call's input
	Size    int             // the bytes of that input
	Invalid bool            // they are, so it must fail
	Target  paxos.Address   // the member that it is about, or 0
	Absent  paxos.Addresses // the argument of Bootstrap

	CalledAt    time.Duration
	EndedAt     time.Duration // or 0
	TakenAt     time.Duration // when the iteration of the event loop began that has taken it, or 0
	TurnsBefore int           // iterations before the call
	Queued      Usage         // see noteQueues
	Idle        time.Duration // how much idle time it has waited through
	Expired     bool          // its context has ended

	deadline time.Duration
	linger   time.Duration // see Options.Linger
	cancel   context.CancelCauseFunc

	statesTimeout bool
}

// These errors stand for the connection between a caller and a member's process.
var (
	ErrUnreachable  = errors.New("connection refused")
	ErrDisconnected = fmt.Errorf("%w: connection reset", member.ErrUnknown)
)

// Call runs f, which calls the named method of the node's member, with a context that ends after
// the timeout.
func (n *Node) Call(method string, timeout time.Duration, f func(*Call) error) error {
	w, s := n.w, n.Server
	if s == nil || s.Member == nil {
		return ErrUnreachable
	}

	c := &Call{Server: s, Method: method, CalledAt: w.Now, TurnsBefore: s.Turns}
	c.deadline = w.Now + min(timeout, Never-w.Now)
	c.Context, c.cancel = context.WithCancelCause(context.Background())
	if timeout == w.Patience || timeout == w.Patience-1 || w.Running.Lingers { // Result.Retried omits Patience-1
		c.linger = w.Linger
	}
	if timeout != Never && w.knowsDeadline() {
		c.Context = deadlineContext{c.Context, w, c.deadline + c.linger}
		c.statesTimeout = true
	} else if timeout < w.HandlerTimeout-c.linger {
		c.Context = deadlineContext{c.Context, w, w.Now + w.HandlerTimeout}
	}
	w.Running.Call = c
	s.inputs++
	s.PendingCalls++
	s.inboxCalls++
	c.noteQueues()
	w.Calls++
	w.PeakCalls = max(w.PeakCalls, w.Calls)

	w.On.CallBegan.emit(c)
	c.runConnected(f)
	c.EndedAt = w.Now
	w.On.CallEnded.emit(c)

	s.PendingCalls--
	s.pendingBytes -= c.Size
	c.cancel(nil)
	w.Running.poll()
	w.Running.Call = nil
	w.Calls--
	if c.Err == nil {
		w.Stats.Calls[method]++
	}
	return c.Err
}

// A deadlineContext has a deadline in virtual time, by which Call.Expire ends it.
type deadlineContext struct {
	context.Context
	w        *World
	deadline time.Duration
}

func (c deadlineContext) Deadline() (time.Time, bool) { return epoch.Add(c.deadline), true }

func (c deadlineContext) Err() error {
	if c.w.Now < c.deadline {
		return c.Context.Err()
	}
	return context.Cause(c.Context)
}

// knowsDeadline reports whether the next call reveals its timeout. It leaves World.Random alone, so
// that a run depends on Options.KnownDeadlines only through its members.
func (w *World) knowsDeadline() bool {
	const scatter = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	w.timedCalls++
	return int(w.timedCalls*scatter>>32%100) < w.KnownDeadlines
}

// Timeout returns how long the caller waits at least.
func (c *Call) Timeout() time.Duration { return c.deadline - c.CalledAt }

// IsLike reports whether a member has no reason to serve c before an earlier call.
func (c *Call) IsLike(earlier *Call) bool {
	kind := func(c *Call) string { return c.Method + strings.TrimRight(c.Name, "0123456789") }
	mayBeEasier := c.Size < earlier.Size || c.Method == "ReadWithin"
	return c.Timeout() == earlier.Timeout() && c.statesTimeout == earlier.statesTimeout && !mayBeEasier &&
		kind(c) == kind(earlier)
}

// GivesUp reports whether the caller would leave now, if the call had not returned.
func (c *Call) GivesUp() bool {
	overdue := c.w.Now - c.deadline
	return overdue >= c.linger || overdue >= 0 && !c.w.MustServe(c)
}

// reconsidersAt returns when a caller that stays should next ask GivesUp.
func (c *Call) reconsidersAt() time.Duration {
	switch {
	case c.Expired:
		return Never
	case c.w.Now < c.deadline:
		return c.deadline
	}
	return min(c.w.Now+TickEvery, c.deadline+c.linger)
}

// Expire ends the context of the running process's call.
func (c *Call) Expire() {
	c.Expired = true
	c.cancel(context.DeadlineExceeded)
}

// runConnected runs f until it returns, or until the member's process ends.
func (c *Call) runConnected(f func(*Call) error) {
	defer func() {
		if reason := recover(); reason == ErrDisconnected {
			c.Err = ErrDisconnected
		} else if reason != nil {
			panic(reason)
		}
	}()
	c.Err = f(c)
}

// SetInput describes the command or the query of the call.
func (c *Call) SetInput(input string) {
	c.Name = NameOf(input)
	c.Size = len(input)
	c.pendingBytes += c.Size
	c.inboxBytes += c.Size
	c.noteQueues()
	c.w.On.Submitted.emit(input)
}

// A Usage is the number and the size of some calls.
type Usage struct{ Calls, Bytes int }

// noteQueues notes how much a queue may hold with this call. The inbox holds the calls since the
// event loop last woke, even canceled ones. The other queues hold those that have not returned.
func (c *Call) noteQueues() {
	c.Queued = Usage{max(c.PendingCalls, c.inboxCalls), max(c.pendingBytes, c.inboxBytes)}
}

// IsCommand reports whether the call submits a command.
func (c *Call) IsCommand() bool { return c.Method == "Invoke" || c.Method == "Execute" }

// IsTransfer reports whether the call transfers the leadership.
func (c *Call) IsTransfer() bool { return c.Method == "TransferLeadership" }

// TimedOut reports whether an error says that the call's context has ended.
func TimedOut(err error) bool { return errors.Is(err, context.DeadlineExceeded) }
