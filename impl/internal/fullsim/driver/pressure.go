package driver

import (
	"errors"
	"sync"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/oracle"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
)

// This file has the clients that push a member to one of its limits.

// crowd opens so many sessions at a node, in four waves, that the cluster forgets those of idle
// clients. The clients that use the members' own sessions rest meanwhile, and call while the batch
// that evicts those sessions is in flight.
func (l *Load) crowd(n *env.Node, d time.Duration) {
	const waves, callers = 4, 200
	expiry := l.sessions + batch.MaxSessions - l.world.Random.IntN(20)
	l.crowds++
	resume := sync.OnceFunc(func() {
		l.crowds--
		for range 100 {
			l.world.Go(func() {
				l.world.Wait(l.world.UpTo(4 * (l.world.Delay + l.world.SyncTime + time.Millisecond)))
				l.invoke(l.randomNode(), "c", 10, l.world.Patience)
			})
		}
		for _, c := range l.world.Clients {
			if c.Invokes {
				c.Process.Wake(l.world.UpTo(2*l.world.Delay + l.world.SyncTime))
			}
		}
	})
	openSessions := func() {
		for range batch.MaxSessions/waves/callers + 1 {
			if l.sessions == expiry {
				resume()
			}
			if l.openSession(&env.Client{Node: n}) != nil {
				return
			}
		}
	}

	for range waves {
		for range callers {
			l.world.Go(openSessions)
		}
		l.world.Hold(d / waves)
	}
	l.world.At(l.world.Now+time.Second, resume) // if the crowd has failed
}

// hoardResponses has clients leave more bytes of responses unacknowledged than the cluster caches.
// Their retries must get the first response or ErrForgotten, and execute nothing. Then they go on
// in the same sessions.
func (l *Load) hoardResponses(n *env.Node) {
	if l.world.Workload != nil {
		return
	}
	var clients []*env.Client
	var commands []*oracle.Command
	for range batch.MaxResponseBytes/env.VerboseOutput + 1 {
		c := &env.Client{Node: n}
		if l.openSession(c) != nil {
			break
		}
		clients = append(clients, c)
		commands = append(commands, l.newCommand(c, env.Verbose, 10))
	}

	submitAll := func() (responses int) {
		l.world.InParallel(len(clients), func(i int) {
			if err := l.attempt(clients[i], commands[i], l.world.Patience-1); err == nil {
				responses++
			} else if errors.Is(err, member.ErrForgotten) {
				l.world.Stats.Did[plan.Hoard]++
			}
		})
		return responses
	}
	executed := submitAll()
	cached := submitAll()
	if executed == len(clients) {
		l.check.Commands.Cached(n, cached)
	}

	l.world.InParallel(len(clients), func(i int) {
		c := clients[i]
		for cmd := l.newCommand(c, "c", 10); ; {
			err := l.attempt(c, cmd, l.world.Patience-1)
			if wasExecuted(err) || errors.Is(err, member.ErrForgotten) {
				return
			}
			l.backOff(c, err)
		}
	})
}

// overload submits more bytes of commands or queries than a member holds, and cancels them. They
// come at once, and fill its inbox, or one by one while it is cut off, and fill its other queues.
func (l *Load) overload(n *env.Node) {
	if l.world.Workload != nil {
		return // its inputs have no padding
	}
	const calls, size = 36, plan.MaxPayload
	reads := !l.world.OneIn(4) || l.world.LowLimits // cheaper
	timeout := l.world.TurnTime * 50
	var gap time.Duration
	if l.world.OneIn(2) {
		timeout = 3 * env.TickEvery
		gap = time.Millisecond
	}

	for i := range time.Duration(calls) {
		l.world.Go(func() {
			l.world.Wait(i * gap)
			if !reads {
				l.invoke(n, "c", size, timeout)
				return
			}
			_ = n.Call("Read", timeout, func(c *env.Call) error {
				c.SetInput(largeQuery[:size])
				return reading(largeQuery[:size])(c)
			})
		})
	}
	if gap > 0 {
		l.raise(&n.Cut, 2*timeout)
	} else {
		l.world.Hold(time.Second)
	}
}

// flood makes a thousand calls of all kinds at a node, which are canceled almost at once. If the
// node has no quorum, a queue that keeps them outgrows the number of callers. In some runs, floods
// have no commands, which would also renew the request IDs that reads use up.
//
// Most callers linger while their member must serve them. If even a healthy member would miss the
// timeout, they do so only in half of the runs.
func (l *Load) flood(n *env.Node, d time.Duration) {
	const callers, impatient, calls = 10, 2, 100
	timeout := max(min(d, 2*time.Second)/calls, time.Millisecond)
	onlyReads := l.world.Seed%3 == 0
	until := l.world.Now + timeout*calls
	for i := range callers {
		l.world.Go(func() {
			l.world.Running.Lingers = i >= impatient && (timeout > l.usualCall() || l.world.Seed%2 == 0)
			for l.world.Now < until {
				next := l.world.Now + timeout
				switch {
				case i == 0 && l.world.State <= 1000:
					l.backUp(n, timeout)
				case i%2 == 0 || onlyReads:
					_ = l.read(n, 0, timeout)
				default:
					l.invoke(n, "c", 10, timeout)
				}
				l.world.Wait(next - l.world.Now)
			}
		})
	}
	l.world.Hold(timeout * calls)
}

// strand has a command executed whose member neither learns of that, nor can repeat it for d.
func (l *Load) strand(n *env.Node, d time.Duration) {
	c := invoker(n)
	cmd := l.newCommand(c, "c", pick(l.world, 10, 5000))
	l.world.Go(func() { _ = l.attempt(c, cmd, d+l.world.Patience) })
	l.raise(&n.Deaf, 5*l.world.Delay+3*l.world.SyncTime+time.Millisecond)
	l.raise(&n.Mute, d)
}

// burst submits about as many commands or bytes at once as a member holds, and waits for them
// without a deadline. Some bursts share one session.
func (l *Load) burst(n *env.Node) {
	limits := l.world.Limits()
	calls := min(limits.Calls, 1000)
	size := 10
	prefix := "c"
	if l.world.OneIn(2) {
		size = min(plan.MaxPayload, limits.Frame/3) // a frame above the limit would travel alone
		calls = limits.PendingBytes / size
		prefix = pick(l.world, "c", env.Heavy)
	}

	c := &env.Client{Node: n, Invokes: l.world.OneIn(2), Pipelines: true}
	if !c.Invokes && l.openSession(c) != nil {
		return
	}
	l.world.InParallel(calls*(7+l.world.Random.IntN(3))/8, func(int) {
		_ = l.attempt(c, l.newCommand(c, prefix, size), env.Never)
	})
}

// saturate keeps a member busy for d, with clients that neither pause nor give up: a few whose
// commands occupy the state machine, or many with cheap ones.
func (l *Load) saturate(n *env.Node, d time.Duration) {
	clients, prefix := 8, env.Heavy
	if l.world.OneIn(3) {
		clients, prefix = 100, "c"
	}

	until := l.world.Now + d
	left := 3000 // bounds the cost of the run
	l.world.InParallel(clients, func(int) {
		l.world.Wait(l.world.UpTo(l.world.Timeout())) // or they would all share one batch, with a gap after it
		for c := invoker(n); l.world.Now < until && left > 0; left-- {
			if l.attempt(c, l.newCommand(c, prefix, 4), env.Never) != nil {
				l.world.Wait(l.world.Timeout())
			}
		}
	})
}
