package plan

import (
	"time"

	"multipaxos/impl/sim"
)

// CopyOnSlowLinks draws a run in which nodes start on old copies, while the votes of their peers
// need longer for the link than a node waits for a silent member.
func CopyOnSlowLinks(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 5), Rate: oneOf(d, 1.25e6, 0.6e6), Delay: oneOf(d, ms/2, 5*ms),
		Clients: 1, Commands: 20, Pause: 50 * ms, Patience: 10 * time.Second,
	}
	for i := range time.Duration(3) {
		o.schedule(Fault{At: time.Second + i*20*time.Second, Kind: OldCopy, Node: d.node(&o), For: d.tenths(10),
			Then: oneOf(d, 1, 2)})
	}
	return o
}

// RestartBesideSlowLink draws a run in which all nodes but the leader restart on intact
// directories. They share the leader's uplink, over which its large votes must reach them. That has
// 10 or 2 Mbit/s, or just too little for the nodes to wait for those votes.
func RestartBesideSlowLink(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	o := Options{
		Seed: seed, Nodes: oneOf(d, 3, 3, 3, 5), Rate: 125e6, Delay: oneOf(d, ms/20, ms/2),
		Clients: 1, Commands: 5, Pause: 50 * ms, Patience: 10 * time.Second, Silence: time.Minute,
	}
	tooSlow := 2000 / (o.Nodes - 1) // 62.5 kB/s for each peer
	o.Uplink = Uplink{Node: d.node(&o), Slowness: oneOf(d, 100, 500, tooSlow, tooSlow, tooSlow)}
	o.schedule(Fault{At: 2 * time.Second, Kind: Isolate, Node: o.Uplink.Node, For: d.tenths(10), Then: oneOf(d, 1, 2)})
	return o
}

// RottenSnapshots draws a run in which a node joins while every stored snapshot is damaged. It has no
// other fault, because no member could start again before it has replaced its snapshot. The cluster
// is often idle, and its last checkpoint often has the last slot.
func RottenSnapshots(c sim.Chooser, seed uint64) Options {
	d := dice{c}
	o := Options{
		Seed: seed, Nodes: oneOf(d, 1, 1, 2, 3), Rate: 12.5e6, State: oneOf(d, 1_100_000, 2_100_000),
		Snapshots: oneOf(d, Forked, Streamed, Viewed), StateTime: oneOf(d, 0, 20*ms, 500*ms),
		Clients: 1, Commands: oneOf(d, 10, 10, 100), Pause: 50 * ms, CheckpointBytes: oneOf(d, 0, 1),
	}
	if d.oneIn(5) {
		o.Stores = append(o.Stores, d.node(&o))
	}
	for i := range time.Duration(2) {
		o.inject(3*time.Second+i*5*time.Second, Rot, d.node(&o), d.tenths(5))
	}
	return o
}
