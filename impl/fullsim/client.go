package fullsim

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
)

// A client submits one command after another. With a session, it calls Execute, and repeats a
// command at the next node until it has a response. Without one, it calls Invoke at one node; it
// cannot repeat a command safely, and goes on with a new one.
type client struct {
	w       *world
	id      int
	node    *node
	invokes bool // it calls Invoke
	pause   time.Duration
	process *process

	session, seq uint64
	cluster      int    // the cluster that opened the session
	opened       [2]int // world.sessions when it submitted each of its last two commands

	waiting bool          // the client awaits the response to a command
	since   time.Duration // when it began to wait
	lastErr error
}

func (w *world) addClient(n *node, invokes bool, pause time.Duration) {
	c := &client{w: w, id: len(w.clients), node: n, invokes: invokes, pause: pause}
	w.clients = append(w.clients, c)
	c.process = w.goDo(c.run)
}

func (c *client) run() {
	w := c.w
	w.sleep(50*time.Millisecond + w.upTo(100*time.Millisecond)) // until the members have started
	for w.commandsLeft > 0 || w.Sustain > 0 && w.faults > 0 {
		size, pause := w.nextSize(), c.pause
		if w.commandsLeft > 0 {
			w.commandsLeft--
		} else {
			size, pause = min(size, 5000), max(pause, w.upTo(2*w.Sustain))
		}
		c.waiting, c.since, c.opened = true, w.now, [2]int{c.opened[1], w.sessions}
		for !c.submit(size) {
		}
		c.waiting, c.lastErr = false, nil
		c.node.responses++
		w.noteResponse(c)
		if w.random.IntN(50) == 0 {
			pause += w.Away
		}
		w.sleep(pause + w.upTo(200*time.Microsecond))
		for c.invokes && w.crowds > 0 {
			w.sleep(time.Second)
		}
	}
}

// nextSize returns the size of the next command's payload. Most are small.
func (w *world) nextSize() int {
	switch {
	case w.Seldom > 0 && (w.Commands-w.commandsLeft+1)%w.Seldom > 0, w.Seldom == 0 && w.random.IntN(2) == 0:
		return 1 + w.random.IntN(min(w.Largest, 100))
	case w.Seldom > 0:
		return w.Largest
	}
	return 1 + w.random.IntN(w.Largest)
}

// submit submits a new command, and reports whether it got a response.
func (c *client) submit(size int) bool {
	w := c.w
	if !c.invokes && c.session == 0 {
		c.openSession()
	}
	cmd := c.newCommand("c", size)
	defer func() { cmd.input = "" }() // the history keeps every command
	for {
		timeout, impatient := w.timeout()
		err := c.attempt(cmd, timeout)
		switch {
		case err == nil || errors.Is(err, member.ErrPanicked):
			return true
		case errors.Is(err, member.ErrWithdrawn):
			w.violate(propertyResponses, "%v tells a waiting client that it has withdrawn its command", c.node.id)
		case errors.Is(err, member.ErrForgotten):
			c.checkForgotten()
			c.session = 0
		}
		c.backOff(err)
		if c.session == 0 || impatient && w.random.IntN(2) == 0 {
			return false
		}
	}
}

func (c *client) newCommand(prefix string, size int) *command {
	cmd := c.w.newCommand(prefix, c.id, size)
	if !c.invokes {
		c.seq++
		cmd.session, cmd.seq = c.session, c.seq
	}
	return cmd
}

// timeout returns the timeout of a call. An impatient one ends at about the time of the response.
func (w *world) timeout() (timeout time.Duration, impatient bool) {
	if w.Cancel > 0 && w.random.IntN(w.Cancel) == 0 {
		return 1 + w.upTo(4*w.Delay+2*w.SyncTime), true
	}
	return w.Patience, false
}

