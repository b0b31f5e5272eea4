package driver

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/oracle"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the ordinary mistakes of clients.

// A request makes a call, and discards all results but the error.
type request = func(*env.Call) error

func errorOf[T any](_ T, err error) error { return err }

func invoking(input string) request {
	return func(c *env.Call) error { return errorOf(c.Member.Invoke(c.Context, input)) }
}

func executing(cmd batch.Command) request {
	return func(c *env.Call) error { return errorOf(c.Member.Execute(c.Context, cmd)) }
}

func reading(query string) request {
	return func(c *env.Call) error { return errorOf(c.Member.Read(c.Context, query)) }
}

func promoting(c *env.Call) error { return c.Member.Promote(c.Context) }

// mustFail makes an invalid call. If want is not nil, it is the documented error.
func (a actor) mustFail(n *env.Node, what, method string, want error, r request) {
	_ = n.Call(method, a.world.Patience, func(c *env.Call) error {
		c.Invalid = true
		err := r(c)
		a.check.Rejects.InvalidCall(c, what, err, want)
		return err
	})
}

// doomed returns a command that must never be executed.
func (l *Load) doomed(prefix string, size int) *oracle.Command {
	cmd := l.newCommand(invoker(nil), prefix, size)
	l.check.History.Reject(cmd, errors.New("the call must fail"))
	return cmd
}

// forgeKeys submits commands in sessions that the cluster never gave to a client.
func (l *Load) forgeKeys(n *env.Node) {
	sessions := []uint64{math.MaxUint64, math.MaxUint64 - 1, math.MaxUint64 - 2, 1 << 63, 1 << 62, 1<<62 + 1, 1 << 32,
		l.world.Random.Uint64(), 1, 2, 3}

	for range 4 {
		cmd := batch.Command{Input: l.doomed("forged", 10).Input(), Session: pick(l.world, sessions...)}
		cmd.Seq = pick[uint64](l.world, 1, 2, 3, 1_700_000_000_000, 1<<62+2)
		cmd.Low = cmd.Seq
		want := member.ErrForgotten
		if cmd.Session >= 1<<62 {
			want = member.ErrReservedSession
		}
		l.mustFail(n, "a made-up session", "Execute", want, executing(cmd))
	}
	l.mustFail(n, "opening a member's session", "Execute", member.ErrReservedSession,
		executing(batch.OpenMemberSession()))
}

// callUnavailable makes every kind of request at a removed or quarantined member.
func (l *Load) callUnavailable(n *env.Node, want error) {
	s := n.Server
	try := func(method string, r request) {
		lifted := want == member.ErrDiffers && !l.check.Divergence.KnowsItDiffers(n) // by a peer's snapshot
		if s.Dead || lifted {
			return
		}
		_ = n.Call(method, l.world.Patience, func(c *env.Call) error {
			err := r(c)
			l.check.Membership.Unavailable(c, err, want)
			return err
		})
	}

	try("Invoke", invoking(l.doomed("invalid", 10).Input()))
	try("Execute", executing(batch.Command{}))
	try("Read", reading("q"))
	try("Barrier", func(c *env.Call) error { return c.Member.Barrier(c.Context) })
	try("ReadWithin", func(c *env.Call) error { return errorOf(c.Member.ReadWithin(c.Context, "q", time.Hour)) })
	try("Stream", func(c *env.Call) error { return errorOf(c.Member.Stream(c.Context)) })
	try("Snapshot", func(c *env.Call) error { return errorOf(c.Member.Snapshot(c.Context)) })
	try("Backup", func(c *env.Call) error { return c.Member.Backup(c.Context, io.Discard) })
	try("StreamLocalBackup", func(c *env.Call) error {
		_, _, err := c.Member.StreamLocalBackup(c.Context)
		return err
	})
	try("Upgrade", func(c *env.Call) error { return errorOf(c.Member.Upgrade(c.Context)) })
	try("Promote", promoting)
}

