package driver

import (
	"context"
	"errors"
	"strconv"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// AddReader starts a client that reads at one node until the workload ends.
func (l *Load) AddReader(n *env.Node) {
	l.world.Go(func() {
		for !l.drained() {
			// The next read often starts while the quorum round of another is in flight.
			if l.world.OneIn(2) {
				l.world.Wait(1 + l.world.UpTo(l.world.Delay))
			} else {
				l.world.Wait(l.world.UpTo(250*time.Millisecond) + l.world.Pause + l.world.Sustain/2)
			}

			var age time.Duration
			if l.world.OneIn(2) {
				age = l.world.UpTo(l.world.Stale)
			}
			if err := l.read(n, age, l.timeoutOrNone()); err != nil && !env.TimedOut(err) {
				l.world.Wait(100 * time.Millisecond)
			}
		}
	})
}

// read makes one query, whose result may be as old as age.
func (l *Load) read(n *env.Node, age, timeout time.Duration) error {
	l.queries++
	if age == 0 && l.queries%4 == 0 {
		return l.barrier(n, timeout)
	}

	name := "q" + strconv.Itoa(l.queries)
	input := name
	if l.world.Workload != nil {
		input += " " + plan.DrawQuery(l.world.Workload, l.chooser)
	} else if l.world.OneIn(8) {
		input = env.Input(name, env.Padding[:min(l.world.Largest, 40_000)])
	}
	return l.query(n, name, input, age, timeout)
}

// query calls Read or, with an age, ReadWithin.
func (l *Load) query(n *env.Node, name, input string, age, timeout time.Duration) error {
	method := "Read"
	if age > 0 {
		method = "ReadWithin"
	}

	err := n.Call(method, timeout, func(c *env.Call) (err error) {
		c.SetInput(input)
		query := l.check.Reads.Begin(c, name, age)
		var output string
		if age > 0 {
			output, err = c.Member.ReadWithin(c.Context, input, age)
		} else {
			output, err = c.Member.Read(c.Context, input)
		}
		l.check.Reads.Returned(query, output, err)
		return err
	})
	if errors.Is(err, member.ErrNoReader) {
		return nil
	}
	return err
}

// barrier reads as an application does that looks at its own state.
func (l *Load) barrier(n *env.Node, timeout time.Duration) error {
	return n.Call("Barrier", timeout, func(c *env.Call) error {
		passed := l.check.Reads.BeginBarrier(c)
		err := c.Member.Barrier(c.Context)
		if err == nil {
			passed()
		}
		return err
	})
}

// addObservers calls Watch and WhileLeading at a server that has started. Their contexts end a few
// times.
func (l *Load) addObservers(s *env.Server) {
	if !l.world.Watchers || s.Node.Foreign {
		return
	}
	for _, observe := range []func(*env.Server, time.Duration) bool{l.watch, l.whileLeading} {
		l.world.Go(func() {
			for range l.world.Random.IntN(3) {
				if s.Dead || !observe(s, 1+l.world.UpTo(3*time.Second)) {
					return
				}
			}
			if !s.Dead {
				observe(s, env.Never)
			}
		})
	}
}

// watch follows Member.Watch, and sometimes takes its time with a status. It reports whether the
// timeout has ended that, and not the member.
func (l *Load) watch(s *env.Server, timeout time.Duration) (timedOut bool) {
	_ = s.Node.Call("Watch", timeout, func(c *env.Call) error {
		for status := range c.Member.Watch(c.Context) {
			var busy time.Duration
			if l.world.OneIn(8) {
				busy = l.world.UpTo(l.world.Timeout() / 4)
			}
			l.check.Watch.Yielded(s, status, busy)
			l.world.Wait(busy)
		}
		l.check.Watch.Ended(c)
		timedOut = c.Expired
		return nil
	})
	return timedOut
}

// whileLeading is like watch, for Member.WhileLeading. Most tasks run until they are canceled, and
// some take a while to return then.
func (l *Load) whileLeading(s *env.Server, timeout time.Duration) (timedOut bool) {
	task := func(ctx context.Context, token paxos.Ballot) {
		l.world.Stats.Calls["WhileLeading"]++
		l.check.Tasks.Started(ctx, s, token)
		defer l.check.Tasks.Returned(s)

		canceled := func() bool { return ctx.Err() != nil }
		if l.world.OneIn(4) {
			s.Block(canceled, s.Now().Add(1+l.world.UpTo(3*time.Second)))
			return
		}
		s.Block(canceled, time.Time{})
		if l.world.OneIn(2) {
			s.Block(func() bool { return s.Member.Err() != nil }, s.Now().Add(1+l.world.UpTo(3*l.world.Timeout())))
		}
	}
	return env.TimedOut(s.Node.Call("WhileLeading", timeout, func(c *env.Call) error {
		return c.Member.WhileLeading(c.Context, task)
	}))
}
