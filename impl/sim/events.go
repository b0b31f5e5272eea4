package sim

import (
	"bytes"
	"strconv"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file writes down what the simulator does, if Options.RecordEvents asks for it. A trace says
// what the nodes did. The events say what the simulator must do to make that happen again.

// An Event is something that the simulator did. An [Act] selects what happens by its position, as
// in "the third message". An Event names it by its content, as in "the Accept from N1 to N2", and
// so keeps its meaning in a run that lacks some earlier events.
//
// Delays and partitions are no events. They show in the order of the events, and as lost messages.
type Event struct {
	// Kind is Deliver, Drop, Duplicate, Fire, Turn, Retry, Abandon, Kill, Wipe, Return, Restart or
	// Remove.
	Kind ActKind
	Node paxos.NodeID // where it happened: the receiver of a message, the proposer of a removal

	Envelope paxos.Envelope // the message that was delivered, dropped or duplicated
	Timer    paxos.Timer    // the timer that fired
	Action   string         // that timer's action; see trace.TimerAction
	Client   int            // the client that called, retried or abandoned its call, from 0
	IsRead   bool           // the call was a quorum read
	Member   paxos.NodeID   // the node whose removal was proposed
	Disk     int            // the disk that returned, as an index among the node's other disks

	// Crash is CrashBeforeWrites or CrashAfterWrites if the node crashed within the event's step,
	// and otherwise 0. SentBeforeCrash messages still left the node.
	Crash           ActKind
	SentBeforeCrash int

	IsIdle bool   // the message or the timer caused no write, no response and no change of state
	After  uint64 // the number of entries that the trace had before the event

	ID     int // numbers the events of a run, from 1
	Sender int // the ID of the event whose step sent the message; 0 for a node's first start
}

// TriggersPending reports whether the event was pending before it happened, unlike a fault. Only
// such an event can have a Crash.
func (e Event) TriggersPending() bool { return e.Kind.Happens() || e.Kind == Restart }

// An eventLog collects the events of a run. Its methods do nothing on a nil log, which is what a
// run has unless it records its events.
type eventLog struct {
	recorder *recorder
	events   []Event

	cause      int            // the ID of the event that has caused the current step, or 0
	hasStepped bool           // that event has had a step before; a waiting read can follow one
	senders    map[uint64]int // for the ID of each message, its Event.Sender

	states [paxos.MaxAddress + 1][]byte // each node's state after its last step
}

// add appends an event that causes no step.
func (l *eventLog) add(e Event) {
	if l != nil {
		l.append(e)
	}
}

func (l *eventLog) append(e Event) {
	e.ID = len(l.events) + 1
	e.After = l.recorder.lastEvent()
	l.events = append(l.events, e)
}

// addCause appends an event that causes a step. It comes before that step, which may panic.
func (l *eventLog) addCause(e Event) {
	if l != nil {
		l.append(e)
		l.cause = len(l.events)
		l.hasStepped = false
	}
}

func (l *eventLog) messageEvent(kind ActKind, id uint64, message *paxos.Envelope) Event {
	return Event{Kind: kind, Node: message.To, Envelope: *message, Sender: l.senders[id]}
}

func (l *eventLog) addDelivery(id uint64, message *paxos.Envelope) {
	if l != nil {
		l.addCause(l.messageEvent(Deliver, id, message))
	}
}

func (l *eventLog) addDuplicate(id uint64, message *paxos.Envelope) {
	if l != nil {
		l.append(l.messageEvent(Duplicate, id, message))
	}
}

// addLoss appends the loss of a message. No act drops a node's message to itself. Such a message is
// lost because the node is down, so its event is the delivery.
func (l *eventLog) addLoss(id uint64, message *paxos.Envelope) {
	switch {
	case l == nil:
	case message.From == message.To:
		l.append(l.messageEvent(Deliver, id, message))
	default:
		l.append(l.messageEvent(Drop, id, message))
	}
}

func (l *eventLog) addTimer(n *node, timer paxos.Timer) {
	if l != nil {
		action, _ := trace.TimerAction(n.paxos, timer)
		l.addCause(Event{Kind: Fire, Node: n.address, Timer: timer, Action: action})
	}
}

// forgetTimer removes the last event: a timer whose role had stopped.
func (l *eventLog) forgetTimer() {
	if l != nil {
		l.events = l.events[:len(l.events)-1]
		l.cause = 0
	}
}

// addStep notes the effects of a step. Its messages get the IDs from firstID on.
func (l *eventLog) addStep(n *node, out *paxos.Out, firstID uint64) {
	if l == nil {
		return
	}
	for i := range out.Messages {
		l.senders[firstID+uint64(i)] = l.cause
	}
	state := summarize(n.paxos)
	if l.cause != 0 {
		e := &l.events[l.cause-1]
		hasEffect := len(out.Writes)+len(out.Answers) > 0 || !bytes.Equal(state, l.states[n.address])
		e.IsIdle = !hasEffect && !l.hasStepped && (e.Kind == Deliver || e.Kind == Fire)
	}
	l.states[n.address] = state
}

// summarize returns a text that changes with a node's state. It omits what grows with the log, or
// recording would take quadratic time: new votes show as writes, and new decisions in their number.
func summarize(n *paxos.Node) []byte {
	state := trace.Of(n)
	state.Acceptor = nil
	decisions := 0
	if state.Replica != nil {
		decisions = state.Replica.Decisions.Len()
		state.Replica = new(*state.Replica)
		state.Replica.Decisions = paxos.Slots[paxos.Proposal]{}
	}
	text, _ := state.MarshalJSON() // fails only for states that no node has
	return strconv.AppendInt(text, int64(decisions), 10)
}

// endStep notes that a step has ended without a crash.
func (l *eventLog) endStep() {
	if l != nil {
		l.hasStepped = true
	}
}

// addCrashInStep notes a crash within the current step, after which only the first sent messages
// have left. If no act can strike that step, the crash and its losses are events of their own.
func (l *eventLog) addCrashInStep(n *node, kind ActKind, out *paxos.Out, sent int, firstID uint64) {
	if l == nil {
		return
	}
	if l.cause != 0 && !l.hasStepped && l.events[l.cause-1].TriggersPending() {
		l.events[l.cause-1].Crash = kind
		l.events[l.cause-1].SentBeforeCrash = sent
		return
	}
	l.append(Event{Kind: Kill, Node: n.address})
	for i := sent; i < len(out.Messages); i++ {
		l.addLoss(firstID+uint64(i), &out.Messages[i])
	}
}

// addStart appends the start of a node. A list of acts starts all nodes at the beginning by itself,
// so such a start is no event.
func (l *eventLog) addStart(n *node) {
	if l != nil && (n.boots > 0 || l.recorder.clock.now > 0) {
		l.addCause(Event{Kind: Restart, Node: n.address})
	}
}

// addUnstarted appends a crash for each node that has not started at the beginning.
func (l *eventLog) addUnstarted(nodes nodeList) {
	for _, n := range nodes[1:] {
		if n.boots == 0 {
			l.add(Event{Kind: Kill, Node: n.address})
		}
	}
}
