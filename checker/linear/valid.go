package linear

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// This file finds the valid responses of the first operation whose response is invalid. A response
// is valid if, with that response, the history up to it is linearizable. In that part of the
// history, an operation that returns later has no response yet, and may or may not take effect.
//
// There can be exponentially many valid responses, so each method has a fixed number of steps. If
// none succeeds, the list is marked as partial.

// An expectation is what an invalid response should have been.
type expectation struct {
	outputs   []string // the valid responses; sorted, unless preferring has ordered them
	states    []string // the states in which an operation that is no read could have taken effect
	isPartial bool     // there may be other valid responses
}

// preferring moves the likely outputs to the front, if a report lists only the first outputs.
// Otherwise the values of many writes that timed out would bury that of the last write.
func (e expectation) preferring(likely []string) expectation {
	if len(e.outputs) > maxListed {
		likely = slices.Sorted(slices.Values(likely))
		e.outputs = append(likely, slices.DeleteFunc(e.outputs, func(output string) bool {
			_, isLikely := slices.BinarySearch(likely, output)
			return isLikely
		})...)
	}
	return e
}

// searchValid finds the valid responses of the operation that returns at end, with a search. The
// operations are all that a verdict needs, and the ignored ones are the rest of their partition.
func searchValid(machine string, initial state, from start, operations, ignored []Operation, end int64,
	b *budget) expectation {
	ignored = until(ignored, end)
	prefix := from.after(until(operations, end))
	needed, unread := relevant(machine, prefix, b)
	likely := expectationAt(machine, from.state, needed, end, b.effort(stepsIn(searchTime)))
	if unread.Writes == 0 && len(ignored) == 0 {
		return likely
	}

	// The start was found without the ignored writes, which may have taken effect before it.
	if len(ignored) > 0 && ignored[0].Call < from.position {
		from, prefix = start{position: -1, state: initial}, until(operations, end)
	}
	all := expectationAt(machine, from.state, merged(prefix, ignored), end, strictEffort(b))
	if all.isPartial {
		return expectation{outputs: likely.outputs, isPartial: true}
	}
	return all.preferring(likely.outputs)
}

// strictEffort returns the effort for a search that may well be hopeless. Unlike a plain effort, it
// also pays for each new state, and for the lists that the state copies.
func strictEffort(b *budget) *effort {
	return b.share(stepsIn(searchTime)).effort(stepsIn(searchTime))
}

// merged returns two lists of operations in order of invocation.
func merged(a, b []Operation) []Operation {
	return slices.SortedFunc(slices.Values(slices.Concat(a, b)), byCall)
}

// A wildcard is an operation that a frontier lets take effect with any response. Each configuration
// remembers the response, so one search finds all that are valid.
type wildcard struct {
	operation int32
	effects   []wildcardEffect // configuration.wildcard is an index of this list, plus 1
	numbers   map[wildcardEffect]int32
}

type wildcardEffect struct {
	before state // an interned state, or nil for a read
	output string
}

func (w *wildcard) number(e wildcardEffect) int32 {
	if w.numbers[e] == 0 {
		w.effects = append(w.effects, e)
		w.numbers[e] = int32(len(w.effects))
	}
	return w.numbers[e]
}

// expectationAt searches for the valid responses of the operation that returns at end, which must
// be the last response.
func expectationAt(machine string, initial state, operations []Operation, end int64, left *effort) (e expectation) {
	t := traitsOf(machine)
	operations = slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool {
		return o.Pending() && t.readOnly(o.Input)
	})
	last := slices.IndexFunc(operations, func(o Operation) bool { return o.Return == end })
	f := newFrontier(machine, initial, operations, left)
	f.wildcard = &wildcard{operation: int32(last), numbers: map[wildcardEffect]int32{}}

	// No reduction of the search may rely on the recorded response.
	f.observers[last] = false
	if f.versions != nil {
		f.versions[last] = noVersion
	}
	if f.counter != nil {
		f.counter.reads[last] = math.MaxInt64
	}
	if verdict, _ := f.run(nil); verdict != Linearizable {
		return expectation{isPartial: true}
	}

	isListed := map[int32]bool{}
	for _, c := range f.now.items {
		if isListed[c.wildcard] {
			continue
		}
		isListed[c.wildcard] = true
		effect := f.wildcard.effects[c.wildcard-1]
		e.outputs = append(e.outputs, effect.output)
		if text := formatStateBefore(effect.before, &operations[last]); text != "" {
			e.states = append(e.states, text)
		}
	}
	slices.Sort(e.outputs)
	slices.Sort(e.states)
	return expectation{outputs: slices.Compact(e.outputs), states: slices.Compact(e.states)}
}

