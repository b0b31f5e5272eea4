package histories

import (
	"iter"
)

// Histories write an operation in many shapes, such as [key value], [old new] for a cas, or a list
// of steps for a transaction. This file presents them all as reads, writes and appends of keys.

// An access is a value that an operation reads, writes or appends.
type access struct {
	verb  string // "read", "write" or "append"
	key   string // empty if the history has no keys
	value value

	keyAsWritten value
}

// accesses iterates over the accesses of an operation, including those of a failed one. It skips
// malformed parts, which the conversion reports.
func (c conversion) accesses(o *operation) iter.Seq[access] {
	verbs := func(verb string) string {
		switch verb {
		case "r", "read", "get", "dequeue":
			return "read"
		case "append":
			return verb
		}
		return "write"
	}
	return func(yield func(access) bool) {
		v := o.value
		if o.outcome == "ok" && (c.name == "transactions" || verbs(o.verb) == "read") {
			v = o.answer
		}
		if c.name == "transactions" {
			for _, s := range v.items {
				if isTriple(s) && !yield(access{verbs(s.items[0].text), s.items[1].key(), s.items[2], s.items[1]}) {
					return
				}
			}
			return
		}
		key, written := "", value{}
		switch {
		case o.hasKey:
			key, written = o.key.key(), o.key
		case c.keyed && isPair(v):
			key, written, v = v.items[0].key(), v.items[0], v.items[1]
		case c.keyed && isTriple(v):
			key, written = v.items[0].key(), v.items[0]
		}
		if o.returns == returnsOld && !yield(access{"read", key, o.answer, written}) {
			return
		}
		if n := len(v.items); o.verb == "cas" && n >= 2 {
			_ = yield(access{"read", key, v.items[n-2], written}) && yield(access{"write", key, v.items[n-1], written})
			return
		}
		yield(access{verbs(o.verb), key, v, written})
	}
}
