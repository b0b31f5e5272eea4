package histories

import "hash/maphash"

// A file may be a copy of others, as a backup or the result of cat is. An addition that is read
// twice causes a false violation, or excuses one that the system has applied twice. But the copy
// cannot be dropped, because two clients without names may record equal operations. So one repeated
// write withholds a violation, and a file that has nothing but repetitions also withholds a pass.

// doubtCopies compares the operations of several files. ends has the number of operations that were
// read after each file.
func (p *pairing) doubtCopies(intervals []interval, ends []int) {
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
		doubt := alternativeReading{overturns: anyVerdict}
		for i := start; i < end; i++ {
			if s := spans[hashes[i]]; start <= s.first && s.last < end {
				doubt.overturns = onlyViolation
			} else if doubt.reason == "" && !p.operations[i].reads() {
				doubt.reason = p.where(p.operations[s.first].line) + " and " + p.where(p.operations[s.last].line) +
					" have the same operation; move a copy away, or else give each client its own process"
			}
		}
		if start = end; doubt.reason != "" {
			p.alternatives = append(p.alternatives, doubt)
		}
	}
}
