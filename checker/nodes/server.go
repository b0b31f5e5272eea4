package nodes

import (
	"encoding/json"
	"errors"
	"os"
	"time"
)

// A Server is one life of a node that has goroutines and timers, such as a consensus library with
// its own event loop. Model.Start creates it.
//
// Each node runs in a subprocess of the checker, in a bubble of package testing/synctest. A step
// gives it one input, and ends when all its goroutines are blocked. Its clock stands still, except
// during two orders that the checker carries out itself:
//
//	tick            time passes until the node sends or answers something, for at most a minute
//	sleep DURATION  this much time passes, as in "sleep 150ms"
//
// The checker does not choose the schedule of goroutines within a step, and it merges no states.
// An exhaustive search needs steps whose effects do not depend on that schedule. Random runs do
// not, but shrink better with them. The functions of math/rand are seeded; those of math/rand/v2
// and crypto/rand cannot be. A goroutine that waits for a mutex does not count as blocked, so a
// step does not end while one waits for a mutex that another holds across a Call.
//
// The model's properties get nodes that have only their Status. A panic in any goroutine is a
// violation. Servers need Unix.
type Server interface {
	// Do carries out an order, in a goroutine of its own. It may block, for example until it can
	// answer a client. It refuses the order by returning false at once, without any effect.
	Do(order string) bool
	// Serve handles a message from another node, in a goroutine of its own.
	Serve(m *Message)
	// Status returns what the built-in rules need to know. It must not block or change the node.
	Status() Status
	// Stop ends the goroutines, at a crash and at the end of a run. It must not write to the disk
	// what a crash would lose. The node's messages and answers are discarded from then on.
	Stop()
}

// A Host connects a Server to the checker. Its methods are safe for concurrent use. It encodes the
// bodies of messages with package json, so binary data must be a []byte.
type Host struct {
	ID, Size int // ID is the number of this node, from 1 to Size.
	// Disk is for the Server's durable state. It is nil at first, and keeps its value in a crash.
	Disk any

	// The driver's mutex guards the fields that change.
	driver  *driver
	stopped bool
	calls   map[callID]chan json.RawMessage // calls holds a channel for each pending Call.
	down    chan struct{}                   // down is closed once the Server has begun to stop.
}

// A callID identifies a Call. Counting each kind and peer on its own keeps the numbers independent
// of the order in which goroutines run.
type callID struct {
	peer   int
	kind   string
	number int
}

// Dir returns a directory for the Server's files. It is empty at first, and a crash keeps all of
// it.
func (h *Host) Dir() string {
	d := h.driver
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.dir == "" {
		var err error
		d.dir, err = os.MkdirTemp("", "disk-")
		exitOn(err)
	}
	return d.dir
}

// Send sends a message that needs no reply. Reports show its kind, which must be one word.
func (h *Host) Send(to int, kind string, body any) {
	h.emit(to, payload{Type: kind, Body: encode(body)})
}

// ErrNoReply is the error of a Call that has timed out, or whose connection or node has ended.
var ErrNoReply = errors.New("no reply")

// Call sends a message, waits for its Reply, and decodes that into reply. The timeout is on the
// node's own clock.
func (h *Host) Call(to int, kind string, body, reply any, timeout time.Duration) error {
	d, replies := h.driver, make(chan json.RawMessage, 1)
	d.mu.Lock()
	if h.stopped { // The number of calls during Stop might depend on the schedule.
		d.mu.Unlock()
		<-h.down
		return ErrNoReply
	}
	d.counts[callID{peer: to, kind: kind}]++
	id := callID{to, kind, d.counts[callID{peer: to, kind: kind}]}
	h.calls[id] = replies
	d.mu.Unlock()
	h.emit(to, payload{Type: kind, Request: id.number, Body: encode(body)})
	select {
	case data, ok := <-replies:
		if ok {
			exitOn(json.Unmarshal(data, reply))
			return nil
		}
	case <-time.After(timeout):
	case <-h.down:
	}
	return ErrNoReply
}

// Answer is like [Out.Answer].
func (h *Host) Answer(call string, index uint64) {
	h.emit(toChecker, map[string]any{"type": "answer", "call": call, "index": index})
}

// Return is like [Out.Return].
func (h *Host) Return(call, result string) {
	h.emit(toChecker, map[string]any{"type": "answer", "call": call, "result": result})
}

// A Message is what another node has passed to Send or Call.
type Message struct {
	From int
	Kind string

	host    *Host
	request int // request is the number of the Call, or 0.
	body    json.RawMessage
}

// Decode stores the body of the message in the value that v points to.
func (m *Message) Decode(v any) { exitOn(json.Unmarshal(m.body, v)) }

// Reply sends the result of a Call.
func (m *Message) Reply(body any) {
	if m.request == 0 {
		exitOn(errors.New("a message of the kind " + m.Kind + " gets a reply, but does not come from Call"))
	}
	m.host.emit(m.From, payload{Type: m.Kind + replySuffix, Reply: m.request, Body: encode(body)})
}
