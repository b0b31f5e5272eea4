package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/member/fullsim/tally"
)

// Reads checks that a read sees all that was acknowledged before it, or before the age that it
// accepts, and that canceled queries are not executed.
type Reads struct {
	checker
	history    *History
	divergence *Divergence

	queries map[string]*Query        // those in flight, and the canceled ones
	busyAt  perServer[time.Duration] // when a turn last left the state machine running
	freshAt perServer[time.Duration] // the start of the latest call of Read that has succeeded
}

// A Query is a unique input for the state machine's Read.
type Query struct {
	call *env.Call
	name string
	age  time.Duration
	saw  *env.State

	// At the start of the call.
	minCount uint64
	freshAt  time.Duration
	reads    uint64
	begin    tally.Moment

	canceledAt time.Duration // when its caller gave up, or 0
	turns      int           // the server's turns until then
}

func newReads(c checker, history *History, divergence *Divergence) *Reads {
	o := &Reads{checker: c, history: history, divergence: divergence, queries: map[string]*Query{}}
	c.world.On.MachineCalled.Do(o.machineCalled)
	c.world.On.TurnEnded.Do(func(s *env.Server) {
		if s.Stages.Has(plan.Applying) || s.Stages.Has(plan.Restoring) {
			*o.busyAt.of(s) = c.world.Now
		} else {
			o.checkFreshness(s)
		}
	})
	return o
}

// checkFreshness checks what ReadWithin would return with the lowest age that the member serves at
// once. A random age is hardly ever that close to the limit.
func (o *Reads) checkFreshness(s *env.Server) {
	freshAsOf, machine := s.Probe.FreshAsOf(), s.Node.Machine()
	if freshAsOf.IsZero() || machine == nil || machine.Count >= o.history.acknowledged() {
		return
	}
	age := s.Now().Sub(freshAsOf)
	if want := o.history.acknowledgedBefore(o.world.Now - age); machine.Count < want {
		o.violate(propertyStaleness, "%v takes its state of %d commands to be at most %v old, but %d were "+
			"acknowledged before then", s.Node, machine.Count, age, want)
	}
}

// Begin is called before Read or, with an age, ReadWithin.
func (o *Reads) Begin(c *env.Call, name string, age time.Duration) *Query {
	q := &Query{
		call: c, name: name, age: age, begin: o.history.recorder.now(age),
		minCount: o.history.acknowledged(), freshAt: *o.freshAt.of(c.Server), reads: c.Member.Status().Reads,
	}
	if age > 0 {
		q.minCount = o.history.acknowledgedBefore(o.world.Now - age)
	}
	o.queries[name] = q
	return q
}

func (o *Reads) machineCalled(m env.MachineCall) {
	if m.Method != "Read" {
		return
	}
	q := o.queries[env.NameOf(m.Input)]
	if q == nil {
		return
	}

	q.saw = m.State
	n := q.call.Node
	hungUntil := max(n.StalledUntil, n.Disk.HungUntil, n.ResumedAt)
	longAgo := o.world.Now > max(q.canceledAt, hungUntil)+time.Second && q.call.Turns > q.turns+10
	if q.canceledAt != 0 && longAgo {
		o.violate(propertyBounded, "%v executes a query that was canceled %v ago", n, o.world.Now-q.canceledAt)
	}
}

// Returned checks the result of a query.
func (o *Reads) Returned(q *Query, output string, err error) {
	c := q.call
	o.checkServedLocally(q)
	if env.TimedOut(err) {
		q.canceledAt = o.world.Now
		q.turns = c.Turns
		return
	}
	delete(o.queries, q.name)
	if err != nil {
		return
	}

	o.history.recorder.queryReturned(q, output)
	o.reflects(c, "Reads", func(s member.Status) bool { return s.Reads > q.reads })
	property := propertyStaleness
	if q.age == 0 {
		property = propertyLinearizable
		freshAt := o.freshAt.of(c.Server)
		*freshAt = max(*freshAt, c.CalledAt)
	}

	count, ok := parseOutput(o.divergence, c, q.name, output)
	if !ok {
		return
	}
	o.history.commit(q.saw, propertyLinearizable, "a read")
	if count < q.minCount {
		o.violate(property, "a read at %v sees %d commands, but %d were acknowledged over %v before it", c.Node, count,
			q.minCount, q.age)
	}
	o.history.acknowledge(count)
}

// checkServedLocally checks that a call of ReadWithin has not waited for a majority, if the member
// had contacted one recently enough. Such a call needs one turn.
func (o *Reads) checkServedLocally(q *Query) {
	c := q.call
	isFresh := q.freshAt != 0 && c.TakenAt != 0 && c.TakenAt-q.freshAt <= q.age
	if q.age == 0 || !isFresh {
		return
	}
	enforced := o.enforced(clauseLocalRead,
		unless{*o.busyAt.of(c.Server) >= c.CalledAt, "the state machine ran in the background"})
	if enforced && c.Turns > c.TurnsBefore+2 {
		o.violate(clauseLocalRead, "ReadWithin at %v waits for %v, although a read has succeeded %v before it",
			c.Node, o.world.Now-c.CalledAt, c.CalledAt-q.freshAt)
	}
}

// BeginBarrier is called before Barrier. It returns the check of the state machine for when that
// has succeeded.
func (o *Reads) BeginBarrier(c *env.Call) (passed func()) {
	acknowledged := o.history.acknowledged()
	return func() {
		if m := c.Node.Machine(); !c.Dead && m.Count < acknowledged {
			o.violate(propertyLinearizable, "after Barrier, the state machine of %v has %d commands, but %d were "+
				"acknowledged before the call", c.Node, m.Count, acknowledged)
		}
	}
}
