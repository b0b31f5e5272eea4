package driver

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/oracle"
	"multipaxos/impl/member"
	"multipaxos/impl/sim"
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
	nodes := l.world.Nodes
	if l.world.ClientsAt != 0 {
		nodes = []*env.Node{l.world.Node(l.world.ClientsAt)}
	}
	for i := range l.world.Options.Clients {
		l.addClient(nodes[i%len(nodes)], false, l.world.Pause)
	}

	invokePause := max(10*l.world.Pause, time.Second)
	if l.world.BusyInvokers {
		invokePause = l.world.Pause
	}
	for _, n := range nodes {
		for range 3 {
			l.addClient(n, true, invokePause)
		}
		if !l.world.Steady {
			l.AddReader(n)
			l.AddReader(n)
		}
	}
}

// drained reports whether all commands have responses, and all faults have ended.
func (l *Load) drained() bool {
	isWaiting := func(c *env.Client) bool { return c.Waiting }
	return l.commandsLeft+l.world.PendingFaults == 0 && !slices.ContainsFunc(l.world.Clients, isWaiting)
}

// addClient starts a client that submits one command after another. With a session, it calls
// Execute, and repeats a command at the next node until it has a response. Without one, it calls
// Invoke at one node; it cannot repeat a command safely, and goes on with a new one.
func (l *Load) addClient(n *env.Node, invokes bool, pause time.Duration) {
	c := &env.Client{ID: len(l.world.Clients), Node: n, Invokes: invokes}
	l.world.Clients = append(l.world.Clients, c)
	c.Process = l.world.Go(func() { l.runClient(c, pause) })
}

func (l *Load) runClient(c *env.Client, usualPause time.Duration) {
	l.world.Sleep(50*time.Millisecond + l.world.UpTo(100*time.Millisecond)) // until the members have started
	for l.commandsLeft > 0 || l.world.Sustain > 0 && l.world.PendingFaults > 0 {
		size := l.nextSize()
		pause := usualPause
		if l.commandsLeft > 0 {
			l.commandsLeft--
		} else {
			size = min(size, 5000)
			pause = max(pause, l.world.UpTo(2*l.world.Sustain))
		}

		c.Waiting = true
		c.Since = l.world.Now
		for !l.submit(c, size) {
		}
		c.Waiting = false
		c.LastErr = nil
		l.check.Progress.Served(c)
		if l.commandsLeft > 0 {
			l.check.Progress.Milestone()
		}

		if l.world.OneIn(50) {
			pause += l.world.Away
		}
		l.world.Sleep(pause + l.world.UpTo(200*time.Microsecond))
		for c.Invokes && l.crowds > 0 {
			l.world.Sleep(time.Second)
		}
	}
}

// nextSize returns the size of the next command's payload. Most are small.
func (l *Load) nextSize() int {
	switch {
	case l.world.Seldom > 0 && (l.world.Commands-l.commandsLeft+1)%l.world.Seldom == 0:
		return l.world.Largest
	case l.world.Seldom > 0 || l.world.OneIn(2):
		return 1 + l.world.Random.IntN(min(l.world.Largest, 100))
	}
	return 1 + l.world.Random.IntN(l.world.Largest)
}

// nextPrefix returns the prefix of the next command's name, which determines its output.
func (l *Load) nextPrefix(size int) string {
	const largestEchoed = 5000 // the bounds on memory and time allow for no larger responses
	switch {
	case !l.world.VariedOutputs || !l.world.OneIn(4):
		return "c"
	case l.world.OneIn(10):
		return env.Empty
	case size <= largestEchoed && l.world.OneIn(2):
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
	c.Seq = max(c.Seq, l.world.FirstSeq)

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
		impatient := timeout < l.world.Patience
		if c.Session == 0 || impatient && l.world.OneIn(2) {
			return false
		}
	}
}

func wasExecuted(err error) bool { return err == nil || errors.Is(err, member.ErrPanicked) }

// newCommand returns a client's next command. Its payload has size bytes, or is drawn from the
// user's workload.
func (l *Load) newCommand(c *env.Client, prefix string, size int) *oracle.Command {
	payload := env.Padding[:size]
	mayBeZeros := l.world.Zeros && size <= len(env.ZeroPadding)
	if l.world.Workload != nil {
		payload = l.world.Workload.Next(l.chooser, c.ID)
	} else if mayBeZeros && l.world.OneIn(2) {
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
	if env.TimedOut(err) && timeout == l.world.Patience {
		l.world.Stats.Retried++
	}
	return err
}

func invoker(n *env.Node) *env.Client { return &env.Client{Node: n, Invokes: true} }

// invoke calls Invoke once, with a new command.
func (l *Load) invoke(n *env.Node, prefix string, size int, timeout time.Duration) {
	c := invoker(n)
	_ = l.attempt(c, l.newCommand(c, prefix, size), timeout)
}

// readOrInvoke makes one call of Options.Load or Options.Steps. The prefix determines its cost.
func (l *Load) readOrInvoke(n *env.Node, isRead bool, prefix string, size int, timeout time.Duration) error {
	if isRead {
		l.queries++
		name := prefix + "q" + strconv.Itoa(l.queries)
		return l.query(n, name, name, 0, timeout)
	}
	c := invoker(n)
	return l.attempt(c, l.newCommand(c, prefix, size), timeout)
}

// backOff prepares a client for another attempt.
func (l *Load) backOff(c *env.Client, err error) {
	c.LastErr = err
	if !env.TimedOut(err) {
		l.world.Wait(l.world.Patience / 8)
	}
	if !c.Invokes && l.world.ClientsAt == 0 {
		c.Node = l.world.NodeAfter(c.Node)
	}
}

// openSession makes one attempt to get a new session for a client.
func (l *Load) openSession(client *env.Client) error {
	l.sessions++
	l.check.Commands.Opening()
	return client.Node.Call("Execute", l.world.Patience, func(c *env.Call) error {
		output, err := c.Member.Execute(c.Context, batch.Command{})
		if err != nil {
			return err
		}
		client.Session, _ = strconv.ParseUint(output, 10, 64)
		client.Seq = 0
		client.Low = 1
		client.Cluster = l.world.Cluster
		l.check.Commands.Opened(c.Node, client.Session)
		return nil
	})
}
