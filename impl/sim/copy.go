package sim

import (
	"slices"

	"multipaxos/impl/sim/probe"
)

// This file lets a Scheduler probe a run without disturbing it. A probe checks that one call ends
// while some faults stay; see package probe. It crashes nodes and cuts links, so it works on a copy
// of the world, which is the whole state of a run. A search takes many such probes in each run, so
// a copy must be cheap.

// Probe checks that the cluster can make progress from its current state, with a plan of faults and
// calls that the seed draws. It works on a copy, and leaves the run as it is. With the result's
// plan as Options.Probe, a schedule that ends here takes the same steps. The nodes must have the
// default roles.
func (v View) Probe(seed uint64) probe.Result {
	newPlanner := probe.NewPlanner
	if v.w.ProbeEndless {
		newPlanner = probe.NewEndlessPlanner
	}
	planner := newPlanner(seed, v.w.Reads != nil)
	c := v.w.copy()
	func() {
		defer c.reportPanic()
		c.runProbe(planner.Seed, v.w.schedule.liveEvents(), planner.Next)
	}()
	v.w.iterations.Add(1) // show Run's watchdog that the run is not hanging

	r := *c.prober.result
	r.Plan, r.Steps = planner.Complete(), c.stats.Steps
	// verdict.rules has the broken rules that the run tolerates; see DroppedRules.
	for _, breach := range c.verdict.rules {
		r.Rules = append(r.Rules, breach.Error())
	}
	if c.verdict.violation != nil {
		r.Failure = c.verdict.violation.Error()
		c = nil // a step may be incomplete, so the next copy must not reuse this one
	}
	v.w.lastCopy = c
	return r
}

// copy returns a world with copies of the nodes and of the waiting clients of w, and no pending
// events. It has no trace, no observer and no files.
func (w *world) copy() *world {
	c := &world{Options: w.Options, config: w.config, dice: w.dice, isCopy: true}
	c.Trace, c.Observer, c.Until = nil, nil, nil
	c.now = w.now
	if last := w.lastCopy; last != nil { // reuse the memory of the previous copy
		c.queue, c.out = last.queue, last.out
		c.queue.resetAsHeap()
	}
	c.nodes = make(nodeList, 1, len(w.nodes))
	for _, n := range w.nodes[1:] {
		c.nodes = append(c.nodes, n.copy())
	}
	c.connectParts(nil) // a probe draws no operations

	c.ledger.log = slices.Clip(w.ledger.log)
	copy(c.links.cut, w.links.cut)
	copy(c.links.partitioned, w.links.partitioned)
	c.clients.lastRead, c.clients.lastSession = w.clients.lastRead, w.clients.lastSession
	for _, open := range w.clients.withOpenCall() {
		copied := *open
		copied.node = c.nodes[open.node.address]
		c.clients.list = append(c.clients.list, &copied)
	}
	return c
}

// copy returns what a probe needs of the node. The copy shares the store, which has the node's
// files, and never writes to it.
func (n *node) copy() *node {
	c := &node{
		address: n.address, up: n.up, boots: n.boots, wiped: n.wiped, executed: n.executed,
		store: n.store, timers: slices.Clone(n.timers), readQueue: readQueue{ahead: readRound{number: n.ahead.number}},
		announced: announcements{n.announced.decisions.Clone(), n.announced.installed},
	}
	if n.up {
		c.paxos = n.paxos.Clone()
	} else {
		c.disk = n.durable().Clone()
	}
	return c
}
