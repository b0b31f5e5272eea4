package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// This file prepares a history for the checkers: it validates the events, pairs calls with
// responses, and reconstructs the decided log.

// Infinity is the Return of a pending operation.
const Infinity = math.MaxInt64

// An Operation is a call with its response, if there is one.
type Operation struct {
	Client uint64
	Seq    uint64
	Node   string // Node is where it was invoked.
	Input  string
	Call   int64  // Call is the index of the call event. Indices are in real-time order.
	Output string // Output is empty if the operation is pending.
	Slot   uint64 // Slot is where it was executed, or 0 if it is pending or that is unknown.
	Before uint64 // Before is set if a read bypassed the log; it saw the state before this slot.
	Return int64  // Return is the index of the return event, or Infinity if it is pending.
}

// Pending reports whether the operation has no response. It may then take effect at any time after
// its call, or never.
func (o *Operation) Pending() bool { return o.Return == Infinity }

// String shows an operation as `client 3 seq 7 "transfer a b 5" -> "ok 1 9" (slot 12)`.
func (o *Operation) String() string {
	answer := fmt.Sprintf("%q", o.Output)
	switch {
	case o.Pending():
		answer = "no response"
	case o.Before != 0:
		answer += fmt.Sprintf(" (before slot %d)", o.Before)
	case o.Slot != 0:
		answer += fmt.Sprintf(" (slot %d)", o.Slot)
	}
	return fmt.Sprintf("client %d seq %d %q -> %s", o.Client, o.Seq, o.Input, answer)
}

// Operations pairs the calls and responses of a valid history, in order of invocation.
func (h *History) Operations() []Operation {
	calls := 0
	for i := range h.Events {
		if h.Events[i].Kind == Call {
			calls++
		}
	}
	operations := make([]Operation, 0, calls)
	open := map[uint64]int{} // client -> index of its latest operation
	for i := range h.Events {
		switch e := &h.Events[i]; e.Kind {
		case Call:
			open[e.Client] = len(operations)
			operations = append(operations, Operation{Client: e.Client, Seq: e.Seq, Node: e.Node, Input: e.Input,
				Call: int64(i), Return: Infinity})
		case Return:
			o := &operations[open[e.Client]]
			o.Output, o.Slot, o.Before, o.Return = e.Output, e.Slot, e.Before, int64(i)
		}
	}
	return operations
}

// session is what Validate tracks of a client: its latest call, and that call's state.
type session struct {
	seq   uint64
	state string // "open", "answered" or "abandoned"
	where int
}

// Validate checks that a history is well-formed: each response has an open call, a session has one
// open call at a time, and its sequence numbers increase. The error starts with `name:line: `.
//
// A slot with two different decisions is well-formed. It is a bug of the cluster, which
// [Certificate] reports.
func Validate(h *History) error {
	if _, err := h.restore(); err != nil && h.Search == nil {
		return fmt.Errorf("%s: %w", h.Where(-1), err)
	}
	clients, knows := map[uint64]*session{}, traitsOf(h.Machine).knows
	answer := slices.IndexFunc(h.Events, func(e Event) bool { return e.Kind == Return })
	nodes := slices.Sorted(slices.Values(h.Nodes))
	for i := range h.Events {
		err := h.validate(i, clients, nodes)
		if e := &h.Events[i]; err == nil && e.Kind == Return && withoutSlot(*e) != withoutSlot(h.Events[answer]) {
			err = fmt.Errorf(
				"return of client %d seq %d names slot %d, the one at %s names %d: either all returns name a slot or none does",
				e.Client, e.Seq, e.Slot, h.Where(answer), h.Events[answer].Slot)
		}
		if e := &h.Events[i]; err == nil && e.Kind == Call && knows != nil && !knows(e.Input) {
			err = fmt.Errorf("machine %s does not support the operation %.60q", h.Machine, e.Input)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", h.Where(i), err)
		}
	}
	if len(clients) == 0 {
		return fmt.Errorf("%s: empty history: no operation was called", h.Where(len(h.Events)-1))
	}
	return nil
}

func (h *History) validate(i int, clients map[uint64]*session, sortedNodes []string) error {
	e := &h.Events[i]
	if _, known := slices.BinarySearch(sortedNodes, e.Node); len(h.Nodes) > 0 && e.Node != "" && !known {
		return fmt.Errorf("%v at unknown node %q: the header names %q", e.Kind, e.Node, h.Nodes)
	}
	switch e.Kind {
	case Call:
		return h.validateCall(i, clients)
	case Return, Retry, Abandon:
		return h.validateAfterCall(i, clients[e.Client])
	case Decided:
		return validateDecided(e)
	case Note:
		if e.Note == "" {
			return fmt.Errorf("note without a kind")
		}
		return nil
	}
	return fmt.Errorf("unknown kind of event: %v", e.Kind)
}

