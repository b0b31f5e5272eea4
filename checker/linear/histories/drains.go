package histories

import (
	"fmt"
	"slices"
)

// expandDrains replaces each drain by the dequeues that it consists of, each in a process of its
// own. It renumbers the events.
//
// A drain that succeeded dequeued its elements in order, and then found the queue empty. Other
// operations may take effect between these steps. A drain without a response may have taken any
// elements that no response names, so it becomes that many dequeues without a response. A drain
// that failed did not happen, and stays as it is.
func (p *pairing) expandDrains() {
	operations, events := p.operations, p.events
	isDrain := func(o operation) bool { return o.verb == "drain" && o.outcome != "fail" }
	if !slices.ContainsFunc(operations, isDrain) {
		return
	}
	nextProcess, unaccounted := uint64(0), 0
	for _, o := range operations {
		nextProcess = max(nextProcess, o.client+1)
		switch {
		case o.verb == "enqueue" && o.outcome != "fail":
			unaccounted++
		case o.verb == "dequeue" && o.outcome == "ok" && o.answer.kind != nothing:
			unaccounted--
		case o.verb == "drain" && o.outcome == "ok":
			unaccounted -= len(o.answer.items)
		}
	}
	// Event i becomes the events from start[i] up to start[i+1]. At first, start[i+1] is their
	// number.
	start, total := slices.Repeat([]int{1}, events+1), len(operations)
	start[0] = 0
	for _, o := range operations {
		if !isDrain(o) {
			continue
		}
		steps := len(o.answer.items) + 1
		if o.outcome == "ok" {
			start[o.end+1] = steps
		} else { // The earliest drain without a response can take whatever a later one could.
			steps, unaccounted = max(unaccounted, 0), 0
		}
		start[o.call+1], total = steps, total+steps
		p.reserve(o.line, 2*steps, 0, 0)
	}
	for i := range events {
		start[i+1] += start[i]
	}
	expanded := make([]operation, 0, total)
	for _, o := range operations {
		if !isDrain(o) {
			if o.call = start[o.call]; o.end >= 0 {
				o.end = start[o.end]
			}
			expanded = append(expanded, o)
			continue
		}
		var results []value
		if o.outcome == "ok" {
			results = p.drainResults(o)
		}
		for step := range start[o.call+1] - start[o.call] {
			dequeue := operation{client: nextProcess, verb: "dequeue", outcome: o.outcome, call: start[o.call] + step,
				end: -1, line: o.line, endLine: o.endLine, node: o.node}
			if nextProcess++; o.outcome == "ok" {
				dequeue.answer, dequeue.end = results[step], start[o.end]+step
				dequeue.suffix = fmt.Sprintf(" step %d of drain-%d", step, o.call)
			}
			expanded = append(expanded, dequeue)
		}
	}
	for i := range p.faults {
		p.faults[i].before = start[p.faults[i].before]
	}
	p.operations, p.events = expanded, start[events]
}

// drainResults returns the results of the dequeues of a successful drain. The last one is nil.
func (r *reader) drainResults(o operation) []value {
	if o.answer.kind != list {
		r.fail(o.endLine, "a drain must return the list of its elements, not %v", o.answer)
	}
	for _, item := range o.answer.items {
		if item.kind == nothing {
			r.fail(o.endLine, "a drain cannot return nil as an element")
		}
	}
	return append(o.answer.items[:len(o.answer.items):len(o.answer.items)], value{line: o.endLine})
}
