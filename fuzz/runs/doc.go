// Package runs runs simulated clusters and applies every check to each run: the simulator's
// invariants, trace validation against the specification, linearizability, and recovery after the
// faults end.
//
// A [Run] describes a run, and [Run.Do] returns its [Outcome]. All runs are deterministic. A
// violated property is not an error: the Outcome reports it. [Soak] does many runs, and [Register]
// adds a state machine of your own.
//
// To follow a run through the source, read run.go, execute.go, checks.go and outcome.go.
// docs/glossary.md defines the words, such as act, harm, rule and wrong step.
package runs
