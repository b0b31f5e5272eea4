package sim

import (
	"slices"
	"time"

	"multipaxos/impl/sim/probe"
)

// This file runs a probe: a test that one call ends while some faults stay; see package probe. The
// probe has an event loop of its own. It follows a plan of stages, each of which sets the faults
// and makes some calls. The prober keeps the state, and probe_checks.go judges the last stage.
//
// The same code runs in a copy of a world, which is the state of a run, and in the run itself when
// its Scheduler has ended. It must take the same steps in both. So it must not depend on what a
// copy lacks, nor on whether a Scheduler has looked at the pending events.

// runFinalProbe runs Options.Probe at the end of the schedule, and then lets the cluster recover.
func (w *world) runFinalProbe() {
	stages, steps := w.Probe.Stages, w.stats.Steps
	w.runProbe(w.Probe.Seed, w.schedule.liveEvents(), func(probe.Cluster) (s probe.Stage, isLast bool) {
		s, stages = stages[0], stages[1:]
		return s, len(stages) == 0
	})
	p := w.prober
	p.result.Plan, p.result.Steps = *w.Probe, w.stats.Steps-steps
	if w.MaxSteps > 0 {
		w.MaxSteps += p.result.Steps // a probe has its own limit
	}
	if !w.verdict.halted {
		p.dismissClients(0) // all clients give up
		p.deferVoteOf(0)    // every learner may ask for its vote
		w.queue.sortHeap()
		w.queue.remove(func(e *event) bool { return e.kind == clientEvent || e.kind == flapEvent })
		w.heal()
	}
}

// runProbe replaces the queue's events by pending, and runs the stages that next returns.
func (w *world) runProbe(seed uint16, pending []timedEvent, next func(probe.Cluster) (probe.Stage, bool)) {
	p := &prober{
		timeline: &w.timeline, nodes: w.nodes, network: &w.network, clients: &w.clients,
		seed: seed, maxSteps: w.stats.Steps + maxProbeSteps, result: &probe.Result{Event: w.lastEvent()},
		flaps:   flapState{resumeAt: make([]time.Duration, len(w.nodes))},
		leaders: make([]leaderWatch, len(w.nodes)),
	}
	w.phase, w.prober, w.Learners, w.links.longFaults = probing, p, false, nil
	for _, n := range w.nodes[1:] {
		w.clearNodeFaults(n)
		n.snapshot = nil
	}
	p.requeue(pending)

	for !w.verdict.interrupted() {
		s, isLast := next(p.cluster())
		wasSettled := isLast && p.isSettled() // the cluster has been idle under one leader
		w.beginStage(s)
		if isLast {
			w.awaitCall(wasSettled)
			w.awaitQuiet()
			return
		}
		w.runUntil(w.now+s.For, nil)
	}
}

// beginStage sets the faults of a stage, and makes its calls. Only the call at s.Read may be a
// quorum read, which the last argument of w.call selects.
func (w *world) beginStage(s probe.Stage) {
	p := w.prober
	p.enterStage(s)
	w.recent.reset(w.now)
	w.setProbeLinks()
	for _, n := range w.nodes[1:] {
		down := s.Down.Has(n.address) || p.isFlappedDown(n.address)
		if down && n.up {
			w.kill(n, "for long")
		} else if !down && !n.up {
			w.startNode(n)
		}
	}
	p.deferVoteOf(s.Learner)

	p.startWriters()
	if s.Campaign != 0 {
		w.campaign(w.nodes[s.Campaign])
	}
	if s.Write != 0 {
		p.caller = w.clients.add(w.nodes[s.Write])
		// A burst leaves commands in the cluster for which nobody waits.
		for range s.Burst {
			w.call(p.caller, w.ProbeWrite, false)
			w.clients.giveUp(p.caller)
		}
		w.call(p.caller, w.ProbeWrite, false)
	}
	if s.Read != 0 {
		p.caller = w.clients.add(w.nodes[s.Read])
		w.call(p.caller, w.ProbeRead, w.Reads != nil)
	}
}

// setProbeLinks cuts the links that the probe breaks now, and restores the others.
func (w *world) setProbeLinks() {
	broken := probe.Stage{Cut: w.prober.brokenLinks()}
	cut := make(cutSet, len(w.nodes))
	for _, l := range broken.Cut {
		cut[l.To] = cut[l.To].With(l.From)
	}
	if w.isCopy {
		w.links.cut = cut
	} else if !slices.Equal(cut, w.links.cut) {
		w.healPartitions()
		w.links.partitioned = cut
		w.updateLinks(NotePartition, broken.DescribeCuts())
	}
}

// runUntil is the event loop of a probe. It handles events in the order of their times, until end.
// If c is not nil, it also stops once that client's call has ended.
func (w *world) runUntil(end time.Duration, c *client) {
	p := w.prober
	// An earlier call may have left its deadlineEvent in the queue, so each has a number.
	p.deadlines++
	w.iterations.Add(1) // show Run's watchdog that the run is not hanging
	*w.queue.push(end) = event{kind: deadlineEvent, id: p.deadlines}
	var e event
	for !w.verdict.interrupted() {
		if c != nil && !c.open {
			return
		}
		w.now = w.queue.popHeap(&e)
		switch {
		case e.kind == deadlineEvent && e.id == p.deadlines:
			return
		case e.kind == clientEvent: // the turn of the clients that write steadily
			if writer := p.nextWriter(&e); writer != nil {
				w.call(writer, w.ProbeWrite, false)
			}
		case e.kind == flapEvent:
			if f, ok := p.toggleFlap(&e); ok {
				w.applyFlap(f)
			}
		case e.kind == restartEvent: // only a stage or a flap starts a node
		case !p.postpone(&e): // the event's node is not paused
			p.flaps.isElecting = p.isFlapperElection(&e)
			w.handle(&e)
			p.flaps.isElecting = false
		}
		if w.stats.Steps > p.maxSteps {
			w.failStuck("Budget", c, "a probe has taken %d steps, and has not ended", maxProbeSteps)
		}
	}
}

// applyFlap breaks or repairs the node of a flap that has just been toggled. A flap is a fault that
// comes and goes.
func (w *world) applyFlap(f probe.Flap) {
	p, n := w.prober, w.nodes[f.Node]
	switch {
	case f.Kind == probe.Paused: // the prober postpones the node's events
	case f.Kind != probe.Down:
		w.setProbeLinks()
	case p.flaps.broken.Has(f.Node):
		w.kill(n, "again and again")
	default:
		w.startNode(n)
		p.deferVoteOf(p.stage.Learner)
	}
}
