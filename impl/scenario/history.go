package scenario

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file records the clients' calls in a scenario, and checks two rules. Linearizability says
// that some order of the calls explains all responses. SameResponse says that a retry gets the same
// response.
//
// A search for such an order takes time exponential in the number of open calls. But the order of
// the log usually explains the responses. So a spare state machine, the witness, executes each
// command when the first node does. Only if a response differs from the witness's does Porcupine, a
// linearizability checker, search for another order.

// A Call is a client's command, with all its retries, or a read.
type Call struct {
	Request  trace.Request // Request has no client in a read, and the read's number as Seq.
	Node     paxos.Address // Node is the node of the last attempt.
	Input    string
	Output   string
	Answered bool

	Slot             paxos.Slot    // Slot is the slot that the response names.
	Called, Returned time.Duration // Called and Returned are times in the trace; see World.now.

	Unexplained bool // Unexplained marks the response that made the history non-linearizable.

	began, ended int64           // values of history.clock
	witnessed    []string        // the outputs that the witness gave while the call was open
	waitsAt      paxos.Addresses // the nodes to which the client is still connected
}

// IsRead reports whether c is a read that takes no slot.
func (c *Call) IsRead() bool { return c.Request.Client == 0 }

// Caller names the client.
func (c *Call) Caller() string {
	if c.IsRead() {
		return "the reading client at " + c.Node.String()
	}
	return fmt.Sprintf("client c%d", c.Request.Client)
}

// applyTo executes the call as a node would.
func (c *Call) applyTo(m paxos.Machine) (output string) {
	if c.IsRead() {
		output, _ = paxos.Query(m, c.Input)
		return output
	}
	defer func() {
		if recover() != nil {
			output = paxos.MachineFailed
		}
	}()
	return m.Apply(c.Input)
}

// An Execution is what the first node to execute a slot has done in it.
type Execution struct {
	Slot paxos.Slot
	Call *Call         // Call is nil unless the slot has changed the state machine.
	Time time.Duration // Time is when the step appears in the trace.
}

// history records the calls. It is embedded in the World, which is the scenario's cluster.
type history struct {
	calls     []*Call
	byRequest map[trace.Request]*Call
	clock     int64 // counts the beginnings and ends of calls, to order them

	witness  paxos.Machine
	sessions paxos.Sessions // the witness skips the commands that the nodes skip
	log      []Execution    // the slots that the witness has executed
	deviates bool           // some response has differed from the witness's

	failed  bool   // the history is not linearizable, which no later call can change
	unknown string // why linearizability cannot be judged, or ""
}

// Calls returns the calls in the order in which they began. If their linearizability cannot be
// judged, unknown says why.
func (w *World) Calls() (calls []*Call, unknown string) { return w.calls, w.unknown }

// Log returns the executed slots, if their order explains every response, and else nil. It is also
// nil if the witness has missed one of the slots below w.reached, which some node has executed.
func (w *World) Log() []Execution {
	if w.deviates || w.unknown != "" || len(w.log) != int(w.reached)-1 {
		return nil
	}
	return w.log
}

// beginCall notes a call, or a retry, for which a client waits at m.
func (w *World) beginCall(m *Member, request trace.Request, input string) *Call {
	c := w.noteCall(m, request, input)
	c.Node, c.waitsAt = m.Address, c.waitsAt.With(m.Address)
	if c.IsRead() {
		c.witnessed = []string{c.applyTo(w.witness)}
	}
	return c
}

// noteCall adds a call to the history, unless the history has it.
func (w *World) noteCall(m *Member, request trace.Request, input string) *Call {
	if w.witness == nil {
		w.witness = w.NewMachine()
		w.byRequest = map[trace.Request]*Call{}
	}
	c := w.byRequest[request]
	if c == nil {
		w.clock++
		c = &Call{Request: request, Node: m.Address, Input: input, began: w.clock, Called: w.now()}
		w.calls, w.byRequest[request] = append(w.calls, c), c
	}
	if c.Input != input {
		w.unknown = "a client has used one sequence number for two different commands"
	}
	return c
}

