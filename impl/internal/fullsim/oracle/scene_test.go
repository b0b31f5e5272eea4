package oracle

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
)

// A scene is a settled cluster whose members stand still. A test arranges what an oracle is to see,
// and reports the events itself, so it depends on no seed and on no timing of the server.
//
// Each test of an excuse also has a case without that excuse, which must be reported.
type scene struct {
	checker
	t       *testing.T
	history *History
	health  *Health
	ledger  *ledger

	head, follower *env.Node // the leader, and another voter
}

func newScene(t *testing.T, o plan.Options) *scene {
	w := env.New(plan.WithDefaults(o))
	t.Cleanup(w.End)
	for range w.Options.Nodes {
		w.AddNode()
	}
	w.NewCluster()
	w.Nodes[0].Mode = env.Bootstrap
	for _, n := range w.Nodes {
		n.Start()
	}

	s := &scene{checker: checker{w, &Verdict{}}, t: t}
	s.runUntil(func() bool { return w.Now > w.ChangedAt+2*faultTimeouts*w.Timeout() && w.Stable() })
	s.head = w.Node(w.Ballot.Leader)
	s.follower = w.NodeAfter(s.head)
	s.history = newHistory(s.checker)
	s.ledger = &ledger{checker: s.checker, history: s.history}
	s.health = newHealth(s.checker, &s.history.load)
	s.health.expectsTransfer = func() bool { return false }
	return s
}

// unobserved hides the events of f from the oracles.
func (s *scene) unobserved(f func()) {
	on := s.world.On
	s.world.On = env.Events{}
	s.world.On.Panicked.Do(func(reason string) { s.t.Error(reason) })
	f()
	s.world.On = on
}

// runUntil lets the members run, unobserved, until a condition holds and none is within a turn.
func (s *scene) runUntil(condition func() bool) {
	isInTurn := func(n *env.Node) bool { return n.Up() && n.Server.InTurn }
	s.unobserved(func() {
		for end := s.world.Now + time.Minute; !condition() || s.world.AnyNode(isInTurn); s.world.Step() {
			if s.world.Now > end {
				s.t.Fatal("the situation does not occur")
			}
		}
	})
}

// invoke submits a real command, once the members run.
func (s *scene) invoke(n *env.Node) {
	s.world.Go(func() {
		_ = n.Call("Invoke", env.Never, func(c *env.Call) error {
			_, err := c.Member.Invoke(c.Context, env.Input("real", ""))
			return err
		})
	})
}

func emit[T any](event env.Event[T], value T) {
	for _, f := range event {
		f(value)
	}
}

// pass lets time pass, with its ticks.
func (s *scene) pass(d time.Duration) {
	for range d / env.TickEvery {
		s.world.Now += env.TickEvery
		for _, f := range s.world.On.Tick {
			f()
		}
	}
}

func (s *scene) endTurn(n *env.Node) { emit(s.world.On.TurnEnded, n.Server) }

func (s *scene) send(from, to *env.Node, part peermsg.Part) {
	emit(s.world.On.Sent, env.Frame{From: from.Server, To: to.ID, Parts: []peermsg.Part{part}})
}

// begin returns a call that waits until end is called. Its member never sees it.
func (s *scene) begin(n *env.Node, method, name string, timeout time.Duration) (c *env.Call) {
	s.unobserved(func() {
		s.world.Running = new(env.Process)
		require.NoError(s.t, n.Call(method, timeout, func(made *env.Call) error { c = made; return nil }))
		s.world.Running = nil
	})
	c.Name, c.EndedAt = name, 0
	c.Callers = append(c.Callers, &env.Process{Call: c})
	emit(s.world.On.CallBegan, c)
	return c
}

func (s *scene) end(c *env.Call, err error) {
	c.Callers = slices.DeleteFunc(c.Callers, func(p *env.Process) bool { return p.Call == c })
	c.Err, c.EndedAt = err, s.world.Now
	emit(s.world.On.CallEnded, c)
}

// expect checks that the clause has been reported, or nothing if the scene has an excuse.
func (s *scene) expect(clause string, isExcused bool) {
	s.t.Helper()
	if v := s.verdict.Violation; v == nil {
		require.True(s.t, isExcused, "%s is not reported", clause)
	} else {
		require.False(s.t, isExcused, "false alarm: %s: %s", v.Clause, v.Detail)
		require.Equal(s.t, clause, v.Clause, v.Detail)
	}
}

// testExcuse plays a scene with and without an excuse for a clause.
func testExcuse(t *testing.T, clause string, o plan.Options, play func(s *scene, isExcused bool)) {
	t.Helper()
	for _, isExcused := range []bool{false, true} {
		s := newScene(t, o)
		play(s, isExcused)
		s.expect(clause, isExcused)
	}
}
