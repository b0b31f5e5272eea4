package sim

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim/probe"
)

// This file has the flaps of a probe, which checks progress in stages that each have their own
// faults. A flap is a fault that comes and goes: it breaks one node for a while, lets the node work
// for a while, and so on; see probe.Flap. Each flap has one event in the queue, which toggles it. A
// broken node is down, or paused, or has lost links.

// flapState is the state of the current stage's flaps.
type flapState struct {
	generation uint64          // how often the flaps have changed; the events of earlier ones are ignored
	broken     paxos.Addresses // the nodes that are broken now
	resumeAt   []time.Duration // by node, when its last pause ends

	isElecting   bool          // the current step is the ElectionTimeout of a flapping node
	campaignedAt time.Duration // when such a step last started a ballot
}

// replaceFlaps ends the flaps so far, and lets new ones begin with the next event.
func (p *prober) replaceFlaps(flaps []probe.Flap) {
	p.flaps.generation++
	p.flaps.broken = 0
	p.network.expectArrival(slices.Max(p.flaps.resumeAt)) // a pause holds messages until it ends
	for i := range flaps {
		*p.queue.push(p.now) = event{kind: flapEvent, owner: i, id: p.flaps.generation}
	}
}

// toggleFlap marks the node of a flapEvent as broken or as repaired, and schedules the reverse. It
// returns the flap, or false if the event belongs to earlier flaps.
func (p *prober) toggleFlap(e *event) (probe.Flap, bool) {
	if e.id != p.flaps.generation {
		return probe.Flap{}, false
	}
	f := p.stage.Flaps[e.owner] // owner is the index of the flap
	p.flaps.broken ^= paxos.AddressesOf(f.Node)
	isBroken, duration := p.flaps.broken.Has(f.Node), f.On
	if isBroken {
		duration = f.Off
	}
	*p.queue.push(p.now + duration) = *e

	switch {
	case f.Kind == probe.Paused && isBroken:
		p.flaps.resumeAt[f.Node] = p.now + duration
	case f.Kind == probe.Down && !isBroken:
		for _, c := range p.writers {
			if c.home == p.nodes[f.Node] {
				p.clients.giveUp(c) // the node has forgotten its call
			}
		}
	}
	return f, true
}

// isFlappedDown reports whether a flap keeps a node down now.
func (p *prober) isFlappedDown(a paxos.NodeID) bool {
	return p.flaps.broken.Has(a) &&
		slices.ContainsFunc(p.stage.Flaps, func(f probe.Flap) bool { return f.Node == a && f.Kind == probe.Down })
}

// postpone reports whether the node of a message or a timer is paused. If so, it queues the event
// again for the end of the pause.
func (p *prober) postpone(e *event) bool {
	a := e.node
	if e.kind == messageEvent {
		a = e.envelope.To
	}
	at := p.flaps.resumeAt[a]
	if p.now >= at {
		return false
	}
	*p.queue.push(at) = *e
	return true
}

// isFlapperElection reports whether an event is the ElectionTimeout of a flapping node.
func (p *prober) isFlapperElection(e *event) bool {
	return e.kind == timerEvent && e.timer.Kind == paxos.ElectionTimeout && p.stage.Flapping().Has(e.node)
}

// brokenLinks returns the links that the stage and its flaps cut now.
func (p *prober) brokenLinks() []probe.Link {
	links := slices.Clip(p.stage.Cut)
	for _, f := range p.stage.Flaps {
		for _, n := range p.nodes[1:] {
			for _, l := range []probe.Link{{From: f.Node, To: n.address}, {From: n.address, To: f.Node}} {
				if p.flaps.broken.Has(f.Node) && f.Cuts(l) && !slices.Contains(links, l) {
					links = append(links, l)
				}
			}
		}
	}
	return links
}
