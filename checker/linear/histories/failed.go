package histories

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
)

// blameFailedWrite names a failed operation whose value an invalid response shows, or returns "".
// The commonest mistake of a test harness is to record a timeout as a failure.
func (c conversion) blameFailedWrite(operations []operation, invalid *linear.Operation) string {
	if c.name == "counter" || c.isBank() { // Reads show sums, not written values.
		return ""
	}
	read := &operations[slices.IndexFunc(operations, func(o operation) bool {
		return o.client == invalid.Client && o.seq == invalid.Seq
	})]

	type keyValue struct{ key, value string }
	lastWriter := map[keyValue]*operation{}
	for i := range operations {
		o := &operations[i]
		// A cas fails routinely, and a later write cannot be the source, so others take precedence.
		unlikely := o.verb == "cas" && o.outcome == "fail" || o.call > read.end
		for a := range c.accesses(o) {
			w := keyValue{a.key, a.value.word()}
			if a.verb != "read" && o.verb != "remove" && (!unlikely || lastWriter[w] == nil) {
				lastWriter[w] = o
			}
		}
	}

	for a := range c.accesses(read) {
		if a.verb != "read" || a.value.kind == nothing {
			continue
		}
		for _, v := range append([]value{a.value}, a.value.items...) {
			if o := lastWriter[keyValue{a.key, v.word()}]; o != nil && o.outcome == "fail" {
				advice := "if its outcome was unknown, record it as info"
				if o.call > read.end {
					advice = "it began after this response, so the value may be left from an earlier run"
				}
				return fmt.Sprintf("%v is the value of the %s at line %d, which failed at line %d; %s",
					v, o.verb, o.line, o.endLine, advice)
			}
		}
	}
	return ""
}
