// Package fullsim is the full-node simulator. It runs real members (package member) through their
// public API: event loop, sessions, batching, write-ahead log, checkpoints and snapshot transfers
// are the code of a real cluster. Only goroutines, clock, files and network are simulated. Apart
// from [Check], which tests an application's own state machine, it is an implementation detail.
//
//	result, err := fullsim.Run(fullsim.Random(17))
//
// Clients write, read and cancel calls. Operators upgrade, back up, restore, salvage, stop nodes,
// and change the membership and the leader. Both make mistakes. Meanwhile processes crash, links
// fail, and disks are slow, fill up, lose data, or lose power within any operation: see [Kind].
//
// Every command is unique, and the state machine's state identifies the sequence of commands that
// led to it. So the simulator knows whose response a client got, and what a replica, a backup or a
// salvage holds. README.md lists the properties that it checks.
//
// An [Interruption] strikes when a member has one combination of stages and queues, or makes a file
// operation from one place. A run with Options.Survey lists those that are possible, so that it can
// be repeated with each.
//
// The same [Options] give the same run, byte for byte. [Shrink] makes a failing run smaller.
// With Options.Journal, the nodes record their steps, and package merge turns these into a trace
// for validation against the specification.
package fullsim
