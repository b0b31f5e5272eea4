package sim

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// This file carries out the plan of a probe; see package probe. The same code runs in a copy of a
// world and at the end of a schedule, and must take the same steps in both. So it must not depend
// on what a copy lacks, nor on whether a Scheduler has looked at the pending events.

// A prober is the state of a probe while it runs.
type prober struct {
	seed     uint16
	stage    probe.Stage
	began    time.Duration   // when the stage began
	delays   []time.Duration // of each link; see linkDelay
	arrival  time.Duration   // when the last message in flight arrives
	flaps    flapState
	writers  []*client
	caller   *client
	leaders  []leaderWatch // by node
	lastWork time.Duration // when a node last wrote a vote or a ballot
	maxSteps int
	pauses   uint64 // calls of runUntil; the pauseEvent of an earlier one is void
}

// maxProbeSteps ends a probe whose messages or timers multiply.
const maxProbeSteps = 500_000

// A timedEvent is an event that has been taken from the queue.
type timedEvent struct {
	event
	due time.Duration
}

// liveEvents returns the pending messages, and the timers of running roles, in their order.
func (w *world) liveEvents() []timedEvent {
	list := make([]timedEvent, 0, w.queue.len())
	for _, k := range w.queue.list {
		if e := &w.queue.events[k.index]; e.kind == messageEvent || e.kind == timerEvent && !w.obsolete(e) {
			list = append(list, timedEvent{*e, max(k.at, w.now)})
		}
	}
	return list
}

// runFinalProbe runs Options.Probe, and then lets the cluster recover.
func (w *world) runFinalProbe() {
	stages, steps := w.Probe.Stages, w.stats.Steps
	w.runProbe(w.Probe.Seed, w.liveEvents(), func(probe.Cluster) (s probe.Stage, isLast bool) {
		s, stages = stages[0], stages[1:]
		return s, len(stages) == 0
	})
	w.probed.Plan, w.probed.Steps = *w.Probe, w.stats.Steps-steps
	if w.MaxSteps > 0 {
		w.MaxSteps += w.probed.Steps
	}
	if !w.halted {
		w.dismissClients(0)
		w.deferVoteOf(0)
		w.prober = nil
		w.queue.sortHeap()
		w.queue.remove(func(e *event) bool { return e.kind == clientEvent || e.kind == flapEvent })
		w.heal()
	}
}

// runProbe replaces the pending events, and runs the stages that next returns.
func (w *world) runProbe(seed uint16, pending []timedEvent, next func(probe.Cluster) (probe.Stage, bool)) {
	w.prober = &prober{
		seed: seed, delays: make([]time.Duration, len(w.nodes)*len(w.nodes)),
		leaders: make([]leaderWatch, len(w.nodes)), maxSteps: w.stats.Steps + maxProbeSteps,
		flaps: flapState{resumeAt: make([]time.Duration, len(w.nodes))},
	}
	w.probed, w.Learners, w.longFaults = &probe.Result{Event: View{w}.Events()}, false, nil
	for _, n := range w.nodes[1:] {
		w.clearNodeFaults(n)
		n.snapshot = nil
	}
	w.drawPhases(pending)

	for !w.interrupted() {
		s, isLast := next(w.cluster())
		wasSettled := isLast && w.isSettled()
		w.beginStage(s)
		if isLast {
			w.awaitCall(wasSettled)
			w.awaitQuiet()
			return
		}
		w.runUntil(w.now+s.For, nil)
	}
}

// interrupted reports whether Options.Until ends the run.
func (w *world) interrupted() bool {
	w.halted = w.halted || w.Until != nil && w.Until()
	return w.halted
}

// cluster returns the nodes as they are now. The next call overwrites the result.
func (w *world) cluster() probe.Cluster {
	w.roles = append(w.roles[:0], nil)
	for _, n := range w.nodes[1:] {
		w.roles = append(w.roles, n.paxos)
	}
	return w.roles
}

// drawPhases gives the events new times. Under a Scheduler, most are overdue.
func (w *world) drawPhases(pending []timedEvent) {
	p := w.prober
	w.queue.resetAsHeap()
	phases := Seeded(uint64(p.seed))
	for _, e := range pending {
		period := paxos.FollowInterval
		switch e.timer.Kind {
		case paxos.CatchupTimeout, paxos.CheckpointTimeout:
			period = paxos.CatchupInterval
		case paxos.Heartbeat:
			period = heartbeatInterval
		}
		if p.seed != 0 {
			e.due = w.now + period*time.Duration(phases.Choose(1000))/1000
		}
		if e.kind == messageEvent {
			p.arrival = max(p.arrival, e.due)
		}
		*w.queue.push(e.due) = e.event
	}
}

