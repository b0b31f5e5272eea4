// Package admission keeps the work that a cluster cannot do yet at the member that was called, where
// a cancellation is free. A [Window] decides how many commands may be out, and a [Queue] which
// command or query goes next. Neither knows a deadline, because HTTP clients just hang up.
//
// Guarantees: the commands that the members let out wait for about one and a half leader timeouts in
// all later queues together, whether links, disks or the state machine are the bottleneck. Members
// with a surplus get about equal numbers of commands through. Calls leave in the order of their
// arrival unless callers give up, and a call that has outlasted those callers goes first.
package admission