// formatStateBefore describes a state in which an operation takes effect, or returns "" if there is
// nothing to say. Of a store with transactions, it has only the keys on which the response depends.
// A search forgets the other keys, or orders their writes freely.
func formatStateBefore(s state, o *Operation) string {
	if s == nil {
		return ""
	}
	keyed, ok := s.(*store)
	if !ok || keyed.layout != inTransactions {
		return formatState(s)
	}
	var entries []string
	for _, a := range keyed.parse(o.Input) {
		if observes(o, a) {
			entries = append(entries, a.key+"="+keyed.value(a.key).String())
		}
	}
	slices.Sort(entries)
	return strings.Join(slices.Compact(entries), " ")
}

// inferValid finds the valid responses of the last operation to return, in a history whose order
// can be inferred. Such a history may be far too wide or too long for a search.
func inferValid(machine string, initial state, operations []Operation, last Operation, b *budget) expectation {
	t := traitsOf(machine)
	others := slices.DeleteFunc(slices.Clone(operations), last.isSameCall)
	needed, _ := relevant(machine, others, b)
	likely, isDecided := verifyGuesses(machine, initial, needed, last, b)

	// Each unread write may take effect at the last moment.
	unread := slices.DeleteFunc(others, func(o Operation) bool {
		_, isNeeded := slices.BinarySearchFunc(needed, o, byCall)
		return isNeeded || t.readOnly(o.Input)
	})
	late, isWhole := outputsAtEnd(machine, initial, needed, unread, last, b)
	if len(late) > 0 {
		likely = append(likely, late[0])
	}
	slices.Sort(likely)
	likely = slices.Compact(likely)
	guessed := expectation{outputs: slices.Compact(slices.Sorted(slices.Values(slices.Concat(likely, late))))}
	if isDecided && isWhole && t.readOnly(last.Input) && t.areOnlyReadsAndWrites(operations) {
		return guessed.preferring(likely) // A read of a register returns the value of one write.
	}

	all := expectationAt(machine, initial, operations, last.Return, strictEffort(b))
	if all.isPartial {
		all.outputs = guessed.outputs
	}
	return all.preferring(likely)
}

func (t *traits) areOnlyReadsAndWrites(operations []Operation) bool {
	return !slices.ContainsFunc(operations, func(o Operation) bool {
		accesses := t.valueAccesses(o.Input, o.Output, true)
		return len(accesses) != 1 || accesses[0].dependsOnOldValue() || strings.Contains(o.Input, " returning ")
	})
}

// verifyGuesses tries the responses that the last operation has after each of the latest writes. It
// returns the valid ones, and reports whether it has refuted all others.
func verifyGuesses(machine string, initial state, others []Operation, last Operation, b *budget) (
	valid []string, isDecided bool) {
	t := traitsOf(machine)
	newest := -1 // the last to be invoked among those that returned before the call
	for i := range others {
		if others[i].Return < last.Call {
			newest = i
		}
	}
	guesses := map[string]bool{}
	if newest < 0 {
		guesses[initial.clone().Apply(last.Input)] = true
	}
	for i := range others {
		switch o := &others[i]; {
		case newest >= 0 && o.Return < others[newest].Call: // The newest one overwrote it.
		case !b.spend(copyCost(initial)):
			return nil, false
		case o.Input == last.Input || t.readOnly(o.Input) && t.readOnly(last.Input):
			guesses[o.Output] = true
		default:
			s := initial.clone()
			s.Apply(o.Input)
			guesses[s.Apply(last.Input)] = true
		}
	}

	operations := merged(others, []Operation{last})
	at := slices.IndexFunc(operations, last.isSameCall)
	isDecided = true
	for _, operations[at].Output = range slices.Sorted(maps.Keys(guesses)) {
		verdict, _ := checkInferred(machine, initial, operations, b)
		if verdict == Linearizable {
			valid = append(valid, operations[at].Output)
		}
		isDecided = isDecided && verdict != Unknown
	}
	return valid, isDecided
}

// outputsAtEnd returns the response that the last operation has after all others, and then the
// responses that it has if one unread write comes in between. It reports whether it found them all.
func outputsAtEnd(machine string, initial state, others, unread []Operation, last Operation, b *budget) (
	outputs []string, isWhole bool) {
	verdict, inferred := checkInferred(machine, initial, others, b)
	if verdict != Linearizable && len(others) > 0 {
		return nil, false
	}
	r := newReplayer(initial, b)
	for _, i := range inferred.order {
		if b.exhausted() {
			return nil, false
		}
		r.apply(others[i].Input)
	}
	end := r.finish()

	outputs = []string{end.clone().Apply(last.Input)}
	left := b.effort(stepsIn(searchTime))
	for _, w := range unread {
		if !left.spend(transitionCost * (1 + copyCost(end))) {
			return outputs, false
		}
		s := end.clone()
		s.Apply(w.Input)
		outputs = append(outputs, s.Apply(last.Input))
	}
	return outputs, true
}
