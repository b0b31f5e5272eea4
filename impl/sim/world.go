package sim

import (
	"cmp"
	"sync/atomic"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/trace"
)

// A world is one simulated run. It consists of parts, each of which owns its state and knows only
// the parts above it in this struct. No part starts, stops or runs a node. The methods of world do
// that: they ask a part what happens, run the node, and hand the node's effects to the other parts.
type world struct {
	Options
	config paxos.Config // the configuration of every node

	// Most parts share these three, and embed them as the world does.
	timeline // the clock, and the pending events
	dice     // the random choices
	recorder // the trace, the Observer and the counters

	nodes      nodeList
	verdict    verdict    // the properties that the run has violated
	ledger     ledger     // what the nodes have voted for and executed, to check the invariants
	storage    storage    // the nodes' disks
	membership membership // who votes, and which nodes the cluster can lose
	links      links      // which nodes can reach each other
	network    network    // the messages in flight
	progress   progress   // how long clients wait
	clients    clients    // the calls and their responses
	schedule   schedule   // the pending events as a Scheduler sees them
	prober     *prober    // the state of a probe, which checks progress; nil before one

	bootstrap     *bootstrapPhase // nil after the bootstrap, or without the fault Founding
	extraDowntime time.Duration   // how much longer the node that crashes next stays down

	// The current step. Every step reuses this memory.
	out     paxos.Out
	message paxos.Envelope // its message, for its trace.Cause
	timer   trace.Timer    // its timer, for its trace.Cause

	// Run reads these two from another goroutine, to notice a step that does not return.
	iterations atomic.Uint64 // iterations of the event loop
	inHandler  atomic.Bool   // a node's handler is running; see runHandler

	recent recentMessages // for the report on a cluster that is stuck
	stuck  *probe.Report  // see Result.Stuck

	isCopy   bool   // the world is a copy for a probe; see copy
	lastCopy *world // the next copy reuses its memory
}

// newWorld returns a run that has not begun.
func newWorld(o Options, c Chooser) *world {
	o.Limit = cmp.Or(o.Limit, 30*time.Minute)
	o.Learners = o.Learners || o.Faults.Learners
	alpha, joiners := o.Membership()
	w := &world{Options: o, dice: dice{c}, nodes: nodeList{nil}}
	w.config = paxos.Config{
		ID: configID, Members: o.members()[:o.Nodes-joiners], Contacts: o.members(),
		NewMachine: o.NewMachine, Roles: o.Roles,
		CheckpointEvery: paxos.Slot(o.Checkpoint), Window: paxos.Slot(o.Window), Alpha: alpha,
		Sessions: o.Sessions, CheckpointBytes: o.CheckpointBytes, CatchupWindow: o.CatchupWindow,
	}
	for _, a := range o.members() {
		w.nodes = append(w.nodes, &node{address: a, rate: normalRate})
	}
	if o.Scheduler != nil {
		w.chooser = &Recorded{} // always chooses 0: no random faults, and the shortest delays
		w.queue.sorted = true   // a Scheduler selects events by their position
	}
	w.connectParts(c)
	if o.RecordEvents { // not in connectParts, because a copy for a probe records nothing
		w.log = &eventLog{recorder: &w.recorder, senders: map[uint64]int{}}
	}
	w.ledger.allocate(o.Operations)
	return w
}

// connectParts gives each part what it needs. The world must have its options, dice and nodes.
// inputs chooses the clients' operations.
func (w *world) connectParts(inputs Chooser) {
	t, r, v, isScheduled := &w.timeline, &w.recorder, &w.verdict, w.Scheduler != nil
	w.recorder = recorder{clock: t, tracer: w.Trace, observer: w.Observer}
	w.verdict = verdict{timeline: t, recorder: r, dropped: w.DroppedRules, until: w.Until}
	w.ledger = ledger{
		recorder: r, verdict: v,
		isScheduled: isScheduled, isCopy: w.isCopy, mayDiscard: v.drops("DecisionsOutliveStep"),
	}
	w.storage = storage{timeline: t, recorder: r, verdict: v, ledger: &w.ledger, isCopy: w.isCopy}
	w.membership = membership{nodes: w.nodes, ledger: &w.ledger, isScheduled: isScheduled, hasJoiners: w.Joiners > 0}
	w.links = links{
		timeline: t, recorder: r, verdict: v, addresses: w.config.Contacts,
		cut: make(cutSet, len(w.nodes)), partitioned: make(cutSet, len(w.nodes)),
	}
	w.network = network{timeline: t, dice: w.dice, recorder: r, Faults: &w.Faults, nodes: w.nodes, links: &w.links}
	w.network.setRates(w.Faults)
	w.progress = progress{
		timeline: t, recorder: r, nodes: w.nodes, links: &w.links, membership: &w.membership,
		isScheduled: isScheduled, clientCount: w.Clients,
	}
	w.clients = clients{
		timeline: t, dice: w.dice, recorder: r, verdict: v, faults: &w.Faults, nodes: w.nodes, progress: &w.progress,
		next: w.Next, isRead: w.Reads, inputs: inputs, isBusy: w.Busy, initial: w.Clients, callsLeft: w.Operations,
	}
	w.schedule = schedule{timeline: t, recorder: r, nodes: w.nodes, clients: &w.clients}
}