// reuseKey repeats a request after its response, then reuses its key for another command, and
// repeats the request again after a later one has withdrawn it.
func (l *Load) reuseKey(n *env.Node) {
	c := &env.Client{Node: n}
	if l.openSession(c) != nil {
		return
	}
	succeeds := func(cmd *oracle.Command) bool {
		c.Node = l.randomNode()
		return l.attempt(c, cmd, l.world.Patience-1) == nil
	}

	first := l.newCommand(c, "c", pick(l.world, 0, 10, 100, 5000))
	for range 2 {
		if !succeeds(first) {
			return
		}
	}
	other := l.doomed("reused", 10)
	other.Session = first.Session
	other.Seq = first.Seq
	other.Low = first.Low
	succeeds(other)

	nearlyEqual := batch.Command{Session: first.Session, Seq: first.Seq, Low: first.Low,
		Input: l.changeOneByte(first.Input())}
	l.mustFail(l.randomNode(), "a key that is reused for a nearly equal command", "Execute", nil,
		executing(nearlyEqual))
	if succeeds(l.newCommand(c, "c", 10)) {
		succeeds(first)
	}
}

// changeOneByte changes the first, a middle or the last byte of an input, or appends a zero.
func (l *Load) changeOneByte(input string) string {
	changed := []byte(input)
	at := pick(l.world, 0, len(input)/2, len(input)-1, len(input))
	if at == len(input) {
		return input + "\x00"
	}
	changed[at] ^= 1
	return string(changed)
}

var largeQuery = "large " + env.Padding

const unknownNode = paxos.MaxAddress

// removeUnknown makes an administrative call that needs a quorum read, and has no effect.
func (a actor) removeUnknown(n *env.Node) {
	a.mustFail(n, "removing a node that is no member", "Remove", member.ErrNoMember,
		func(c *env.Call) error { return c.Member.Remove(c.Context, unknownNode) })
}

// misuse makes the calls with an invalid argument, and one with an extreme argument.
func (l *Load) misuse(n *env.Node) {
	l.beside(func() { l.callInvalidly(n) })

	switch l.world.Random.IntN(8) {
	case 0: // exactly MaxCommand bytes
		cmd := l.newCommand(invoker(n), "c", member.MaxCommand)
		cmd.Payload = cmd.Payload[:min(len(cmd.Payload), member.MaxCommand-len(cmd.Name)-1)]
		_ = l.attempt(invoker(n), cmd, l.world.Patience-1)
	case 1, 2:
		cmd := l.newCommand(invoker(n), env.Poison, 10)
		l.mustFail(n, "a command that panics", "Invoke", member.ErrUnknown, invoking(cmd.Input()))
	case 3:
		want := member.ErrPanicked
		if l.world.Minimal {
			want = member.ErrNoReader
		}
		l.mustFail(n, "a query that panics", "Read", want, reading(env.Poison))
	case 4, 5:
		l.overload(n)
	case 6:
		if l.world.Workload == nil {
			l.invoke(n, env.Verbose, 10, l.world.Patience-1)
		}
	case 7:
		l.mustFail(n, "a command over MaxCommand", "Invoke", member.ErrTooLarge, func(c *env.Call) error {
			return invoking(l.doomed("invalid", 0).Input() + env.Padding[:member.MaxCommand])(c)
		})
	}
}

// callInvalidly makes each of the invalid or unusual calls that cost little.
func (l *Load) callInvalidly(n *env.Node) {
	l.mustFail(n, "a command whose Low exceeds its Seq", "Execute", nil, func(c *env.Call) error {
		return executing(batch.Command{Session: 1, Seq: 1, Low: 2, Input: l.doomed("invalid", 1).Input()})(c)
	})
	l.mustFail(n, "a call with a canceled context", "Invoke", context.Canceled, func(c *env.Call) error {
		ctx, cancel := context.WithCancel(c.Context)
		cancel()
		return errorOf(c.Member.Invoke(ctx, l.doomed("invalid", 1).Input()))
	})
	l.mustFail(n, "a query over MaxCommand", "Read", member.ErrTooLarge, reading(largeQuery[:member.MaxCommand+1]))

	l.invoke(n, env.Mimic, 10, l.world.Patience)
	_ = n.Call("Read", l.world.Patience, reading(env.Mimic))

	// An administrative call ends the quiet of a cluster, so some runs do without.
	if l.world.OneIn(2) {
		return
	}
	l.removeUnknown(n)
	l.mustFail(n, "a transfer to a node that is no member", "TransferLeadership", member.ErrNoMember,
		func(c *env.Call) error { return c.Member.TransferLeadership(c.Context, unknownNode) })
	if !n.Learner && !n.InMaintenance { // then it does nothing
		_ = n.Call("Promote", l.world.Patience, promoting)
	}
}
