package session

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/impl/paxos"
	"multipaxos/impl/play/registers"
	"multipaxos/impl/trace"
)

// A call is a client's command, with all its retries, or a read.
type call struct {
	request trace.Request // a read has no client, and its number as Seq
	node    paxos.Address // the node of the last attempt
	input   string
	output  string

	// Times on the history's clock; 0 if that has not happened.
	began, executed, ended int64
}

func (c *call) isRead() bool { return c.request.Client == 0 }

func (c *call) caller() string {
	if c.isRead() {
		return "the reading client at " + c.node.String()
	}
	return fmt.Sprintf("client c%d", c.request.Client)
}

// register returns the register that a call uses, or "" if its input is not an operation.
func (c *call) register() string {
	if words := strings.Fields(c.input); len(words) > 1 {
		return words[1]
	}
	return ""
}

// A history lists the calls in the order in which they began.
type history struct {
	calls     []*call
	byRequest map[trace.Request]*call
	clock     int64

	// Porcupine's verdict. A history that is not linearizable stays so.
	unexplained *call           // the call whose response made it so
	failedAt    int             // the move of that response
	undecided   map[string]bool // the registers whose last search was cut short
	ambiguous   bool            // a client has used one sequence number for two commands
}

func (h *history) tick() int64 {
	h.clock++
	return h.clock
}

// begin notes a call, or a retry.
func (h *history) begin(request trace.Request, node paxos.Address, input string) {
	if c := h.byRequest[request]; c != nil {
		c.node = node
		h.ambiguous = h.ambiguous || c.input != input
		return
	}
	if h.byRequest == nil {
		h.byRequest, h.undecided = map[trace.Request]*call{}, map[string]bool{}
	}
	c := &call{request: request, node: node, input: input, began: h.tick()}
	h.calls = append(h.calls, c)
	h.byRequest[request] = c
}

func (h *history) noteExecuted(request trace.Request) {
	if c := h.byRequest[request]; c != nil && !c.isRead() && c.executed == 0 {
		c.executed = h.tick()
	}
}

// end notes a response, and returns its call. The first response to a call counts.
func (h *history) end(request trace.Request, output string, move int) *call {
	c := h.byRequest[request]
	if c == nil || c.ended != 0 {
		return c
	}
	c.output, c.ended = output, h.tick()

	// Registers are independent, and only a response can spoil a history.
	if register := c.register(); register != "" && h.unexplained == nil && !h.ambiguous {
		result := h.check(register)
		if result == Failed {
			h.unexplained, h.failedAt = c, move
		}
		delete(h.undecided, register)
		if result == Unknown {
			h.undecided[register] = true
		}
	}
	return c
}

// check asks Porcupine whether the calls of a register are linearizable.
//
// A call without a response may take effect at any time or never, and the search is exponential in
// the number of those. So the first attempt lets them take effect only once a node has executed
// them. An order that explains this narrower history also explains the real one.
func (h *history) check(register string) State {
	var narrow, whole []porcupine.Operation
	for _, c := range h.calls {
		if c.register() != register {
			continue
		}
		op := porcupine.Operation{Input: c, Call: c.began, Return: c.ended}
		if c.ended != 0 {
			narrow, whole = append(narrow, op), append(whole, op)
			continue
		}
		if c.isRead() {
			continue // it has no effect
		}
		op.Return = math.MaxInt64
		whole = append(whole, op)
		if c.executed != 0 {
			op.Call = c.executed
			narrow = append(narrow, op)
		}
	}
	if linearize(register, narrow) == Passed {
		return Passed
	}
	return linearize(register, whole)
}

// searchBudget limits the steps of one search. Porcupine's own timeout needs a second thread, which
// WebAssembly lacks.
const searchBudget = 100_000

// linearize runs Porcupine with the cluster's state machine as its model.
func linearize(register string, operations []porcupine.Operation) State {
	budget := searchBudget
	model := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, input, _ any) (bool, any) {
			if budget--; budget < 0 {
				return false, state
			}
			c, machine := input.(*call), registers.Registers{register: state.(int)}
			apply := machine.Apply
			if c.isRead() {
				apply = machine.Read
			}
			output := apply(c.input)
			return c.ended == 0 || output == c.output, machine[register]
		},
	}
	switch {
	case porcupine.CheckOperations(model, operations):
		return Passed
	case budget < 0:
		return Unknown
	}
	return Failed
}

// lastResponseBefore returns the latest response on the register of c that precedes its own.
func (h *history) lastResponseBefore(c *call) (last *call) {
	for _, other := range h.calls {
		earlier := other.ended != 0 && other.ended < c.ended && other.register() == c.register()
		if earlier && (last == nil || last.ended < other.ended) {
			last = other
		}
	}
	return last
}

// nextRequest returns the next request of the first client that is not waiting.
func (h *history) nextRequest() trace.Request {
	latest := map[paxos.ClientID]*call{}
	for _, c := range slices.Backward(h.calls) {
		if known := latest[c.request.Client]; known == nil || known.request.Seq < c.request.Seq {
			latest[c.request.Client] = c
		}
	}
	for client := paxos.ClientID(1); ; client++ {
		switch c := latest[client]; {
		case c == nil:
			return trace.Request{Client: client, Seq: 1}
		case c.ended != 0:
			return trace.Request{Client: client, Seq: c.request.Seq + 1}
		}
	}
}
