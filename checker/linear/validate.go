package linear

import (
	"fmt"
	"slices"
)

// The checkers assume that the events of a history fit together: for example, that each response
// follows its call. This file checks that first, so that a malformed history gets an error with its
// line, and no verdict. A session is the series of one client's calls, which it numbers by Seq.

// latestCall is what Validate tracks of a client: its latest call, and that call's state.
type latestCall struct {
	seq   uint64
	state callState
	where int // the index of the event that led to the state
}

// A callState says whether a client still waits for a call.
type callState uint8

const (
	callOpen callState = iota
	callAnswered
	callAbandoned
)

func (s callState) String() string { return [...]string{"open", "answered", "abandoned"}[s] }

// Validate checks that a history is well-formed: each response has an open call, a session has one
// open call at a time, and its sequence numbers increase. The error starts with `name:line: `.
//
// A slot with two different decisions is well-formed. It is a bug of the cluster, which
// [Certificate] reports.
func Validate(h *History) error {
	if _, err := h.restore(); err != nil && h.Search == nil {
		return fmt.Errorf("%s: %w", h.Where(-1), err)
	}
	clients, isSupported := map[uint64]*latestCall{}, machineNamed(h.Machine).Knows
	firstReturn := slices.IndexFunc(h.Events, func(e Event) bool { return e.Kind == Return })
	nodes := slices.Sorted(slices.Values(h.Nodes))
	for i := range h.Events {
		err := h.validate(i, clients, nodes)
		if e := &h.Events[i]; err == nil && e.Kind == Return && lacksSlot(*e) != lacksSlot(h.Events[firstReturn]) {
			err = fmt.Errorf(
				"return of client %d seq %d names slot %d, the one at %s names %d: "+
					"either all returns name a slot or none does",
				e.Client, e.Seq, e.Slot, h.Where(firstReturn), h.Events[firstReturn].Slot)
		}
		if e := &h.Events[i]; err == nil && e.Kind == Call && isSupported != nil && !isSupported(e.Input) {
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

func (h *History) validate(i int, clients map[uint64]*latestCall, sortedNodes []string) error {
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

func (h *History) validateCall(i int, clients map[uint64]*latestCall) error {
	e := &h.Events[i]
	latest := clients[e.Client]
	lacksClient := e.Client == 0 && h.Lines == nil // Histories of other systems have Lines, and may use 0.
	switch {
	case lacksClient || e.Seq == 0:
		return fmt.Errorf("call of client %d seq %d: both must be at least 1", e.Client, e.Seq)
	case latest == nil:
		latest = &latestCall{}
		clients[e.Client] = latest
	case latest.state == callOpen:
		return fmt.Errorf("call of client %d seq %d overlaps its seq %d, open since %s", e.Client, e.Seq,
			latest.seq, h.Where(latest.where))
	case e.Seq <= latest.seq:
		return fmt.Errorf("call of client %d seq %d after its seq %d: sequence numbers must increase",
			e.Client, e.Seq, latest.seq)
	}
	*latest = latestCall{e.Seq, callOpen, i}
	return nil
}

// validateAfterCall checks a return, retry or abandon. Before is set in the return of a read that
// bypassed the log.
func (h *History) validateAfterCall(i int, latest *latestCall) error {
	e := &h.Events[i]
	switch {
	case latest == nil || latest.seq != e.Seq:
		return fmt.Errorf("%v of client %d seq %d, which has no call before it", e.Kind, e.Client, e.Seq)
	case latest.state != callOpen:
		return fmt.Errorf("%v of client %d seq %d, which was %s at %s", e.Kind, e.Client,
			e.Seq, latest.state, h.Where(latest.where))
	case e.Kind == Return && e.Slot != 0 && e.Before != 0:
		return fmt.Errorf("return of client %d seq %d has both slot %d and before %d",
			e.Client, e.Seq, e.Slot, e.Before)
	case e.Kind == Return && e.Before != 0 && !machineNamed(h.Machine).hasRead &&
		!readOnly(h.Machine, h.Events[latest.where].Input):
		return fmt.Errorf("%q bypassed the log, but is not read-only", h.Events[latest.where].Input)
	case e.Kind == Return:
		latest.state, latest.where = callAnswered, i
	case e.Kind == Abandon:
		latest.state, latest.where = callAbandoned, i
	}
	return nil
}

func validateDecided(e *Event) error {
	if e.Slot == 0 {
		return fmt.Errorf("slot 0 decided: slots start at 1")
	}
	isNoOp := e.Client == 0 && e.Seq == 0 && e.Input == ""
	isCommand := e.Client != 0 && e.Seq != 0
	if !isNoOp && !isCommand {
		return fmt.Errorf(
			"slot %d decided as client %d seq %d %q: a command needs a client and seq of at least 1, "+
				"and a no-op has no client, seq or input",
			e.Slot, e.Client, e.Seq, e.Input)
	}
	return nil
}