func (h *History) validateCall(i int, clients map[uint64]*session) error {
	e := &h.Events[i]
	s := clients[e.Client]
	switch {
	case e.Client == 0 && h.Lines == nil || e.Seq == 0: // Other systems number clients from 0.
		return fmt.Errorf("call of client %d seq %d: both must be at least 1", e.Client, e.Seq)
	case s == nil:
		s = &session{}
		clients[e.Client] = s
	case s.state == "open":
		return fmt.Errorf("call of client %d seq %d overlaps its seq %d, open since %s", e.Client, e.Seq,
			s.seq, h.Where(s.where))
	case e.Seq <= s.seq:
		return fmt.Errorf("call of client %d seq %d after its seq %d: sequence numbers must increase",
			e.Client, e.Seq, s.seq)
	}
	*s = session{e.Seq, "open", i}
	return nil
}

func (h *History) validateAfterCall(i int, s *session) error {
	e := &h.Events[i]
	switch {
	case s == nil || s.seq != e.Seq:
		return fmt.Errorf("%v of client %d seq %d, which has no call before it", e.Kind, e.Client, e.Seq)
	case s.state != "open":
		return fmt.Errorf("%v of client %d seq %d, which was %s at %s", e.Kind, e.Client,
			e.Seq, s.state, h.Where(s.where))
	case e.Kind == Return && e.Slot != 0 && e.Before != 0:
		return fmt.Errorf("return of client %d seq %d has both slot %d and before %d",
			e.Client, e.Seq, e.Slot, e.Before)
	case e.Kind == Return && e.Before != 0 && !traitsOf(h.Machine).hasRead &&
		!readOnly(h.Machine, h.Events[s.where].Input):
		return fmt.Errorf("%q bypassed the log, but is not read-only", h.Events[s.where].Input)
	case e.Kind == Return:
		s.state, s.where = "answered", i
	case e.Kind == Abandon:
		s.state, s.where = "abandoned", i
	}
	return nil
}

func validateDecided(e *Event) error {
	if e.Slot == 0 {
		return fmt.Errorf("slot 0 decided: slots start at 1")
	}
	if (e.Client == 0) != (e.Seq == 0) || e.Client == 0 && e.Input != "" {
		return fmt.Errorf(
			"slot %d decided as client %d seq %d %q: a command needs a client and seq of at least 1, and a no-op has no client, seq or input",
			e.Slot, e.Client, e.Seq, e.Input)
	}
	return nil
}

// slot is one entry of the decided log.
type slot struct {
	number uint64
	command
	event int64 // index of the first event that reports it
}

// decidedLog returns the decided slots in order, with conflicting decisions side by side.
func (h *History) decidedLog() []slot {
	decided := 0
	for i := range h.Events {
		if h.Events[i].Kind == Decided {
			decided++
		}
	}
	if decided == 0 {
		return nil
	}
	log := make([]slot, 0, decided)
	for i := range h.Events {
		if e := &h.Events[i]; e.Kind == Decided {
			log = append(log, slot{e.Slot, command{e.Client, e.Seq, e.Input}, int64(i)})
		}
	}
	log = sortBySlot(log, func(s *slot) uint64 { return s.number })
	return slices.CompactFunc(log, func(a, b slot) bool { return a.number == b.number && a.command == b.command })
}

// sortBySlot sorts stably, and in linear time if the slots have few gaps.
func sortBySlot[T any](items []T, number func(*T) uint64) []T {
	sorted, most := true, uint64(0)
	for i := range items {
		n := number(&items[i])
		sorted, most = sorted && n >= most, max(most, n)
	}
	if sorted {
		return items
	}
	if most > 4*uint64(len(items)) {
		slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(number(&a), number(&b)) })
		return items
	}
	next := make([]int32, most+2) // slot + 1 -> where the next item of the slot goes
	for i := range items {
		next[number(&items[i])+1]++
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}
	result := make([]T, len(items))
	for i := range items {
		at := &next[number(&items[i])]
		result[*at] = items[i]
		*at++
	}
	return result
}

// sessions finds the operations of a history by client and seq.
type sessions map[uint64]*calls

// calls holds the indices of a client's operations, in order of Seq.
type calls struct {
	operations []int32
	executed   uint64 // Seq of the last one executed
	slot       uint64
}

func newSessions(operations []Operation) sessions {
	all := sessions{}
	for i := range operations {
		c := all[operations[i].Client]
		if c == nil {
			c = &calls{}
			all[operations[i].Client] = c
		}
		c.operations = append(c.operations, int32(i))
	}
	return all
}

