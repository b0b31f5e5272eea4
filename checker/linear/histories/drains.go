package histories

import (
	"fmt"
	"strconv"
)

// expandDrains replaces each drain by the dequeues that it consists of, each in a process of its own.
//
// A drain that succeeded dequeued its elements in order, and then found the queue empty. Other
// operations may take effect between these steps. A drain without a response may have taken any
// elements that no response names, so it becomes that many dequeues without a response. A drain
// that failed did not happen, and stays as it is.
func (r *reader) expandDrains(records []record, operations []operation) []record {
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
	replacements := map[int][]record{}
	for _, o := range operations {
		if o.verb != "drain" || o.outcome == "fail" {
			continue
		}
		// The earliest drain without a response can take whatever a later one could.
		results := make([]value, max(unaccounted, 0))
		if o.outcome == "ok" {
			results = r.drainResults(o)
		} else {
			unaccounted = 0
		}
		replacements[o.call], replacements[o.end] = nil, nil
		for step, result := range results {
			call := record{kind: "invoke", process: strconv.FormatUint(nextProcess, 10), verb: "dequeue", line: o.line}
			nextProcess++
			if o.outcome == "ok" {
				call.suffix = fmt.Sprintf(" step %d of drain-%d", step, o.call)
				replacements[o.end] = append(replacements[o.end],
					record{kind: "ok", process: call.process, verb: "dequeue", value: result, line: o.endLine})
			}
			replacements[o.call] = append(replacements[o.call], call)
		}
	}
	expanded := make([]record, 0, len(records))
	for i := range records {
		if replacement, ok := replacements[i]; ok {
			expanded = append(expanded, replacement...)
		} else {
			expanded = append(expanded, records[i])
		}
	}
	return expanded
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
