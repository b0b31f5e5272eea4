// Package refine validates traces: each event of a run must be one step of the specification. It
// checks a run in progress, or a trace in a file.
//
// # Method
//
// A [Validator] has a node of package model for each node of the run. It executes each event as one
// action of the model, with the parameters of the event: a message, a timer, a command or a disk.
// Then it compares the node's state, disk, messages and answers, and checks the invariants of the
// specification. The event determines the action, so the model has one successor, and a difference
// in the recorded state is the fault of this event or of the node's last one.
//
// The specification omits the contents of the state machine. A real state machine for each node
// therefore executes the same commands, to obtain the correct outputs, sessions and snapshots. A
// trace does not record the node's own machine, so damage to it shows only in a later output or
// checkpoint, unless [Validator.CompareMachines] is set.
//
// # Verdicts
//
// The validator compares whole states, and does not trust the changes that the trace records. Its
// verdict names the event, the event's line, and the first of these parts that is wrong:
//
//   - header: the quorum must be a majority.
//   - fate: a message that is delivered, lost or duplicated must have been in flight, and be
//     unchanged.
//   - action: the specification's action must be enabled.
//   - acceptor, replica and the other roles: the role's whole state after the step must be that of
//     the specification.
//   - disk: the durable state after the step's writes must be that of the specification. At a
//     Start, so must the state that the node has read.
//   - msgs, answers: the step's messages and responses must be those of the specification.
//   - An invariant of MultiPaxos.tla: it must hold of the step, and of the state after the step.
//   - An invariant of argument.go, which says why Paxos is safe: the step must be justified.
//
// Within that part, the verdict names the exact field, such as state.sessions[1].seq. The key of an
// entry is its slot, its client or its node.
//
// With "check trace --tlc", TLC validates the trace too. Only TLC evaluates the invariant
// DecidedIsLogged. TLC rejects slots and ballots above 2³¹−1.
//
// # Edited code
//
// A Validator stops at the first step that differs from the specification. An [ArgumentChecker]
// checks only the invariants of argument.go, on the recorded states and messages, so it also serves
// code that differs on purpose.
//
// # Where traces and the specification differ
//
//   - A node's first Start is its initial state. A crash and the next Start are one step:
//     CrashRestart, WipeRestart or ReturnRestart, depending on the disk.
//   - A step whose writes were lost in a crash did not happen, and is in no trace.
//   - [Stutters] lists the events that are not steps. A test checks that they change nothing.
//   - Where the specification has a choice, the event selects one of its alternatives: whether a
//     Replica changes its leader when its timer fires, to which node, whom a node asks to join,
//     whether a new node puts off its request to vote, and how many slots a checkpoint keeps.
//   - A node whose storage has cleared Durable.Retained restarts as in version 7, without the slots
//     below its checkpoint. The flag must stay clear until the node writes its next checkpoint.
//   - A Cancel is a stuttering step: the command keeps its Requester, and its response is dropped.
//   - Stalled messages are not in the specification. They only influence when a node tries to lead.
//   - Traces of earlier versions are checked against the rules of their version.
//
// # Cost
//
// Only new votes, decisions and proposals take time, since tables share their memory with those of
// the last event. All sessions of a node are compared, and nothing limits their number
// (BenchmarkLength). Memory grows by one record for each slot of the log.
package refine
