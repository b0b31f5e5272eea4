package histories

import (
	"hash/maphash"

	"multipaxos/checker/linear"
)

// A file may be a copy of others, as a backup or the result of cat is. An addition that is read
// twice causes a false violation, or excuses one that the system has applied twice. But the copy
// cannot be dropped, because two clients without names may record equal operations. So a repeated
// write withholds a violation that it may have caused, and a file that consists of repetitions
// withholds a pass.

// A copy has at most one operation of its own in this many. It may have a few, because its original
// was edited later, or because it was taken while an operation was under way.
const operationsPerDifference = 10

// doubtCopies compares the operations of several files. ends has the number of operations that were
// read after each file.
func (p *pairing) doubtCopies(intervals []interval, ends []int, options Options) {
	if len(ends) < 2 {
		return
	}
	type record struct {
		interval
		verb, key, value, answer string
	}
	seed, hashes := maphash.MakeSeed(), make([]uint64, len(p.operations))
	type span struct{ first, last int }
	spans := make(map[uint64]span, len(hashes)) // of the equal operations
	for i, o := range p.operations {
		hashes[i] = maphash.Comparable(seed,
			record{intervals[i], o.verb, o.key.word(), o.value.word(), o.answer.word()})
		s, isKnown := spans[hashes[i]]
		if !isKnown {
			s.first = i
		}
		spans[hashes[i]] = span{s.first, i}
	}

	start := 0
	for _, end := range ends {
		var doubt alternativeReading
		own := 0
		for i := start; i < end; i++ {
			o, s := &p.operations[i], spans[hashes[i]]
			if start <= s.first && s.last < end {
				own++
			} else if !o.reads() {
				if doubt.reason == "" {
					doubt.reason = p.where(p.operations[s.first].line) + " and " + p.where(p.operations[s.last].line) +
						" have the same operation; move a copy away, or else give each client its own process"
				}
				if !o.isRepeatable(options) {
					doubt.overturns = []linear.Verdict{linear.Violation}
				}
			}
		}
		if own*operationsPerDifference <= end-start {
			doubt.overturns = append(doubt.overturns, linear.Linearizable)
		}
		if start = end; doubt.reason != "" {
			p.alternatives = append(p.alternatives, doubt)
		}
	}
}

// isRepeatable reports whether a valid order stays valid with a repetition of a write. A write that
// has no response need not take effect, and a plain overwrite can directly follow its original.
func (o *operation) isRepeatable(options Options) bool {
	isPlain := o.overwrites() && o.ifVersion == "" && o.returns == "" && options.Returns == ""
	return o.failure == nil && (o.outcome != "ok" || isPlain)
}
