package fullsim

import (
	"context"
	"errors"
	"math"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the ordinary mistakes of clients.

// forgeKeys submits commands in sessions that the cluster never gave to a client.
func (w *world) forgeKeys(n *node, _ Fault) {
	sessions := []uint64{math.MaxUint64, math.MaxUint64 - 1, math.MaxUint64 - 2, 1 << 63, 1 << 62, 1<<62 + 1, 1 << 32,
		w.random.Uint64()}
	if !w.OldFormat { // the previous release numbers sessions from 1
		sessions = append(sessions, 1, 2, 3)
	}
	for range 4 {
		cmd := w.newCommand("forged", 0, 10)
		session := sessions[w.random.IntN(len(sessions))]
		seq := []uint64{1, 2, 3, 1_700_000_000_000, 1<<62 + 2}[w.random.IntN(5)]
		w.reject(cmd, errors.New("no such session"))
		want := member.ErrForgotten
		if session >= 1<<62 {
			want = member.ErrReservedSession
		}
		w.mustFail(n, "a made-up session", "Execute", want, func(ctx context.Context, m *member.Member) error {
			_, err := m.Execute(ctx, batch.Command{Session: session, Seq: seq, Low: seq, Input: cmd.input})
			return err
		})
	}
	w.mustFail(n, "opening a member's session", "Execute", member.ErrReservedSession,
		func(ctx context.Context, m *member.Member) error {
			_, err := m.Execute(ctx, batch.OpenMemberSession())
			return err
		})
}

// mustFail checks that a call fails. If want is not nil, the error must wrap it, unless the call
// was interrupted.
func (w *world) mustFail(n *node, what, method string, want error, f func(context.Context, *member.Member) error) {
	s := n.server
	err := n.call(method, w.Patience, func(ctx context.Context, m *member.Member) error {
		w.running.call.invalid = true
		return f(ctx, m)
	})
	interrupted := err == errUnreachable || s.dead || isClosed(s.member.Done()) || s.stopping || n.inMaintenance ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, member.ErrBusy)
	if err == nil {
		w.violate(propertyRejects, "%s succeeds at %v", what, n.id)
	} else if want != nil && !errors.Is(err, want) && !interrupted {
		w.violate(propertyRejects, "%s at %v fails with %q, which does not wrap %q", what, n.id, err, want)
	}
}

// checkServesNothing checks that a removed or quarantined member refuses every kind of request.
func (w *world) checkServesNothing(n *node, want error) {
	s := n.server
	for _, method := range []string{"Invoke", "Execute", "Read", "ReadWithin", "Stream", "Upgrade", "Promote"} {
		if n.server != s || want == member.ErrDiffers && !n.knowsItDiffers() {
			return // a restart or a peer's snapshot may lift the quarantine
		}
		_ = n.call(method, w.Patience, func(ctx context.Context, m *member.Member) (err error) {
			switch method {
			case "Invoke":
				cmd := w.newCommand("invalid", 0, 10)
				w.reject(cmd, want)
				_, err = m.Invoke(ctx, cmd.input)
			case "Execute":
				_, err = m.Execute(ctx, batch.Command{})
			case "Read":
				_, err = m.Read(ctx, "q")
			case "ReadWithin":
				_, err = m.ReadWithin(ctx, "q", time.Hour)
			case "Stream":
				_, err = m.Stream(ctx)
			case "Upgrade":
				_, err = m.Upgrade(ctx)
			default:
				err = m.Promote(ctx)
			}
			waited := errors.Is(err, context.DeadlineExceeded) && n.faultyAt < w.running.call.started
			interrupted := errors.Is(err, context.DeadlineExceeded) || m.Err() != nil || s.stopping
			if waited || !errors.Is(err, want) && !interrupted {
				w.violate(propertyResponses, "%s at %v, which is unavailable, ends with %v", method, n.id, err)
			}
			return err
		})
	}
}

