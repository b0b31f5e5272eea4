// Package tracetlc validates traces with TLC: each event must be one step of spec/MultiPaxos.tla.
//
// It is slow, but independent of package refine, which compares traces with the Go specification.
// Here TLC evaluates the TLA+ specification itself. The packages share only the trace reader and
// the names in a verdict. [Compare] applies both, and fails if they disagree.
//
// # Method
//
// A trace is cut into segments. Each segment is written as TLA+: the state of all nodes, disks and
// messages at its start, and the events with their changes. spec/Trace.tla has TLC take the events
// as steps of MultiPaxos.tla, and compare the results. A segment must end in the state in which the
// next one starts. One run of TLC checks many segments of many traces. There is no verdict unless
// it visited exactly one state for each position in each segment.
//
// TLC does not read the trace file itself, because that would need a Java compiler on every
// machine.
//
// # Verdicts
//
// A verdict names the first wrong event, and the first condition of the step (conjunct) that fails,
// in this order: fate (the message was in flight), action (it is enabled), acceptor, replica,
// leader, scout, commanders, requester, bootstrap, seed, disk, msgs, answers, step invariants,
// invariants, and those of Argument.tla. The verdict also names the event's action and its Go
// handlers. Of msgs and answers, it shows only the elements that one side lacks. Without
// [Options.EveryEvent], TLC checks most invariants only at the end of a segment. If an invariant
// fails, the segment is checked again, event by event.
//
// # Names
//
// TLC's integers end at 2^31-1, so clients, nodes and disks are renumbered. A command is its client
// and sequence number. If it occurs with a second input, it gets a client that no state of the
// specification has. A state machine is the sequence of its commands. This package executes the
// trace's decisions to obtain the correct snapshots and outputs.
package tracetlc
