package tracetlc

import (
	"cmp"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// execution is the result of executing a trace's decisions. In the specification a state machine is
// the sequence of its executed commands, whereas a trace has snapshots and outputs. Those are
// correct if they equal the ones computed here.
//
// A slot's decision is the first that the trace shows; TLC reports a different one as a violation
// of Agreement. An unknown state machine cannot be executed. For it, the first snapshot and output
// that the trace shows for a slot count as correct.
type execution struct {
	machine     paxos.Machine                 // nil if the state machine is unknown
	log         map[paxos.Slot]paxos.Proposal // the decisions seen so far
	slot        paxos.Slot                    // the first slot not yet executed
	commands    []trace.Request               // the executed commands, in order
	count       []int                         // count[s] is the number of commands executed below slot s
	sessions    paxos.Sessions
	maxSessions int                   // see paxos.Config.Sessions
	snapshots   map[paxos.Slot]string // the snapshot after all lower slots
	outputs     map[paxos.Slot]string // the output of each slot's command
}

func newExecution(machine string, sessions int) *execution {
	x := &execution{
		log: map[paxos.Slot]paxos.Proposal{}, slot: 1, count: []int{0, 0},
		maxSessions: cmp.Or(sessions, paxos.DefaultSessions),
		snapshots:   map[paxos.Slot]string{0: ""}, outputs: map[paxos.Slot]string{},
	}
	if known, err := refine.MachineOf(machine); err == nil {
		x.machine = known()
	}
	return x
}

// decide records a decision, and executes the log as far as it is known.
func (x *execution) decide(slot paxos.Slot, p paxos.Proposal) {
	if _, ok := x.log[slot]; ok || slot == 0 {
		return
	}
	x.log[slot] = p
	for p, ok := x.log[x.slot]; ok; p, ok = x.log[x.slot] {
		x.execute(p)
		x.slot++
		x.count = append(x.count, len(x.commands))
		if x.machine != nil {
			x.snapshots[x.slot] = x.machine.Snapshot()
		}
	}
}

// execute executes p in the next slot, unless p is no client's command, or the client's session
// shows that p is a duplicate.
func (x *execution) execute(p paxos.Proposal) {
	if p.ClientID == 0 || x.sessions.Executed(p.ClientID, p.Seq) {
		return
	}
	x.sessions.Put(paxos.Session{ClientID: p.ClientID, Seq: p.Seq, Slot: x.slot})
	x.sessions.Keep(x.maxSessions)
	x.commands = append(x.commands, trace.Request{Client: p.ClientID, Seq: p.Seq})
	if x.machine != nil {
		x.outputs[x.slot] = x.apply(p.Input)
	}
}

// apply executes input as the Replica does: a panic is an output.
func (x *execution) apply(input string) (output string) {
	defer func() {
		if recover() != nil {
			output = paxos.MachineFailed
		}
	}()
	return x.machine.Apply(input)
}

// commandsBelow returns how many commands are executed below a slot, if that is known.
func (x *execution) commandsBelow(slot paxos.Slot) (int, bool) {
	if slot > x.slot {
		return 0, false
	}
	return x.count[slot], true
}

// isSnapshot reports whether text is the machine's snapshot below a slot. The first snapshot seen
// for slot 1 is the initial state, so the machine starts from it.
func (x *execution) isSnapshot(slot paxos.Slot, text string) bool {
	want, ok := x.snapshots[slot]
	if !ok && (x.machine == nil || slot == 1) {
		x.snapshots[slot], want = text, text
		if x.machine != nil && x.machine.Restore(text) != nil {
			x.machine = nil // go on as for an unknown state machine
		}
	}
	return text == want
}

// isOutput reports whether text is the output of the command in a slot.
func (x *execution) isOutput(slot paxos.Slot, text string) bool {
	want, ok := x.outputs[slot]
	if !ok && x.machine == nil {
		x.outputs[slot], want = text, text
	}
	return text == want
}
