package linear

import (
	"cmp"
	"fmt"
	"time"
)

// A history is what the clients of a system saw: their calls and the responses, as events in the
// order of real time. The checkers use only that order, and never the clock. A cluster of this
// project can add the slots that it decided, and notes about faults and leaders.

// Kind is the kind of an Event.
type Kind uint8

// The kinds of events.
const (
	Call    Kind = iota + 1 // A client invokes an operation.
	Return                  // A client receives the response.
	Retry                   // A client resends its open call, perhaps to another node.
	Abandon                 // A client stops waiting; the call may still take effect.
	Decided                 // The cluster decided a slot.
	Note                    // An annotation, such as a crash, a partition or a new leader.
)

var kindNames = [...]string{Call: "call", Return: "return", Retry: "retry", Abandon: "abandon",
	Decided: "decided", Note: "note"}

// String returns the name that history files use.
func (k Kind) String() string {
	if k < Call || k > Note {
		return fmt.Sprintf("Kind(%d)", uint8(k))
	}
	return kindNames[k]
}

// Event is one line of a history. Fields that its kind does not use are zero.
type Event struct {
	Kind   Kind
	Time   time.Duration // Time is measured from the start of the run, and only displayed.
	Client uint64        // Client is the session, from 1. In Decided, 0 marks a no-op.
	Seq    uint64        // Seq numbers the calls of a session in increasing order, from 1.
	Slot   uint64        // Slot is where the operation was executed, or 0 if that is unknown.
	Before uint64        // Before is set if a read bypassed the log; it saw the state before this slot.
	Node   string        // Node is the client's node, or the node that a Note concerns.
	Input  string        // Input is the operation of a Call or Decided; it is empty for a no-op.
	Output string        // Output is the response of a Return.
	Note   string        // Note is the kind of a Note: crash, restart, partition, heal, leader or any word.
	Text   string        // Text is what a Note displays.
}

// The visualization shows these notes as intervals: from crash to restart, from partition to heal,
// from leader to leader, and from fault to fault. All other notes are points.
const (
	NoteCrash     = "crash"
	NoteRestart   = "restart"
	NotePartition = "partition"
	NoteHeal      = "heal"
	NoteLeader    = "leader"
	NoteFault     = "fault" // The first word of its text names what another system's test did.
)

// Header describes a run.
type Header struct {
	Machine string            // Machine names the model, such as "bank" or "kv".
	Initial string            // Initial is the machine's snapshot before the first operation.
	Nodes   []string          // Nodes, if not empty, lists the only nodes that events may name.
	Seed    uint64            // Seed is the seed of a simulated run.
	Run     map[string]string // Run holds other metadata: commit, replay command, machine_version.
}

// History is a header and events in real-time order.
type History struct {
	Header
	Name   string // Name identifies the history in messages; it is usually a file name.
	Events []Event
	Lines  []Line   // Lines locates each event. If nil, event i is on line i+2.
	Notes  []string // Notes describe how the file was read. Reports repeat them.

	// Search, if not nil, checks the history in place of a Machine. Files do not store it.
	Search Search `json:"-"`
}

// Line is a line of a file.
type Line struct {
	File   string // File defaults to the history's name.
	Number int
	Column int // Column, if not 0, tells apart the operations of one line.
}

// String returns the location as file:line or file:line:column.
func (l Line) String() string {
	if l.Column > 0 {
		return fmt.Sprintf("%s:%d:%d", l.File, l.Number, l.Column)
	}
	return fmt.Sprintf("%s:%d", l.File, l.Number)
}

// Where returns the file and line of event i, or of the header if i is -1.
func (h *History) Where(i int) string { return h.lineOf(i).String() }

func (h *History) lineOf(i int) Line {
	line := Line{Number: i + 2}
	if i >= 0 && i < len(h.Lines) {
		line = h.Lines[i]
	}
	line.File = cmp.Or(line.File, h.Name, "history")
	return line
}

// hasFile reports whether the history comes from a file, unlike that of a simulated run.
func (h *History) hasFile() bool { return h.Name != "" || h.Lines != nil }

// cite is like Where, for use within a sentence. It makes up no name for a history without a file.
func (h *History) cite(i int) string {
	if !h.hasFile() {
		return fmt.Sprintf("entry %d of the history", i+1)
	}
	return h.Where(i)
}