// reuseKey repeats a request after its response, then reuses its key for another command, and
// repeats the request again after a later one has withdrawn it.
func (w *world) reuseKey(n *node, _ Fault) {
	c := &client{w: w, node: n}
	session, err := w.openSession(n)
	if err != nil {
		return
	}
	c.session, c.cluster = session, w.cluster
	attempt := func(cmd *command) error {
		c.node = w.randomNode()
		return c.attempt(cmd, w.Patience-1)
	}
	first := c.newCommand("c", 10)
	for range 2 { // The retry must get the same response.
		if attempt(first) != nil {
			return
		}
	}
	if !w.OldFormat { // the previous release does not store a digest of the request
		other := w.newCommand("reused", 0, 10)
		other.session, other.seq, other.uncertain = session, first.seq, true
		w.reject(other, errors.New("the key belongs to "+first.name))
		_ = attempt(other) // a response would fail the checks
	}
	if attempt(c.newCommand("c", 10)) == nil && attempt(first) == nil {
		w.violate(propertySessions, "%v responds to %s after a later command of its session", c.node.id, first.name)
	}
}

// misuse makes a call with an invalid or extreme argument.
func (w *world) misuse(n *node, _ Fault) {
	const stranger = paxos.MaxAddress
	rejected := func(size int) string {
		cmd := w.newCommand("invalid", 0, size)
		w.reject(cmd, errors.New("invalid call"))
		return cmd.input
	}
	switch w.random.IntN(15) {
	case 0:
		w.mustFail(n, "a command over MaxCommand", "Invoke", member.ErrTooLarge,
			func(ctx context.Context, m *member.Member) error {
				_, err := m.Invoke(ctx, rejected(0)+padding[:member.MaxCommand])
				return err
			})
	case 1:
		cmd := w.newCommand("c", 0, member.MaxCommand)
		cmd.input = cmd.input[:min(len(cmd.input), member.MaxCommand)]
		c := &client{w: w, node: n, invokes: true}
		if err := c.attempt(cmd, w.Patience-1); errors.Is(err, member.ErrTooLarge) {
			w.violate(propertyRejects, "%v rejects a command of MaxCommand bytes: %v", n.id, err)
		}
	case 2:
		w.mustFail(n, "a command whose Low exceeds its Seq", "Execute", nil,
			func(ctx context.Context, m *member.Member) error {
				_, err := m.Execute(ctx, batch.Command{Session: 1, Seq: 1, Low: 2, Input: rejected(1)})
				return err
			})
	case 3:
		w.mustFail(n, "a call with a cancelled context", "Invoke", context.Canceled,
			func(ctx context.Context, m *member.Member) error {
				ctx, cancel := context.WithCancel(ctx)
				cancel()
				_, err := m.Invoke(ctx, rejected(1))
				return err
			})
	case 4:
		w.mustFail(n, "removing a node that is no member", "Remove", member.ErrNoMember,
			func(ctx context.Context, m *member.Member) error { return m.Remove(ctx, stranger) })
	case 5:
		w.mustFail(n, "a transfer to a node that is no member", "HandOver", member.ErrNoMember,
			func(ctx context.Context, m *member.Member) error { return m.HandOver(ctx, stranger) })
	case 6, 7:
		cmd := w.newCommand(poison, 0, 10)
		cmd.mayPanic = true
		w.mustFail(n, "a command that panics", "Invoke", member.ErrUnknown,
			func(ctx context.Context, m *member.Member) error {
				_, err := m.Invoke(ctx, cmd.input)
				return err
			})
	case 8:
		want := member.ErrPanicked
		if w.Minimal {
			want = member.ErrNoReader
		}
		w.mustFail(n, "a query that panics", "Read", want,
			func(ctx context.Context, m *member.Member) error {
				_, err := m.Read(ctx, poison)
				return err
			})
	case 12:
		w.mustFail(n, "a query over MaxCommand", "Read", member.ErrTooLarge,
			func(ctx context.Context, m *member.Member) error {
				_, err := m.Read(ctx, largeQuery[:member.MaxCommand+1])
				return err
			})
	case 14:
		if !n.learner && !n.inMaintenance { // then it does nothing
			promote := func(ctx context.Context, m *member.Member) error { return m.Promote(ctx) }
			_ = n.call("Promote", w.Patience, promote)
		}
	case 9, 13:
		w.overload(n)
	case 10:
		w.mimicPanic(n)
	case 11:
		if w.Workload == nil {
			c := &client{w: w, node: n, invokes: true}
			_ = c.attempt(c.newCommand(verbose, 10), w.Patience-1)
		}
	}
}

