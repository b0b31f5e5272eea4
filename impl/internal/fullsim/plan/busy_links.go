package plan

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// BusyLinks draws a run in which nodes fall behind on shared links that are mostly full. The load
// lasts long enough for CatchUp/spare-capacity to judge them. Shared links in other runs find nothing,
// because a node seldom has both much to fetch and little room for it.
//
// All calls have deadlines, because load control may pass over the others, which is a known defect.
// The load begins when the cluster has formed. A node that meets both the load and a fault while it
// joins can stay behind, which is a known defect too (docs/reference/defects.md).
func BusyLinks(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	size := oneOf(d, 64_000, 32_000, 16_000)
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 5), Pause: time.Second, KnownDeadlines: 100,
		SharedLinks: true, Rate: PromisedRate, Delay: oneOf(d, ms, 10*ms, 20*ms),
		State: oneOf(d, 0, 0, 2_100_000), CheckpointBytes: oneOf(d, 0, 0, 1_000_000),
	}
	o.Load = &Load{
		At:  5 * time.Second,
		For: 80 * time.Second, PerSecond: PromisedRate * oneOf(d, 0.6, 0.7, 0.8) / float64(size), Size: size,
		Nodes: slices.Compact([]paxos.Address{d.node(&o), d.node(&o)}),
		Reads: oneOf(d, 0, 0, 10), Deadline: 2 * time.Second,
	}

	at := 6 * time.Second
	for range oneOf(d, 1, 2, 3) {
		lasts := 5 * d.tenths(16)
		kind := oneOf(d, Kill, Kill, Power, Stop, Cut, OneWay, Sever, Pause, Lose,
			Transfer, Grow, Learn, Replace, Leave)
		o.inject(at, kind, d.node(&o), lasts)
		at += lasts + 5*d.tenths(16)
	}
	return o
}
