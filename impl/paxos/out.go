package paxos

import "time"

// This file has the output of a step.
//
// A handler does no I/O. It lists its effects in an Out: writes to disk, messages, timers to set,
// and responses to clients. The driver, which is the program that runs the node, carries them out
// after the step.

// A Timer belongs to one role of one node. It is void once the role stops or the node restarts.
type Timer struct {
	Role RoleID
	Kind TimerKind
}

// TimerKind tells a role's timers apart.
type TimerKind uint8

// The kinds of timers; timers.go lists their jobs. Nobody sets Started: a role gets it once, when
// it starts.
const (
	Started TimerKind = iota
	Retransmit
	FollowTimeout
	CatchupTimeout
	CheckpointTimeout
	Heartbeat
	ElectionTimeout

	// EarlyRetransmit makes a role repeat its request once, ahead of its periodic timer, because
	// something has changed. Its name in traces is AskTimeout, but it is unrelated to [Ask].
	EarlyRetransmit

	GapTimeout
)

func (k TimerKind) String() string {
	return [...]string{"Started", "Retransmit", "FollowTimeout", "CatchupTimeout", "CheckpointTimeout", "Heartbeat",
		"ElectionTimeout", "AskTimeout", "GapTimeout"}[k]
}

// An Alarm asks the driver to fire Timer once, after the given time on the node's clock.
type Alarm struct {
	Timer Timer
	After time.Duration
}

// An Answer is the response to a client's command, for the application.
type Answer struct {
	ClientID ClientID
	Seq      uint64
	Slot     Slot // Slot executed the command. It is 0 if the session has expired and the outcome is unknown.
	Output   string
}

// Out collects the effects of one step, in order. The package comment says what a driver does with
// them.
type Out struct {
	Writes   []Write
	Messages []Envelope
	Alarms   []Alarm
	Answers  []Answer

	self    Address
	config  ConfigID
	role    RoleID    // the running role, which owns the timers that are set
	local   []Message // messages within the node that this step has yet to handle
	written int       // number of Writes that the node has tracked
}

// Reset empties the Out for the next step, and keeps its memory.
func (o *Out) Reset() {
	clear(o.Writes)
	clear(o.Messages)
	o.Writes, o.Messages, o.Alarms, o.Answers = o.Writes[:0], o.Messages[:0], o.Alarms[:0], o.Answers[:0]
}

// Send sends m to another node, or to this one, through the network.
func (o *Out) Send(to Address, m Message) {
	o.Messages = append(o.Messages, Envelope{Config: o.config, From: o.self, To: to, Message: m})
}

// Local delivers m to the roles of this node, within this step.
func (o *Out) Local(m Message) { o.local = append(o.local, m) }

// Write makes w durable before any message of this step is sent.
func (o *Out) Write(w Write) { o.Writes = append(o.Writes, w) }

// After sets a timer: the running role's Fire is called with kind after d, unless the role has
// stopped.
func (o *Out) After(d time.Duration, kind TimerKind) {
	o.Alarms = append(o.Alarms, Alarm{Timer{o.role, kind}, d})
}

// Answer gives the application the result of a command.
func (o *Out) Answer(a Answer) { o.Answers = append(o.Answers, a) }
