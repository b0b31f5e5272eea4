package histories

import (
	"slices"

	"multipaxos/checker/linear"
)

// A report should name the initial state as an assumption only if another one might change the
// verdict. This file recognizes two cases in which none can: no response shows the initial state,
// or the invalid response is a stale read.

// mayShowInitialState reports whether some response may depend on the initial state, because its
// operation began before its key was overwritten.
func (c conversion) mayShowInitialState(operations []operation) bool {
	overwritten := map[string]int{} // when the first overwrite of each key was acknowledged
	for i := range operations {
		o := &operations[i]
		if o.outcome == "fail" || o.outcome != "ok" && o.reads() {
			continue
		}
		isBlind := o.overwrites() && o.ifVersion == "" && o.returns != returnsOld
		for a := range c.accesses(o) {
			switch end, known := overwritten[a.key]; {
			case !isBlind && (!known || o.call < end):
				return true
			case isBlind && o.outcome == "ok" && (!known || o.end < end):
				overwritten[a.key] = o.end
			}
		}
	}
	return false
}

// isStale reports whether an invalid read is wrong from every initial state: a write had replaced
// its key's value before it began, and nothing can have brought back the value that it returns.
func (c conversion) isStale(operations []operation, invalid *linear.Operation) bool {
	read := find(operations, invalid)
	if !read.reads() || !slices.Contains(c.verbs, "write") {
		return false
	}
	seen := slices.Collect(c.accesses(read))[0]
	replaced, restored := -1, -1 // the latest call of such a write, and the latest end of such a source
	for i := range operations {
		o := &operations[i]
		if o.outcome == "fail" || o.call > read.end {
			continue
		}
		for a := range c.accesses(o) {
			maySupply := a.verb == "append" || o.ifVersion != "" || c.observed(a.value) == c.observed(seen.value)
			switch {
			case a.key != seen.key || a.verb == "read":
			case maySupply && o.outcome != "ok":
				return false
			case maySupply:
				restored = max(restored, o.end)
			case o.overwrites() && o.outcome == "ok" && o.end < read.call:
				replaced = max(replaced, o.call)
			}
		}
	}
	return replaced > restored
}
