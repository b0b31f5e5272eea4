package fullsim

import (
	"iter"
	"math"
	"runtime/debug"
	"time"
)

// A clock runs events in the order of their virtual times. Simulated goroutines are coroutines, so
// only one of them runs at a time.
type clock struct {
	now      time.Duration
	events   []*event // a heap
	sequence uint64   // counts the events that were ever scheduled
	running  *process
	idle     []*coroutine
	panicked func(reason any, stack string)
}

// never is the deadline of a wait without one.
const never = time.Duration(math.MaxInt64)

type event struct {
	at       time.Duration
	sequence uint64 // orders events with the same time
	position int    // in the heap, from 1; 0 if the event is not scheduled
	do       func()
}

func (e *event) before(o *event) bool { return e.at < o.at || e.at == o.at && e.sequence < o.sequence }

// at schedules a function for a time, or for now if that time has passed.
func (c *clock) at(at time.Duration, do func()) { c.schedule(&event{do: do}, at) }

// schedule adds an event to the heap, or moves it.
func (c *clock) schedule(e *event, at time.Duration) {
	c.sequence++
	e.at, e.sequence = max(at, c.now), c.sequence
	if e.position == 0 {
		c.events = append(c.events, e)
		e.position = len(c.events)
	}
	c.sift(e, e.position-1)
}

// sift stores e in the heap, which has a hole at index i.
func (c *clock) sift(e *event, i int) {
	q := c.events
	for up := (i - 1) / 2; i > 0 && e.before(q[up]); up = (i - 1) / 2 {
		q[i], q[up].position = q[up], i+1
		i = up
	}
	for down := 2*i + 1; down < len(q); down = 2*i + 1 {
		if down+1 < len(q) && q[down+1].before(q[down]) {
			down++
		}
		if !q[down].before(e) {
			break
		}
		q[i], q[down].position = q[down], i+1
		i = down
	}
	q[i], e.position = e, i+1
}

func (c *clock) cancel(e *event) {
	if e.position == 0 {
		return
	}
	n := len(c.events) - 1
	last, hole := c.events[n], e.position-1
	c.events[n], c.events, e.position = nil, c.events[:n], 0
	if last != e {
		c.sift(last, hole)
	}
}

// step runs the next event.
func (c *clock) step() {
	next := c.events[0]
	c.cancel(next)
	c.now = next.at
	next.do()
}

// A process is a simulated goroutine. It can be suspended anywhere in its call stack, so the code
// of a member runs unchanged while an fsync takes virtual time.
type process struct {
	*coroutine // nil until it first runs

	clock  *clock
	event  event // resumes it
	run    func()
	asleep bool // wake can end its wait
	dead   bool

	snapshotTask bool // it is a member's goroutine for a whole snapshot

	owner *server     // the server whose goroutine it is; nil for clients and operators
	call  *call       // the call to a member that it is in, or nil
	ready func() bool // the condition for which it is blocked in a member, or nil
}

// killed is the panic that unwinds a killed process.
type killed struct{}

// spawn starts a process, which first runs when the current one is suspended.
func (c *clock) spawn(owner *server, run func()) *process {
	p := &process{clock: c, owner: owner, run: run}
	p.event.do = p.resume
	c.schedule(&p.event, c.now)
	return p
}

func (p *process) resume() {
	c := p.clock
	if s := p.owner; s != nil && s.node.paused > 0 {
		s.node.frozen = append(s.node.frozen, p)
		return
	}
	if p.coroutine == nil {
		p.coroutine = c.idleCoroutine()
	}
	p.asleep, c.running = false, p
	p.next()
	c.running = nil
}

// A coroutine runs one process after another: most are short, and growing a new stack is expensive.
type coroutine struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
}

func (c *clock) idleCoroutine() *coroutine {
	if last := len(c.idle) - 1; last >= 0 {
		co := c.idle[last]
		c.idle = c.idle[:last]
		return co
	}
	co := &coroutine{}
	co.next, co.stop = iter.Pull(func(yield func(struct{}) bool) {
		for co.yield = yield; c.running.runToEnd(); {
			if c.idle = append(c.idle, co); !yield(struct{}{}) {
				return
			}
		}
	})
	return co
}

// runToEnd runs the process, and reports whether it has returned without being killed.
func (p *process) runToEnd() (returned bool) {
	defer func() {
		if reason := recover(); reason != nil && !p.dead {
			p.clock.panicked(reason, string(debug.Stack()))
		}
		p.dead = true
	}()
	p.run()
	p.clock.alive()
	p.poll()
	return true
}

// poll wakes the processes that p may have unblocked since it last ran.
func (p *process) poll() {
	if p.owner != nil {
		p.owner.poll(&p.owner.blocked)
		p.owner.poll(&p.owner.callers)
	} else if p.call != nil {
		p.call.server.poll(&p.call.server.blocked)
	}
}

// alive unwinds the running process if it was killed. Everything with an effect outside a process
// calls it first, since a member may recover from the panic or run deferred functions.
func (c *clock) alive() {
	if c.running != nil && c.running.dead {
		panic(killed{})
	}
}

// waitUntil suspends the running process until the deadline, or until its event is moved.
func (c *clock) waitUntil(deadline time.Duration) {
	c.alive()
	p := c.running
	p.poll()
	if deadline != never {
		if len(c.events) > 0 && deadline < c.events[0].at { // nothing happens meanwhile
			c.now, p.asleep = max(c.now, deadline), false
			c.sequence++
			return
		}
		c.schedule(&p.event, deadline)
	}
	if !p.yield(struct{}{}) {
		panic(killed{})
	}
}

// wait suspends the running process for d.
func (c *clock) wait(d time.Duration) {
	if c.alive(); d > 0 {
		c.waitUntil(c.now + d)
	}
}

// sleep is like wait, but wake can end it early.
func (c *clock) sleep(d time.Duration) {
	c.running.asleep = true
	c.wait(max(d, 1))
}

// waitFor suspends the running process until a condition holds, which it checks at intervals.
func (c *clock) waitFor(condition func() bool) {
	for d := time.Millisecond; !condition(); d = min(2*d, 100*time.Millisecond) {
		c.wait(d)
	}
}

// wake ends the sleep of a process after d.
func (p *process) wake(d time.Duration) {
	if p.asleep && !p.dead {
		p.asleep = false
		p.clock.schedule(&p.event, p.clock.now+d)
	}
}

// kill ends a process other than the running one.
func (p *process) kill() {
	if p.dead {
		return
	}
	p.dead = true
	p.clock.cancel(&p.event)
	if p.coroutine == nil {
		return
	}
	caller := p.clock.running
	p.clock.running = p // for its deferred functions
	p.stop()
	p.clock.running = caller
}
