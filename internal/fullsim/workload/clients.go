package workload

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/sim"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/oracle"
)

// A Load is the clients of a run.
type Load struct {
	actor
	chooser      sim.Chooser // for the user's workload
	commandsLeft int
	queries      int
	sessions     int // requests to open one
	crowds       int // Crowd faults that keep the members' sessions idle
}

func (l *Load) start() {
	nodes := l.Nodes
	if l.ClientsAt != 0 {
		nodes = []*env.Node{l.Node(l.ClientsAt)}
	}
	for i := range l.Options.Clients {
		l.addClient(nodes[i%len(nodes)], false, l.Pause)
	}

	invokePause := max(10*l.Pause, time.Second)
	if l.BusyInvokers {
		invokePause = l.Pause
	}
	for _, n := range nodes {
		for range 3 {
			l.addClient(n, true, invokePause)
		}
		if !l.Steady {
			l.AddReader(n)
			l.AddReader(n)
		}
	}
}

// drained reports whether all commands have responses, and all faults have ended.
func (l *Load) drained() bool {
	isWaiting := func(c *env.Client) bool { return c.Waiting }
	return l.commandsLeft+l.PendingFaults == 0 && !slices.ContainsFunc(l.Clients, isWaiting)
}

// addClient starts a client that submits one command after another. With a session, it calls
// Execute, and repeats a command at the next node until it has a response. Without one, it calls
// Invoke at one node; it cannot repeat a command safely, and goes on with a new one.
func (l *Load) addClient(n *env.Node, invokes bool, pause time.Duration) {
	c := &env.Client{ID: len(l.Clients), Node: n, Invokes: invokes}
	l.Clients = append(l.Clients, c)
	c.Process = l.Go(func() { l.runClient(c, pause) })
}

func (l *Load) runClient(c *env.Client, usualPause time.Duration) {
	l.Sleep(50*time.Millisecond + l.UpTo(100*time.Millisecond)) // until the members have started
	for l.commandsLeft > 0 || l.Sustain > 0 && l.PendingFaults > 0 {
		size := l.nextSize()
		pause := usualPause
		if l.commandsLeft > 0 {
			l.commandsLeft--
		} else {
			size = min(size, 5000)
			pause = max(pause, l.UpTo(2*l.Sustain))
		}

		c.Waiting = true
		c.Since = l.Now
		for !l.submit(c, size) {
		}
		c.Waiting = false
		c.LastErr = nil
		l.check.Progress.Served(c)
		if l.commandsLeft > 0 {
			l.check.Progress.Milestone()
		}

		if l.OneIn(50) {
			pause += l.Away
		}
		l.Sleep(pause + l.UpTo(200*time.Microsecond))
		for c.Invokes && l.crowds > 0 {
			l.Sleep(time.Second)
		}
	}
}

// nextSize returns the size of the next command's payload. Most are small.
func (l *Load) nextSize() int {
	switch {
	case l.Seldom > 0 && (l.Commands-l.commandsLeft+1)%l.Seldom == 0:
		return l.Largest
	case l.Seldom > 0 || l.OneIn(2):
		return 1 + l.Random.IntN(min(l.Largest, 100))
	}
	return 1 + l.Random.IntN(l.Largest)
}

// nextPrefix returns the prefix of the next command's name, which determines its output.
func (l *Load) nextPrefix(size int) string {
	const largestEchoed = 5000 // the bounds on memory and time allow for no larger responses
	switch {
	case !l.VariedOutputs || !l.OneIn(4):
		return "c"
	case l.OneIn(10):
		return env.Empty
	case size <= largestEchoed && l.OneIn(2):
		return env.Echoed
	}
	return env.Blank
}

// submit submits a new command, and reports whether it got a response.
func (l *Load) submit(c *env.Client, size int) bool {
	for !c.Invokes && c.Session == 0 {
		if err := l.openSession(c); err != nil {
			l.backOff(c, err)
		}
	}
	c.Seq = max(c.Seq, l.FirstSeq)

	cmd := l.newCommand(c, l.nextPrefix(size), size)
	for {
		timeout := l.timeoutOrNone()
		err := l.attempt(c, cmd, timeout)
		if wasExecuted(err) {
			return true
		}
		if errors.Is(err, member.ErrForgotten) {
			c.Session = 0
		}

		l.backOff(c, err)
		impatient := timeout < l.Patience
		if c.Session == 0 || impatient && l.OneIn(2) {
			return false
		}
	}
}

func wasExecuted(err error) bool { return err == nil || errors.Is(err, member.ErrPanicked) }

// newCommand returns a client's next command. Its payload has size bytes, or is drawn from the
// user's workload.
func (l *Load) newCommand(c *env.Client, prefix string, size int) *oracle.Command {
	payload := env.Padding[:size]
	mayBeZeros := l.Zeros && size <= len(env.ZeroPadding)
	if l.Workload != nil {
		payload = l.Workload.Next(l.chooser, c.ID)
	} else if mayBeZeros && l.OneIn(2) {
		payload = env.ZeroPadding[:size]
	}

	cmd := l.check.History.NewCommand(prefix, payload)
	if !c.Invokes {
		c.Seq++
		cmd.Session = c.Session
		cmd.Seq = c.Seq
		if !c.Pipelines {
			c.Low = c.Seq
		}
		cmd.Low = c.Low
	}
	return cmd
}

// attempt makes one call with a command.
func (l *Load) attempt(client *env.Client, cmd *oracle.Command, timeout time.Duration) error {
	method := "Execute"
	if client.Invokes {
		method = "Invoke"
	}

	var call *env.Call
	var output string
	err := client.Node.Call(method, timeout, func(c *env.Call) (err error) {
		call = c
		input := cmd.Input()
		c.SetInput(input)
		if client.Invokes {
			l.check.Commands.Invoking(cmd, c)
			output, err = c.Member.Invoke(c.Context, input)
		} else {
			keyed := batch.Command{Session: cmd.Session, Seq: cmd.Seq, Low: cmd.Low, Input: input}
			output, err = c.Member.Execute(c.Context, keyed)
		}
		return err
	})

	if call != nil {
		l.check.Commands.Returned(client, cmd, call, output)
	}
	if env.TimedOut(err) && timeout == l.Patience {
		l.Stats.Retried++
	}
	return err
}

func invoker(n *env.Node) *env.Client { return &env.Client{Node: n, Invokes: true} }

// invoke calls Invoke once, with a new command.
func (l *Load) invoke(n *env.Node, prefix string, size int, timeout time.Duration) {
	c := invoker(n)
	_ = l.attempt(c, l.newCommand(c, prefix, size), timeout)
}

// backOff prepares a client for another attempt.
func (l *Load) backOff(c *env.Client, err error) {
	c.LastErr = err
	if !env.TimedOut(err) {
		l.Stats.Refused++
		l.Wait(l.Patience / 8)
	}
	if !c.Invokes && l.ClientsAt == 0 {
		c.Node = l.NodeAfter(c.Node)
	}
}

// openSession makes one attempt to get a new session for a client.
func (l *Load) openSession(client *env.Client) error {
	l.sessions++
	l.check.Commands.Opening()
	return client.Node.Call("Execute", l.Patience, func(c *env.Call) error {
		output, err := c.Member.Execute(c.Context, batch.Command{})
		if err != nil {
			return err
		}
		client.Session, _ = strconv.ParseUint(output, 10, 64)
		client.Seq = 0
		client.Low = 1
		client.Cluster = l.Cluster
		l.check.Commands.Opened(c.Node, client.Session)
		return nil
	})
}