// mimicPanic submits a command whose output is the text that stands for a panic. The previous
// release cannot tell the two apart.
func (w *world) mimicPanic(n *node) {
	cmd := w.newCommand(mimic, 0, 10)
	cmd.uncertain = true
	_ = n.call("Invoke", w.Patience, func(ctx context.Context, m *member.Member) error {
		output, err := m.Invoke(ctx, cmd.input)
		if err == nil && output != paxos.MachineFailed ||
			errors.Is(err, member.ErrPanicked) && !w.OldFormat && !cmd.mayPanic {
			w.violate(propertyResponses, "%v responds %.40q (error: %v) to a command whose output is %q", n.id, output,
				err, paxos.MachineFailed)
		}
		return err
	})
}

// hoardResponses has clients leave more bytes of responses unacknowledged than the cluster caches.
// Their retries must get the first response or ErrForgotten, and execute nothing. Then they go on
// in the same sessions.
func (w *world) hoardResponses(n *node, _ Fault) {
	if w.OldFormat || w.Workload != nil {
		return // the previous release has no limit
	}
	var clients []*client
	var commands []*command
	for range batch.MaxResponseBytes/verboseOutput + 1 {
		session, err := w.openSession(n)
		if err != nil {
			break
		}
		c := &client{w: w, node: n, session: session, cluster: w.cluster}
		clients, commands = append(clients, c), append(commands, c.newCommand(verbose, 10))
	}
	executed := 0
	w.inParallel(len(clients), func(i int) {
		if clients[i].attempt(commands[i], w.Patience-1) == nil {
			executed++
		}
	})
	cached := 0
	w.inParallel(len(clients), func(i int) {
		if err := clients[i].attempt(commands[i], w.Patience-1); err == nil {
			cached++
		} else if errors.Is(err, member.ErrForgotten) {
			w.stats.Did[Hoard]++
		}
	})
	if executed == len(clients) && cached*verboseOutput > batch.MaxResponseBytes {
		w.violate(propertyBounded, "%v has cached %d responses of %d bytes", n.id, cached, verboseOutput)
	}
	w.inParallel(len(clients), func(i int) {
		c := clients[i]
		for cmd := c.newCommand("c", 10); ; {
			err := c.attempt(cmd, w.Patience-1)
			if err == nil || errors.Is(err, member.ErrForgotten) || errors.Is(err, member.ErrPanicked) {
				return
			}
			c.backOff(err)
		}
	})
}

// overload submits more bytes of commands or queries than a member holds, and cancels them. They
// come at once, and fill its inbox, or one by one while it is cut off, and fill its other queues.
func (w *world) overload(n *node) {
	if w.Workload != nil {
		return // its inputs have no padding
	}
	const calls, size = 36, member.MaxCommand - 100
	reads := w.random.IntN(4) > 0 || w.LowLimits // cheaper
	if reads {
		w.largestQuery = size
	}
	timeout, gap := w.TurnTime*50, time.Duration(0)
	if w.random.IntN(2) == 0 {
		timeout, gap = 3*monitorEvery, time.Millisecond
	}
	for i := range time.Duration(calls) {
		w.goDo(func() {
			if w.wait(i * gap); reads {
				_ = n.call("Read", timeout, func(ctx context.Context, m *member.Member) error {
					w.noteInput(size)
					_, err := m.Read(ctx, largeQuery[:size])
					return err
				})
				return
			}
			c := &client{w: w, node: n, invokes: true}
			_ = c.attempt(c.newCommand("c", size), timeout)
		})
	}
	if gap > 0 {
		w.count(&n.cut, 2*timeout)
	} else {
		w.hold(time.Second)
	}
}

var largeQuery = "large " + padding

// flood makes a thousand calls at a node that are cancelled almost at once. If the node has no
// quorum, a queue that keeps them outgrows the number of callers.
func (w *world) flood(n *node, f Fault) {
	const callers, calls = 10, 100
	timeout := max(min(f.For, 2*time.Second)/calls, time.Millisecond)
	for i := range callers {
		w.goDo(func() {
			c := &client{w: w, node: n, invokes: true}
			for range calls {
				next := w.now + timeout
				if i%2 == 0 {
					_ = w.read(n, "q", 0, timeout)
				} else {
					_ = c.attempt(c.newCommand("c", 10), timeout)
				}
				w.wait(next - w.now)
			}
		})
	}
	w.hold(timeout * calls)
}
