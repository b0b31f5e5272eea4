package shrink

import (
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/wire"
)

// This file computes a digest of the simulator's state. The breadth-first search in breadth.go uses
// it to recognize a state that it has reached before, by another order of events.

// stateDigest returns the digest of everything that determines the future, except the time: the
// nodes, their disks, and all pending events. More than two equal events count as two. Otherwise
// repeated messages would make ever more states.
func stateDigest(v sim.View) (d runs.Digest) {
	for _, a := range v.Members() {
		d.AddBytes(wire.AppendDurable(nil, v.Disk(a)))
		if n := v.Node(a); n != nil {
			s := trace.Of(n)
			if s.Replica != nil && s.Replica.Reading != 0 {
				r := *s.Replica
				r.Reading = 1 // a read is in flight, and its number does not matter
				s.Replica = &r
			}
			text, _ := s.MarshalJSON() // fails only for states that no node has
			d.AddBytes(text)
		}
	}
	pending, times := runs.Digest(0), map[runs.Digest]int{}
	for i := range v.Len() {
		one := pendingDigest(v, v.Pending(i))
		if times[one]++; times[one] <= 2 {
			pending += one // a sum does not depend on the order of the events
		}
	}
	d.Add(uint64(pending))
	return d
}

// pendingDigest returns the digest of a pending event.
func pendingDigest(v sim.View, p sim.Pending) (d runs.Digest) {
	if p.Kind == sim.Message {
		return runs.DigestOf(p.Envelope)
	}
	d.Add(uint64(p.Kind), uint64(p.Node), uint64(p.Client))
	if p.Kind == sim.Alarm {
		action, _ := trace.TimerAction(v.Node(p.Node), p.Timer)
		d.AddBytes([]byte(action))
	}
	return d
}
