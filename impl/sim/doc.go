// Package sim is a deterministic simulator: it runs a cluster of paxos nodes on a virtual clock,
// with a network and disks that fail.
//
// [Run] takes [Options], which name a state machine, a generator of operations and the [Faults] to
// inject. Package workload has ready-made machines and generators. During the run, the simulator
// checks agreement, durability and liveness, and reports the first [Violation]. An [Observer]
// receives the history of calls and responses, and a trace.Recorder every step. Package runs adds
// linearizability checking and trace validation.
//
// A run uses one goroutine, and one [Chooser] makes all random choices: the same choices give the
// same run, byte for byte. By default the clock and random faults decide what happens next. With a
// [Scheduler], which decides that act by act, only the operations are random.
//
// A run has two phases. In the first, clients work while faults happen. Then the faults end, and
// the cluster has [HealBound] to respond to all open calls and to one more call at each node, and
// to bring all nodes to the same state. That repair can rescue a cluster that is stuck, so a
// Scheduler can also check progress without one: see [View.Probe].
//
// To read the code, begin with the event loop in sim.go. Then world.go lists the parts of a run,
// and step.go shows what happens in one step of a node.
package sim
