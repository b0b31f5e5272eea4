// Package linear checks histories for linearizability: whether one order of all operations explains
// every response and respects real time. A history holds the calls of clients, their responses and,
// optionally, the slots in which the cluster decided them.
//
// Record a history with a [Recorder] or load one with [ReadFile], pass it to [Check], and write
// Porcupine's visualization with [Visualize]. [Define] adds a model of your own.
//
// Check runs the independent checkers that fit the history's size, and they must agree:
//
//   - [Certificate] replays the decided slots. The order is given, so it takes linear time.
//   - [Porcupine] searches for an order and ignores slots. It is exponential at worst, and may give
//     up. Check then has it confirm the order of the slots.
//   - [BruteForce] tries all orders of a tiny history.
//
// A history without slots is partitioned by key. The problem is NP-complete, so cheap methods come
// first:
//
//  1. One pass finds responses that are wrong in every order: a bank whose total has changed, a
//     counter outside what its additions allow, or a value that nobody wrote.
//  2. If unique values or the results of increments determine the order, that order is built and
//     verified, in linear time.
//  3. Otherwise searches of rising cost follow. Writes that return versions are tried only in the
//     order of those.
//
// The machines "bank" and "kv" are judged by models that share no code with packages bank and kv.
// The package does not import the protocol.
package linear

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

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
func (h *History) Where(i int) string {
	line := Line{Number: i + 2}
	if i >= 0 && i < len(h.Lines) {
		line = h.Lines[i]
	}
	line.File = cmp.Or(line.File, h.Name, "history")
	return line.String()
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

// A Recorder collects the history of a live run in memory. It is safe for concurrent use. The order
// of its events is taken as real time, so record a call before sending it, and a response after
// receiving it. It does not check the events; [Validate] does.
//
// Use [Recorder.Client], or Call and Return directly if the client numbers its own calls.
type Recorder struct {
	mutex   sync.Mutex
	header  Header
	full    [][]Event // chunks of chunkLength events, so that growing copies none
	current []Event
	decided map[uint64]int // by slot: the index of the first event that reported it
	clients uint64         // highest client number so far
	start   time.Time      // when the first Client was created
}

const chunkLength = 1 << 13

// command identifies what a slot decides. The zero command is a no-op.
type command struct {
	client, seq uint64
	input       string
}

// NewRecorder starts a history.
func NewRecorder(header Header) *Recorder {
	return &Recorder{header: header, current: make([]Event, 0, 1<<6), decided: map[uint64]int{}}
}

// Call records that a client calls an operation at a node.
func (r *Recorder) Call(at time.Duration, client, seq uint64, node, input string) {
	r.add(Event{Kind: Call, Time: at, Client: client, Seq: seq, Node: node, Input: input})
}

// Return records a response, and the slot that first executed the operation, or 0 if that is
// unknown. Either all responses of a history name their slots or none does.
func (r *Recorder) Return(at time.Duration, client, seq uint64, node, output string, slot uint64) {
	r.add(Event{Kind: Return, Time: at, Client: client, Seq: seq, Node: node, Output: output, Slot: slot})
}

// Read records the response to a read that bypassed the log and saw the state before a slot.
func (r *Recorder) Read(at time.Duration, client, seq uint64, node, output string, before uint64) {
	r.add(Event{Kind: Return, Time: at, Client: client, Seq: seq, Node: node, Output: output, Before: before})
}

// Retry records that a client resends its open call.
func (r *Recorder) Retry(at time.Duration, client, seq uint64, node string) {
	r.add(Event{Kind: Retry, Time: at, Client: client, Seq: seq, Node: node})
}

// Abandon records that a client stops waiting for its open call.
func (r *Recorder) Abandon(at time.Duration, client, seq uint64) {
	r.add(Event{Kind: Abandon, Time: at, Client: client, Seq: seq})
}

// Decided records a decision. Client 0, seq 0 and an empty input are a no-op. Every node may report
// every decision: the recorder keeps the first, and those that contradict it.
func (r *Recorder) Decided(at time.Duration, slot, client, seq uint64, input string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	first, known := r.decided[slot]
	if !known {
		r.decided[slot] = r.length()
	} else if e := r.event(first); e.Client == client && e.Seq == seq && e.Input == input {
		return
	}
	r.append(Event{Kind: Decided, Time: at, Slot: slot, Client: client, Seq: seq, Input: input})
}

// Note records an annotation; node may be empty.
func (r *Recorder) Note(at time.Duration, node, word, text string) {
	r.add(Event{Kind: Note, Time: at, Node: node, Note: word, Text: text})
}

// Len returns the number of events recorded so far.
func (r *Recorder) Len() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.length()
}

func (r *Recorder) length() int { return len(r.full)*chunkLength + len(r.current) }

// History returns the events so far. It shares memory with the recorder, and does not change when
// that records more.
func (r *Recorder) History() *History {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.full) == 0 {
		return &History{Header: r.header, Events: slices.Clip(r.current)}
	}
	return &History{Header: r.header, Events: slices.Concat(append(r.full[:len(r.full):len(r.full)], r.current)...)}
}

func (r *Recorder) event(i int) *Event {
	if chunk := i / chunkLength; chunk < len(r.full) {
		return &r.full[chunk][i%chunkLength]
	}
	return &r.current[i%chunkLength]
}

func (r *Recorder) add(e Event) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.append(e)
}

func (r *Recorder) append(e Event) {
	if e.Kind == Call {
		r.clients = max(r.clients, e.Client)
	}
	if len(r.current) == chunkLength {
		r.full = append(r.full, r.current)
		r.current = make([]Event, 0, chunkLength)
	}
	r.current = append(r.current, e)
}

// A Client records the sequential calls of one client, numbering and timestamping them.
type Client struct {
	recorder *Recorder
	node     string
	id, seq  uint64
}

// Client returns a new Client. The node, which may be empty, is the one that it calls.
func (r *Recorder) Client(node string) *Client {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.clients++
	return &Client{recorder: r, node: node, id: r.clients}
}

// Call records that the client is about to call an operation.
func (c *Client) Call(input string) {
	c.seq++
	c.recorder.Call(time.Since(c.recorder.start), c.id, c.seq, c.node, input)
}

// Return records the response to the last call.
func (c *Client) Return(output string) {
	c.recorder.Return(time.Since(c.recorder.start), c.id, c.seq, c.node, output, 0)
}

// Abandon records that the client stops waiting. The last call may still take effect.
func (c *Client) Abandon() { c.recorder.Abandon(time.Since(c.recorder.start), c.id, c.seq) }
