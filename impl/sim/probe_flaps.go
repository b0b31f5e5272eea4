package sim

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// This file carries out the flaps of a probe.

// flapState is the state of the current stage's flaps.
type flapState struct {
	generation uint64          // how often the flaps have changed; the events of earlier ones are void
	off        paxos.Addresses // the nodes that are broken now
	resumeAt   []time.Duration // by node, when its last pause ends

	isElecting   bool          // the current step is the ElectionTimeout of a flapping node
	campaignedAt time.Duration // when such a step last started a ballot
}

// replaceFlaps ends the flaps so far, and lets new ones begin with the next event.
func (w *world) replaceFlaps(flaps []probe.Flap) {
	p := w.prober
	p.flaps.generation++
	p.flaps.off = 0
	p.arrival = max(p.arrival, slices.Max(p.flaps.resumeAt)) // a pause runs out
	for i := range flaps {
		*w.queue.push(w.now) = event{kind: flapEvent, client: i, id: p.flaps.generation}
	}
}

// toggleFlap breaks or repairs a node, and schedules the reverse.
func (w *world) toggleFlap(turn *event) {
	p := w.prober
	if turn.id != p.flaps.generation {
		return
	}
	f := p.stage.Flaps[turn.client]
	p.flaps.off ^= paxos.AddressesOf(f.Node)
	n, isOff, lasts := w.nodes[f.Node], p.flaps.off.Has(f.Node), f.On
	if isOff {
		lasts = f.Off
	}
	*w.queue.push(w.now + lasts) = *turn

	switch {
	case f.Kind == probe.Down && isOff:
		w.crash(n, "again and again")
	case f.Kind == probe.Down:
		for _, c := range p.writers {
			if c.home == n {
				w.giveUp(c) // the node has forgotten its call
			}
		}
		w.startNode(n)
		w.deferVoteOf(p.stage.Learner)
	case f.Kind != probe.Paused:
		w.setLinks()
	case isOff:
		p.flaps.resumeAt[f.Node] = w.now + lasts
	}
}

// isFlappedDown reports whether a flap keeps a node down now.
func (p *prober) isFlappedDown(a paxos.NodeID) bool {
	return p.flaps.off.Has(a) &&
		slices.ContainsFunc(p.stage.Flaps, func(f probe.Flap) bool { return f.Node == a && f.Kind == probe.Down })
}

// handleUnlessPaused handles a message or a timer, or keeps it until its node resumes.
func (w *world) handleUnlessPaused(e *event) {
	a := e.node
	if e.kind == messageEvent {
		a = e.envelope.To
	}
	p := w.prober
	if at := p.flaps.resumeAt[a]; w.now < at {
		*w.queue.push(at) = *e
		return
	}
	p.flaps.isElecting = e.kind == timerEvent && e.timer.Kind == paxos.ElectionTimeout && p.stage.Flapping().Has(a)
	w.handle(e)
	p.flaps.isElecting = false
}

// brokenLinks returns the links that the stage and its flaps cut now.
func (w *world) brokenLinks() []probe.Link {
	p := w.prober
	links := slices.Clip(p.stage.Cut)
	for _, f := range p.stage.Flaps {
		for _, n := range w.nodes[1:] {
			for _, l := range []probe.Link{{From: f.Node, To: n.address}, {From: n.address, To: f.Node}} {
				if p.flaps.off.Has(f.Node) && f.Cuts(l) && !slices.Contains(links, l) {
					links = append(links, l)
				}
			}
		}
	}
	return links
}
