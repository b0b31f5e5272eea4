package linear

import (
	"slices"
	"sync"
	"time"
)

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