// attempt makes one call with a command, and checks its result.
func (c *client) attempt(cmd *command, timeout time.Duration) error {
	w, n := c.w, c.node
	called, responses, output, method := w.now, n.responses, "", "Execute"
	if c.invokes {
		method = "Invoke"
	}
	err := n.call(method, timeout, func(ctx context.Context, m *member.Member) (err error) {
		if w.noteInput(len(cmd.input)); c.invokes {
			output, err = m.Invoke(ctx, cmd.input)
		} else {
			output, err = m.Execute(ctx,
				batch.Command{Session: cmd.session, Seq: cmd.seq, Low: cmd.seq, Input: cmd.input})
		}
		return err
	})
	c.checkRefusal(cmd, err)
	switch {
	case err == nil && !c.invokes && c.cluster != w.cluster:
		w.violate(propertySessions, "%v accepts session %d of the cluster before the restore, and responds %.40q to %s",
			n.id, cmd.session, output, cmd.name)
	case err == nil:
		w.checkResponse(n, cmd, output, called)
	case errors.Is(err, member.ErrPanicked) && !cmd.mayPanic:
		w.violate(propertyResponses, "%v reports a panic for %s, which did not panic", n.id, cmd.name)
	case !errors.Is(err, member.ErrUnknown) && !cmd.uncertain && c.invokes:
		w.reject(cmd, err)
	case !errors.Is(err, member.ErrUnknown) && !cmd.uncertain && cmd.committed:
		w.reject(cmd, err)
	case errors.Is(err, context.DeadlineExceeded) && timeout == w.Patience:
		w.stats.Retried++
		if later := n.responses - responses; later > 8 && w.faults == 0 && w.calmSince(called-w.Patience) {
			w.violate(propertyResponses, "%v has responded to %d later calls, but not to %s in %v", n.id, later,
				cmd.name, w.now-called)
		}
	}
	cmd.uncertain = cmd.uncertain || err == nil || errors.Is(err, member.ErrUnknown)
	return err
}

// backOff prepares the client for another attempt.
func (c *client) backOff(err error) {
	w := c.w
	if c.lastErr = err; !errors.Is(err, context.DeadlineExceeded) {
		w.stats.Refused++
		w.wait(w.Patience / 8)
	}
	if !c.invokes {
		c.node = w.nodeAfter(c.node)
	}
}

func (c *client) openSession() {
	for {
		session, err := c.w.openSession(c.node)
		if err == nil {
			c.session, c.seq, c.cluster = session, 0, c.w.cluster
			return
		}
		c.backOff(err)
	}
}

func (w *world) openSession(n *node) (session uint64, err error) {
	w.sessions++
	err = n.call("Execute", w.Patience, func(ctx context.Context, m *member.Member) error {
		output, err := m.Execute(ctx, batch.Command{})
		if err != nil {
			return err
		}
		session, _ = strconv.ParseUint(output, 10, 64)
		if session == 0 {
			w.violate(propertySessions, "a client of %v opens a session, and gets %.40q", n.id, output)
		} else if w.sessionIDs[session] {
			w.violate(propertyUniqueIDs, "%v gives session %d to a second client", n.id, session)
		}
		w.sessionIDs[session] = true
		return nil
	})
	return session, err
}

// checkForgotten checks that the cluster has forgotten the client's session for a reason. Faults
// other than Crowd make members open sessions, too, which the simulator cannot count.
func (c *client) checkForgotten() {
	w := c.w
	if opened := w.sessions - c.opened[0]; w.onlyCrowds && 2*opened < batch.MaxSessions {
		w.violate(propertyResponses, "%v has forgotten a session, though only %d were opened since it was last used",
			c.node.id, opened)
	}
}

// crowd opens so many sessions at a node, in four waves, that the cluster forgets those of idle
// clients. The clients that use the members' own sessions rest meanwhile, and call while the batch
// that evicts those sessions is in flight.
func (w *world) crowd(n *node, f Fault) {
	const waves, callers = 4, 200
	expiry := w.sessions + batch.MaxSessions - w.random.IntN(20)
	w.crowds++
	resume := sync.OnceFunc(func() {
		w.crowds--
		for _, c := range w.clients {
			if c.invokes {
				c.process.wake(w.upTo(2*w.Delay + w.SyncTime))
			}
		}
	})
	for range waves {
		for range callers {
			w.goDo(func() {
				for range batch.MaxSessions/waves/callers + 1 {
					if w.sessions == expiry {
						resume()
					}
					if _, err := w.openSession(n); err != nil {
						return
					}
				}
			})
		}
		w.hold(f.For / waves)
	}
	w.at(w.now+time.Second, resume) // if the crowd has failed
}
