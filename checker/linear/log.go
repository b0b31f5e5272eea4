package linear

import (
	"cmp"
	"fmt"
	"slices"
)

// The log of a history is the list of its decided slots. Not every entry takes effect: a slot may
// hold a no-op, or a command that a client has sent again, and a cluster executes each command of a
// session only once. This file reconstructs the log, and finds the entries that a correct cluster
// executes, and the operations that they belong to.
//
// A session is the series of one client's commands, which the client numbers by seq. An operation
// is pending if it has no response.

// A parsedHistory is a history with its operations and its log, which all checkers need. For a
// short history, computing them is most of the work.
type parsedHistory struct {
	*History
	hasSlots   bool // the responses or the log name the slots
	operations []Operation
	log        []logEntry // the decided slots; empty if the history has no Decided events
}

// parse prepares a history that Validate accepted. The checkers do not modify the result.
func parse(h *History) *parsedHistory {
	operations, log := h.Operations(), h.decidedLog()
	hasSlots := len(log) > 0 || !slices.ContainsFunc(h.Events, lacksSlot)
	if len(log) > 0 && slices.ContainsFunc(h.Events, lacksSlot) {
		nameSlots(operations, log)
	}
	return &parsedHistory{h, hasSlots, operations, log}
}

// logEntry is one entry of the decided log.
type logEntry struct {
	number uint64 // the slot
	command
	event int64 // index of the first event that reports it
}

// command identifies what a slot decides. The zero command is a no-op.
type command struct {
	client, seq uint64
	input       string
}

func (c command) String() string {
	if c.client == 0 {
		return "a no-op"
	}
	return fmt.Sprintf("client %d seq %d %q", c.client, c.seq, c.input)
}

// decidedLog returns the decided slots in order, with conflicting decisions side by side.
func (h *History) decidedLog() []logEntry {
	decided := 0
	for i := range h.Events {
		if h.Events[i].Kind == Decided {
			decided++
		}
	}
	if decided == 0 {
		return nil
	}
	log := make([]logEntry, 0, decided)
	for i := range h.Events {
		if e := &h.Events[i]; e.Kind == Decided {
			log = append(log, logEntry{e.Slot, command{e.Client, e.Seq, e.Input}, int64(i)})
		}
	}
	log = sortBySlot(log, func(s *logEntry) uint64 { return s.number })
	return slices.CompactFunc(log, func(a, b logEntry) bool { return a.number == b.number && a.command == b.command })
}

// nameSlots sets the Slot of each completed operation from the log.
func nameSlots(operations []Operation, log []logEntry) {
	sessions := newSessions(operations)
	for _, s := range executedEntries(log) {
		if o := sessions[s.client].find(operations, s.seq); o != nil && !o.Pending() {
			o.Slot = s.number
		}
	}
}

// operationsToOrder returns the operations that a search must linearize.
func (p *parsedHistory) operationsToOrder(options Options) []Operation {
	if options.KeepPending {
		return p.operations
	}
	return withoutUndecided(p.log, p.operations)
}

// executed returns the slots that a correct cluster executes, taken from the log or, without one,
// from the responses.
func (p *parsedHistory) executed() []logEntry {
	if len(p.log) == 0 {
		return executedEntries(answeredLog(p.operations))
	}
	return executedEntries(p.log)
}

// answeredLog reconstructs a missing log from the slots of the responses.
func answeredLog(operations []Operation) []logEntry {
	var log []logEntry
	for i := range operations {
		if o := &operations[i]; !o.Pending() && o.Before == 0 {
			number := cmp.Or(o.Slot, uint64(o.Return)+1) // without slots, the order of the responses
			log = append(log, logEntry{number, command{o.Client, o.Seq, o.Input}, o.Call})
		}
	}
	slices.SortStableFunc(log, func(a, b logEntry) int { return cmp.Compare(a.number, b.number) })
	return log
}

// executedEntries returns the slots that a correct cluster executes. It skips no-ops, second
// decisions of a slot, and calls that are not newer than the last one of their session.
func executedEntries(log []logEntry) []logEntry {
	var executed []logEntry
	last := map[uint64]uint64{} // client -> seq
	for i, s := range log {
		isSecondDecision := i > 0 && log[i-1].number == s.number
		if isSecondDecision || s.seq == 0 || s.seq <= last[s.client] {
			continue
		}
		last[s.client] = s.seq
		executed = append(executed, s)
	}
	return executed
}

// withoutUndecided drops pending operations that were never decided. Without a log it returns all
// operations.
func withoutUndecided(log []logEntry, operations []Operation) []Operation {
	pending := slices.ContainsFunc(operations, func(o Operation) bool { return o.Pending() })
	if len(log) == 0 || !pending {
		return operations
	}
	sessions, decided := newSessions(operations), map[*Operation]bool{}
	for _, s := range executedEntries(log) {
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

// sortBySlot sorts stably. If the slots have few gaps, it uses a counting sort, in linear time.
func sortBySlot[T any](items []T, slotOf func(*T) uint64) []T {
	sorted, highest := true, uint64(0)
	for i := range items {
		n := slotOf(&items[i])
		sorted, highest = sorted && n >= highest, max(highest, n)
	}
	if sorted {
		return items
	}
	if highest > 4*uint64(len(items)) {
		slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(slotOf(&a), slotOf(&b)) })
		return items
	}
	next := make([]int32, highest+2) // slot + 1 -> where the next item of the slot goes
	for i := range items {
		next[slotOf(&items[i])+1]++
	}
	for i := 1; i < len(next); i++ {
		next[i] += next[i-1]
	}
	result := make([]T, len(items))
	for i := range items {
		at := &next[slotOf(&items[i])]
		result[*at] = items[i]
		*at++
	}
	return result
}

// sessions finds the operations of a history by client and seq.
type sessions map[uint64]*clientCalls

// clientCalls holds the indices of a client's operations, in order of Seq.
type clientCalls struct {
	operations []int32
	executed   uint64 // while Certificate replays the log: the seq that was executed last
	slot       uint64 // the slot that executed it
}

func newSessions(operations []Operation) sessions {
	all := sessions{}
	for i := range operations {
		c := all[operations[i].Client]
		if c == nil {
			c = &clientCalls{}
			all[operations[i].Client] = c
		}
		c.operations = append(c.operations, int32(i))
	}
	return all
}

// find returns the operation with a seq, or nil. It first assumes that the client counts without
// gaps.
func (c *clientCalls) find(operations []Operation, seq uint64) *Operation {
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
