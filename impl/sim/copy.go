package sim

import (
	"slices"

	"multipaxos/impl/sim/probe"
)

// Probe checks that the cluster can make progress from its current state, with a plan that the seed
// draws. It works on a copy, and leaves the run as it is. With the result's plan as Options.Probe,
// a schedule that ends here takes the same steps. The nodes must have the default roles.
func (v View) Probe(seed uint64) probe.Result {
	newPlanner := probe.NewPlanner
	if v.w.ProbeEndless {
		newPlanner = probe.NewEndlessPlanner
	}
	planner := newPlanner(seed, v.w.Reads != nil)
	c := v.w.copy()
	func() {
		defer c.reportPanic()
		c.runProbe(planner.Seed, v.w.liveEvents(), planner.Next)
	}()
	v.w.iterations.Add(1)

	r := *c.probed
	r.Plan, r.Steps = planner.Complete(), c.stats.Steps
	for _, v := range c.rules {
		r.Rules = append(r.Rules, v.Error())
	}
	if c.violation != nil {
		r.Failure = c.violation.Error()
		c = nil // a step may be incomplete
	}
	v.w.lastCopy = c
	return r
}

// copy returns a world with copies of the nodes and clients of w, and no pending events. To be
// cheap, it has no trace, no observer and no files.
func (w *world) copy() *world {
	c := &world{
		Options: w.Options, isCopy: true, chooser: w.chooser, config: w.config, now: w.now,
		cut: slices.Clone(w.cut), partitioned: slices.Clone(w.partitioned), log: slices.Clip(w.log),
		mayDiscard: w.mayDiscard, lastRead: w.lastRead, session: w.session,
		nodes: make([]*node, 1, len(w.nodes)),
	}
	c.Trace, c.Observer, c.Until = nil, nil, nil
	if last := w.lastCopy; last != nil {
		c.queue, c.out = last.queue, last.out
		c.queue.resetAsHeap()
	}
	for _, n := range w.nodes[1:] {
		copied := &node{
			address: n.address, up: n.up, boots: n.boots, wiped: n.wiped, executed: n.executed,
			store: n.store, timers: slices.Clone(n.timers), readQueue: readQueue{ahead: readRound{number: n.ahead.number}},
		}
		copied.announced = announcements{n.announced.decisions.Clone(), n.announced.installed}
		if n.up {
			copied.paxos = n.paxos.Clone()
		} else {
			copied.disk = n.durable().Clone()
		}
		c.nodes = append(c.nodes, copied)
	}
	for _, open := range w.openClients() {
		copied := *open
		copied.node = c.nodes[open.node.address]
		c.clients = append(c.clients, &copied)
	}
	return c
}
