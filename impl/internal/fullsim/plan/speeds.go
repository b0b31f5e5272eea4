package plan

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// ApplyTimeOf returns the longest time that a call of Apply or Read takes at a node.
func ApplyTimeOf(o *Options, id paxos.Address) time.Duration {
	return o.ApplyTime / time.Duration(max(1, ByID(o.MachineSpeeds, id)))
}

// CommitTimeOf returns the longest time that a commit takes at a node, besides its fsync.
func CommitTimeOf(o *Options, id paxos.Address) time.Duration {
	return o.CommitTime / time.Duration(max(1, ByID(o.StoreSpeeds, id)))
}

// drawSpeeds makes the nodes of some runs unequal. It has its own source of choices, so that the
// other options of a seed do not depend on it.
func (o *Options) drawSpeeds() {
	const stream = 1 << 59
	d := dice{sim.Seeded(o.Seed ^ stream)}
	if !d.oneIn(3) {
		return
	}
	for range o.Nodes {
		o.MachineSpeeds = append(o.MachineSpeeds, oneOf(d, 1, 1, 3, 30))
		o.StoreSpeeds = append(o.StoreSpeeds, oneOf(d, 1, 1, 3, 30))
	}
}

// unequal draws a run in which some followers apply commands more slowly than clients submit them.
// When they are seconds behind, the leader fails. In runs with an odd seed, one of them has been
// replaced before. The commands run out in the end, so that all members can catch up.
func unequal(c sim.Chooser, seed uint64) Options {
	const fast = 100
	d := dice{c}
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 5), Delay: oneOf(d, ms/20, ms/2, 2*ms),
		Clients: 4, Commands: 1500, Pause: 10 * ms, Patient: true, ClientsAt: oneOf[paxos.Address](d, 2, 2, 0),
		ApplyTime: oneOf(d, 120*ms, 150*ms), Snapshots: oneOf(d, Forked, Streamed, Viewed),
		Silence: 30 * time.Second, Drill: true,
	}
	// N1 and N2 are fast. Without one of them, a quorum needs one of the others.
	o.MachineSpeeds = []int{fast, fast}
	if d.oneIn(2) {
		o.Stores, o.CommitTime = []paxos.Address{1, 2, 3, 4, 5}[:o.Nodes], oneOf(d, 100*ms, time.Second)
		o.StoreSpeeds = slices.Clone(o.MachineSpeeds)
	}

	failure := Fault{Past: 1200 + d.Choose(200), Kind: oneOf(d, Kill, Kill, Power, Pause, Cut, Deaf, Mute), Node: 1,
		When: Leading, Follow: true, For: 8 * time.Second}
	if seed%2 == 1 {
		o.Pause, o.ApplyTime = 40*ms, 3*o.ApplyTime
		o.inject(time.Second+d.tenths(5), Lose, 3, d.tenths(3))
	} else if d.oneIn(4) { // the leader returns as the only member that is up to date
		o.MachineSpeeds, o.ClientsAt = []int{fast}, 1
		failure.Kind, failure.For = Kill, d.tenths(10)
	}
	o.schedule(failure)
	o.drawCallers()
	return o
}