// find returns the operation with a seq, or nil. It first assumes that the client counts without
// gaps.
func (c *calls) find(operations []Operation, seq uint64) *Operation {
	if c == nil {
		return nil
	}
	first := operations[c.operations[0]].Seq
	if seq < first {
		return nil
	}
	if i := seq - first; i < uint64(len(c.operations)) && operations[c.operations[i]].Seq == seq {
		return &operations[c.operations[i]]
	}
	i, found := slices.BinarySearchFunc(c.operations, seq, func(i int32, seq uint64) int {
		return cmp.Compare(operations[i].Seq, seq)
	})
	if !found {
		return nil
	}
	return &operations[c.operations[i]]
}

// parsed caches what all checkers need. For a short history, computing it is most of the work.
type parsed struct {
	*History
	slots      bool // the responses or the log name the slots
	operations []Operation
	log        []slot // decided
}

// parse prepares a history that Validate accepted. The checkers do not modify the result.
func parse(h *History) *parsed {
	operations, log := h.Operations(), h.decidedLog()
	slots := len(log) > 0 || !slices.ContainsFunc(h.Events, withoutSlot)
	if len(log) > 0 && slices.ContainsFunc(h.Events, withoutSlot) {
		nameSlots(operations, log)
	}
	return &parsed{h, slots, operations, log}
}

// nameSlots sets the Slot of each completed operation from the log.
func nameSlots(operations []Operation, log []slot) {
	sessions := newSessions(operations)
	for _, s := range execution(log) {
		if o := sessions[s.client].find(operations, s.seq); o != nil && !o.Pending() {
			o.Slot = s.number
		}
	}
}

// operationsToOrder returns the operations that a search must linearize.
func (p *parsed) operationsToOrder(options Options) []Operation {
	if options.KeepPending {
		return p.operations
	}
	return resolve(p.log, p.operations)
}

// executed returns the slots that a correct cluster executes, taken from the log or, without one,
// from the responses.
func (p *parsed) executed() []slot {
	if len(p.log) == 0 {
		return execution(answeredLog(p.operations))
	}
	return execution(p.log)
}

// answeredLog reconstructs a missing log from the slots of the responses.
func answeredLog(operations []Operation) []slot {
	var log []slot
	for i := range operations {
		if o := &operations[i]; !o.Pending() && o.Before == 0 {
			number := cmp.Or(o.Slot, uint64(o.Return)+1) // without slots, the order of the responses
			log = append(log, slot{number, command{o.Client, o.Seq, o.Input}, o.Call})
		}
	}
	slices.SortStableFunc(log, func(a, b slot) int { return cmp.Compare(a.number, b.number) })
	return log
}

// execution returns the slots that a correct cluster executes. It skips no-ops, second decisions of
// a slot, and calls that are not newer than the last one of their session.
func execution(log []slot) []slot {
	var executed []slot
	last := map[uint64]uint64{} // client -> seq
	for i, s := range log {
		if i > 0 && log[i-1].number == s.number || s.seq == 0 || s.seq <= last[s.client] {
			continue
		}
		last[s.client] = s.seq
		executed = append(executed, s)
	}
	return executed
}

// resolve drops pending operations that were never decided. Without a log it returns all
// operations.
func resolve(log []slot, operations []Operation) []Operation {
	pending := slices.ContainsFunc(operations, func(o Operation) bool { return o.Pending() })
	if len(log) == 0 || !pending {
		return operations
	}
	sessions, decided := newSessions(operations), map[*Operation]bool{}
	for _, s := range execution(log) {
		if o := sessions[s.client].find(operations, s.seq); o != nil && o.Pending() {
			decided[o] = true
		}
	}
	resolved := make([]Operation, 0, len(operations))
	for i := range operations {
		if o := &operations[i]; !o.Pending() || decided[o] {
			resolved = append(resolved, *o)
		}
	}
	return resolved
}

// widthWithPending returns the largest number of operations that are open at the same time.
func widthWithPending(operations []Operation) int { return width(operations, true) }

func width(operations []Operation, withPending bool) int {
	var edges []int64 // calls as they are, returns negative
	for i := range operations {
		if o := &operations[i]; !o.Pending() {
			edges = append(edges, o.Call, -o.Return)
		} else if withPending {
			edges = append(edges, o.Call)
		}
	}
	slices.SortFunc(edges, func(a, b int64) int { return cmp.Compare(max(a, -a), max(b, -b)) })
	width, open := 0, 0
	for _, edge := range edges {
		if edge < 0 {
			open--
		} else {
			open++
		}
		width = max(width, open)
	}
	return width
}
