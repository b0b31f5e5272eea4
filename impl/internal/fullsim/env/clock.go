package env

import (
	"iter"
	"math"
	"runtime/debug"
	"time"
)

// A Clock runs timers in the order of their virtual times. Simulated goroutines are coroutines, so
// only one of them runs at a time.
type Clock struct {
	Now      time.Duration
	timers   []*Timer // a heap
	sequence uint64   // counts the timers that were ever scheduled
	Running  *Process
	idle     []*coroutine
	panicked func(reason any, stack string)
}

// Never is the deadline of a wait without one.
const Never = time.Duration(math.MaxInt64)

// A Timer is a function that is scheduled for a time.
type Timer struct {
	at       time.Duration
	sequence uint64 // orders timers with the same time
	position int    // in the heap, from 1; 0 if the timer is not scheduled
	do       func()
}

func (e *Timer) before(o *Timer) bool { return e.at < o.at || e.at == o.at && e.sequence < o.sequence }

// At schedules a function for a time, or for now if that time has passed.
func (c *Clock) At(at time.Duration, do func()) *Timer {
	e := &Timer{do: do}
	c.schedule(e, at)
	return e
}

// schedule adds a timer to the heap, or moves it.
func (c *Clock) schedule(e *Timer, at time.Duration) {
	c.sequence++
	e.at = max(at, c.Now)
	e.sequence = c.sequence
	if e.position == 0 {
		c.timers = append(c.timers, e)
		e.position = len(c.timers)
	}
	c.sift(e, e.position-1)
}

// sift stores e in the heap, which has a hole at index i.
func (c *Clock) sift(e *Timer, i int) {
	q := c.timers
	for up := (i - 1) / 2; i > 0 && e.before(q[up]); up = (i - 1) / 2 {
		q[i] = q[up]
		q[up].position = i + 1
		i = up
	}
	for down := 2*i + 1; down < len(q); down = 2*i + 1 {
		if down+1 < len(q) && q[down+1].before(q[down]) {
			down++
		}
		if !q[down].before(e) {
			break
		}
		q[i] = q[down]
		q[down].position = i + 1
		i = down
	}
	q[i] = e
	e.position = i + 1
}

// Unschedule cancels a timer, unless it has fired.
func (c *Clock) Unschedule(e *Timer) {
	if e.position == 0 {
		return
	}

	n := len(c.timers) - 1
	last := c.timers[n]
	hole := e.position - 1
	c.timers[n] = nil
	c.timers = c.timers[:n]
	e.position = 0
	if last != e {
		c.sift(last, hole)
	}
}

// step runs the next timer.
func (c *Clock) step() {
	next := c.timers[0]
	c.Unschedule(next)
	c.Now = next.at
	next.do()
}

// A Process is a simulated goroutine. It can be suspended anywhere in its call stack, so the code
// of a member runs unchanged while an fsync takes virtual time.
type Process struct {
	*coroutine // nil until it first runs

	clock  *Clock
	timer  Timer // resumes it
	run    func()
	asleep bool // wake can end its wait
	Dead   bool

	Lingers      bool // Options.Linger applies to all of its calls
	SnapshotTask bool // it is a member's goroutine for a whole snapshot
	owesPassTime bool // see Server.beforeSnapshotTask

	Owner *Server     // the server whose goroutine it is; nil for clients and operators
	Call  *Call       // the call to a member that it is in, or nil
	ready func() bool // the condition for which it is blocked in a member, or nil
}

// killed is the panic that unwinds a killed process.
type killed struct{}

// spawn starts a process, which first runs when the current one is suspended.
func (c *Clock) spawn(owner *Server, run func()) *Process {
	p := &Process{clock: c, Owner: owner, run: run}
	p.timer.do = p.resume
	c.schedule(&p.timer, c.Now)
	return p
}

func (p *Process) resume() {
	c := p.clock
	if s := p.Owner; s != nil && s.Node.Paused > 0 {
		s.Node.frozen = append(s.Node.frozen, p)
		return
	}

	if p.coroutine == nil {
		p.coroutine = c.idleCoroutine()
	}
	p.asleep = false
	c.Running = p
	p.next()
	c.Running = nil
}

// A coroutine runs one process after another: most are short, and growing a new stack is expensive.
type coroutine struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
}

func (c *Clock) idleCoroutine() *coroutine {
	if last := len(c.idle) - 1; last >= 0 {
		co := c.idle[last]
		c.idle = c.idle[:last]
		return co
	}

	co := &coroutine{}
	co.next, co.stop = iter.Pull(func(yield func(struct{}) bool) {
		for co.yield = yield; c.Running.runToEnd(); {
			c.idle = append(c.idle, co)
			if !yield(struct{}{}) {
				return
			}
		}
	})
	return co
}

// runToEnd runs the process, and reports whether it has returned without being killed.
func (p *Process) runToEnd() (returned bool) {
	defer func() {
		if reason := recover(); reason != nil && !p.Dead {
			p.clock.panicked(reason, string(debug.Stack()))
		}
		p.Dead = true
	}()

	p.run()
	p.clock.alive()
	p.poll()
	return true
}

// poll wakes the processes that p may have unblocked since it last ran.
func (p *Process) poll() {
	if p.Owner != nil {
		p.Owner.poll(&p.Owner.blocked)
		p.Owner.poll(&p.Owner.Callers)
	} else if p.Call != nil {
		p.Call.poll(&p.Call.blocked)
	}
}

// alive unwinds the running process if it was killed. Everything with an effect outside a process
// calls it first, since a member may recover from the panic or run deferred functions.
func (c *Clock) alive() {
	if c.Running != nil && c.Running.Dead {
		panic(killed{})
	}
}

// waitUntil suspends the running process until the deadline, or until its timer is moved.
func (c *Clock) waitUntil(deadline time.Duration) {
	c.alive()
	p := c.Running
	p.poll()

	if deadline != Never {
		if len(c.timers) > 0 && deadline < c.timers[0].at { // nothing happens meanwhile
			c.Now = max(c.Now, deadline)
			p.asleep = false
			c.sequence++
			return
		}
		c.schedule(&p.timer, deadline)
	}
	if !p.yield(struct{}{}) {
		panic(killed{})
	}
}

// Wait suspends the running process for d.
func (c *Clock) Wait(d time.Duration) {
	c.alive()
	if d > 0 {
		c.waitUntil(c.Now + d)
	}
}

// Sleep is like wait, but wake can end it early.
func (c *Clock) Sleep(d time.Duration) {
	c.Running.asleep = true
	c.Wait(max(d, 1))
}

// WaitFor suspends the running process until a condition holds, which it checks at intervals.
func (c *Clock) WaitFor(condition func() bool) {
	for d := time.Millisecond; !condition(); d = min(2*d, 100*time.Millisecond) {
		c.Wait(d)
	}
}

// Wake ends the sleep of a process after d.
func (p *Process) Wake(d time.Duration) {
	if p.asleep && !p.Dead {
		p.asleep = false
		p.clock.schedule(&p.timer, p.clock.Now+d)
	}
}

// kill ends a process other than the running one.
func (p *Process) kill() {
	if p.Dead {
		return
	}
	p.Dead = true
	p.clock.Unschedule(&p.timer)

	if p.coroutine == nil {
		return
	}

	caller := p.clock.Running
	p.clock.Running = p // for its deferred functions
	p.stop()
	p.clock.Running = caller
}
