// Package runs runs simulated clusters and applies every check to each run: the simulator's
// invariants, trace validation against the specification, linearizability, and recovery after the
// faults end.
//
// A [Simulation] draws the events of a run at random from a seed, and [Soak] runs many of them. A
// [Schedule] lists the scheduling choices explicitly. A [Repro] reproduces a run of either kind.
// All runs are deterministic. A violated property is not an error: it is reported in the [Outcome].
// [Register] adds a state machine of your own.
//
// To follow a run through the source, read its description in simulation.go, then run.go, checks.go
// and outcome.go.
package runs
