// Package timers holds the timers that the roles of a Paxos node have set.
//
// Guarantees: each timer expires once, within a tenth of its delay of when it is due. The jitter is
// deterministic.
//
// The caller must start a turn at [Queue.NextDeadline].
package timers