// witnessDecision executes the decision of a slot that no node had executed before.
func (w *World) witnessDecision(slot paxos.Slot, p paxos.Proposal) {
	// Each event of the trace takes a millisecond, and w.now is the time of the next one.
	w.log = append(w.log, Execution{Slot: slot, Time: w.now() - time.Millisecond})
	c := w.byRequest[trace.Request{Client: p.ClientID, Seq: p.Seq}]
	if c == nil || c.IsRead() || c.witnessed != nil || w.sessions.Executed(p.ClientID, p.Seq) {
		return
	}
	w.log[len(w.log)-1].Call = c
	w.sessions.Put(paxos.Session{ClientID: p.ClientID, Seq: p.Seq, Slot: slot})
	w.sessions.Keep(cmp.Or(w.config.Sessions, paxos.DefaultSessions))

	c.witnessed = []string{c.applyTo(w.witness)}
	// An open read may see any state between its call and its response.
	for _, m := range w.Members {
		if read := m.read; read != nil && !read.Answered {
			read.witnessed = append(read.witnessed, read.applyTo(w.witness))
		}
	}
}

// endCall notes a response, and checks the history.
func (w *World) endCall(a paxos.Answer) error {
	c := w.byRequest[trace.Request{Client: a.ClientID, Seq: a.Seq}]
	if c == nil {
		return nil
	}
	c.waitsAt = 0
	switch {
	case a.Slot == 0: // the session has expired, so the outcome stays unknown
		return nil
	case c.Answered && c.Output != a.Output && w.unknown == "":
		return w.violatef("SameResponse", "%s gets %q, and then %q", c.Caller(), c.Output, a.Output)
	case c.Answered:
		return nil
	}

	w.clock++
	c.Output, c.Answered, c.ended = a.Output, true, w.clock
	c.Slot, c.Returned = a.Slot, w.now()-time.Millisecond // the time of the last event
	w.deviates = w.deviates || !slices.Contains(c.witnessed, c.Output)
	if !w.deviates || w.failed || w.unknown != "" {
		return nil
	}
	switch w.linearize() {
	case porcupine.Illegal:
		w.failed, c.Unexplained = true, true
		return w.violatef("Linearizability", "%s gets %q for %q, which no order of the calls explains",
			c.Caller(), c.Output, c.Input)
	case porcupine.Unknown:
		w.unknown = "the log does not explain the responses, and the calls have too many orders to search"
		return failf("%s", w.unknown)
	}
	return nil
}

// searchBudget limits how many calls one search may apply to the state machine. Porcupine's own
// timeout needs a second thread, which WebAssembly lacks.
const searchBudget = 50_000

// linearize runs Porcupine, with the cluster's state machine as its model.
func (w *World) linearize() porcupine.CheckResult {
	var operations []porcupine.Operation
	for _, c := range w.calls {
		if c.Answered {
			operations = append(operations, porcupine.Operation{Input: c, Call: c.began, Return: c.ended})
		} else if !c.IsRead() { // it may take effect at any time, or never
			operations = append(operations, porcupine.Operation{Input: c, Call: c.began, Return: math.MaxInt64})
		}
	}

	budget, machine := searchBudget, w.NewMachine()
	initial := machine.Snapshot()
	model := porcupine.Model{
		Init: func() any { return initial },
		Step: func(state, input, _ any) (bool, any) {
			if budget--; budget < 0 {
				return false, state
			}
			_ = machine.Restore(state.(string)) // it is the machine's own snapshot
			c := input.(*Call)
			output := c.applyTo(machine)
			return !c.Answered || output == c.Output, machine.Snapshot()
		},
	}
	switch {
	case porcupine.CheckOperations(model, operations):
		return porcupine.Ok
	case budget < 0:
		return porcupine.Unknown
	}
	return porcupine.Illegal
}