// beginStage sets the faults of a stage, and makes its calls.
func (w *world) beginStage(s probe.Stage) {
	p := w.prober
	w.dismissClients(s.Writer)
	if !slices.Equal(s.Flaps, p.stage.Flaps) {
		w.replaceFlaps(s.Flaps)
	}
	p.stage, p.began = s, w.now
	w.recent.reset(w.now)
	w.setDelays()
	w.setLinks()
	for _, n := range w.nodes[1:] {
		if down := s.Down.Has(n.address) || p.isFlappedDown(n.address); down && n.up {
			w.crash(n, "for long")
		} else if !down && !n.up {
			w.startNode(n)
		}
	}
	w.deferVoteOf(s.Learner)

	if s.Writer != 0 && p.writers == nil {
		for range probe.Writers {
			p.writers = append(p.writers, w.addClient(w.nodes[s.Writer]))
		}
		*w.queue.push(w.now) = event{kind: clientEvent, client: p.writers[0].index}
	}
	if s.Campaign != 0 {
		w.campaign(w.nodes[s.Campaign])
	}
	if s.Write != 0 {
		p.caller = w.addClient(w.nodes[s.Write])
		for range s.Burst {
			w.callWith(p.caller, w.ProbeWrite, false)
			w.giveUp(p.caller)
		}
		w.callWith(p.caller, w.ProbeWrite, false)
	}
	if s.Read != 0 {
		p.caller = w.addClient(w.nodes[s.Read])
		w.callWith(p.caller, w.ProbeRead, w.Reads != nil)
	}
}

// deferVoteOf lets every node but the given one ask for a vote.
func (w *world) deferVoteOf(learner paxos.NodeID) {
	for _, n := range w.nodes[1:] {
		if n.up {
			n.paxos.DeferVote = n.address == learner
		}
	}
}

// dismissClients makes all clients give up, except the steady writers of the given node.
func (w *world) dismissClients(writer paxos.NodeID) {
	p := w.prober
	if writer != p.stage.Writer || p.stage.Down.Has(writer) {
		p.writers = nil
	}
	for _, c := range w.clients {
		if !slices.Contains(p.writers, c) {
			w.giveUp(c)
		}
	}
	p.caller = nil
}

func (w *world) giveUp(c *client) {
	if c.open {
		w.cancel(c)
		w.abandon(c)
	}
}

// writeSteadily lets a writer call, if one is idle, and schedules the next turn.
func (w *world) writeSteadily(turn *event) {
	p := w.prober
	if p.writers == nil || p.writers[0].index != turn.client {
		return // it belongs to earlier writers
	}
	*w.queue.push(w.now + p.stage.Pace()) = *turn
	if a := p.stage.Writer; p.isFlappedDown(a) || w.now < p.flaps.resumeAt[a] {
		return
	}
	if i := slices.IndexFunc(p.writers, func(c *client) bool { return !c.open }); i >= 0 {
		w.callWith(p.writers[i], w.ProbeWrite, false)
	}
}

// setDelays gives each link a fixed delay. Delays that vary from message to message would end a duel
// by luck.
func (w *world) setDelays() {
	p := w.prober
	links := Seeded(uint64(p.seed) << 16)
	spread := [...]int{1, 300, 500, 950}[p.seed%4] // in thousandths of the longest delay
	for i := range p.delays {
		p.delays[i] = p.stage.Delay - p.stage.Delay*time.Duration(links.Choose(spread))/1000
	}
}

// setLinks cuts the links that are broken now, and restores the others.
func (w *world) setLinks() {
	broken := probe.Stage{Cut: w.brokenLinks()}
	cut := make([]paxos.Addresses, len(w.nodes))
	for _, l := range broken.Cut {
		cut[l.To] = cut[l.To].With(l.From)
	}
	if w.isCopy {
		w.cut = cut
	} else if !slices.Equal(cut, w.cut) {
		w.healPartitions()
		w.partitioned = cut
		w.updateLinks(NotePartition, broken.DescribeCuts())
	}
}

// linkDelay returns the delay of a message that is sent during a probe.
func (w *world) linkDelay(e *paxos.Envelope) time.Duration {
	p := w.prober
	d := p.delays[int(e.From)*len(w.nodes)+int(e.To)]
	p.arrival = max(p.arrival, w.now+d)
	return d
}

// runUntil handles events in the order of their times, until end. If c is not nil, it also stops
// once that client's call has ended.
func (w *world) runUntil(end time.Duration, c *client) {
	p := w.prober
	p.pauses++
	w.iterations.Add(1)
	*w.queue.push(end) = event{kind: pauseEvent, id: p.pauses}
	var e event
	for !w.interrupted() && (c == nil || c.open) {
		w.now = w.queue.popHeap(&e)
		switch {
		case e.kind == pauseEvent && e.id == p.pauses:
			return
		case e.kind == clientEvent:
			w.writeSteadily(&e)
		case e.kind == flapEvent:
			w.toggleFlap(&e)
		case e.kind != restartEvent: // only a stage starts a node
			w.handleUnlessPaused(&e)
		}
		if w.stats.Steps > p.maxSteps {
			w.failStuck("Budget", c, "a probe has taken %d steps, and has not ended", maxProbeSteps)
		}
	}
}
