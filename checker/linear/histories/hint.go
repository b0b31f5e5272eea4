package histories

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
)

// blameHarness names a write that explains an invalid response if the harness recorded it wrongly,
// or returns "". The commonest mistakes are to record a timeout as a failure, and to write numbers
// but read them as strings.
func (c conversion) blameHarness(operations []operation, invalid *linear.Operation) string {
	read := find(operations, invalid)
	if f := read.failure; f != nil {
		return fmt.Sprintf("this response stands for the error %.80q (--errors sets its meaning)", f.text)
	}
	if c.name == "counter" || c.isBank() { // Reads show sums, not written values.
		return ""
	}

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
		if a.verb != "read" || a.value.kind == nothing || read.isRefused() {
			continue
		}
		for _, v := range append([]value{a.value}, a.value.items...) {
			if o := lastWriter[keyValue{a.key, v.word()}]; o != nil && o.outcome == "fail" {
				advice := "if its outcome was unknown, record it as info"
				if o.call > read.end {
					advice = "it began after this response, so the value may be left from an earlier run"
				}
				return fmt.Sprintf("%v is the value of the %s at %s, which failed at %s; %s",
					v, o.verb, c.lineName(o.line), c.lineName(o.endLine), advice)
			}
			if o := lastWriter[keyValue{a.key, v.key()}]; o != nil && lastWriter[keyValue{a.key, v.word()}] == nil {
				return fmt.Sprintf("%v is a string, but the %s at %s has the number %s", v, o.verb,
					c.lineName(o.line), v.text)
			}
		}
	}
	return ""
}

func find(operations []operation, o *linear.Operation) *operation {
	isSame := func(p operation) bool { return p.client == o.Client && p.seq == o.Seq }
	return &operations[slices.IndexFunc(operations, isSame)]
}

// readsFuture reports whether an invalid read returned a value that was written, but only by
// operations that were called after its response. The state must have begun empty.
func (c conversion) readsFuture(operations []operation, invalid *linear.Operation) bool {
	read := find(operations, invalid)
	if !read.reads() || !slices.Contains(c.verbs, "write") {
		return false
	}
	seen := slices.Collect(c.accesses(read))[0]
	isWrittenLater := false
	for i := range operations {
		for a := range c.accesses(&operations[i]) {
			writesIt := a.verb == "write" && a.value.word() == seen.value.word()
			switch {
			case a.key != seen.key:
			case a.verb == "append" || writesIt && operations[i].call < read.end:
				return false
			case writesIt:
				isWrittenLater = true
			}
		}
	}
	return isWrittenLater && !slices.Contains(zeroValues, seen.value.word())
}
