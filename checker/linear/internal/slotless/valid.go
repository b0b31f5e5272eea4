package slotless

import (
	"maps"
	"math"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// This file finds the valid responses of the first operation whose response is invalid. A response
// is valid if, with that response, the history up to it is linearizable. In that part of the
// history, an operation that returns later has no response yet, and may or may not take effect.
//
// There can be exponentially many valid responses, so each method has a fixed number of steps. If
// none succeeds, the list is marked as partial.

// An Expectation is what an invalid response should have been.
type Expectation struct {
	Outputs   []string // the valid responses; sorted, unless preferring has ordered them
	States    []string // the states in which an operation that is no read could have taken effect
	IsPartial bool     // there may be other valid responses
}

// preferring moves the likely outputs to the front, if a report lists only the first outputs.
// Otherwise the values of many writes that timed out would bury that of the last write.
func (e Expectation) preferring(likely []string) Expectation {
	if len(e.Outputs) > optext.MaxListed {
		likely = slices.Sorted(slices.Values(likely))
		e.Outputs = append(likely, slices.DeleteFunc(e.Outputs, func(output string) bool {
			_, isLikely := slices.BinarySearch(likely, output)
			return isLikely
		})...)
	}
	return e
}

// searchValid finds the valid responses of the operation that returns at end, with a search. It
// begins at the cut from, an event after which the state is certain. The ignored operations were
// left out of the verdict's search, because nobody read what they wrote. But they may make more
// responses valid.
func searchValid(model *semantics.Model, initial semantics.State, from cut, operations, ignored []Operation, end int64,
	b *work.Budget) Expectation {
	ignored = Prefix(ignored, end)
	prefix := from.after(Prefix(operations, end))
	needed, unread := Relevant(model, prefix, b)
	likely := expectationAt(model, from.state, needed, end, b.Allow(work.StepsIn(searchTime)))
	if unread.Writes == 0 && len(ignored) == 0 {
		return likely
	}

	// The cut was found without the ignored writes, which may have taken effect before it.
	if len(ignored) > 0 && ignored[0].Call < from.position {
		from, prefix = cut{position: -1, state: initial}, Prefix(operations, end)
	}
	all := expectationAt(model, from.state, merged(prefix, ignored), end, strictAllowance(b))
	if all.IsPartial {
		return Expectation{Outputs: likely.Outputs, IsPartial: true}
	}
	return all.preferring(likely.Outputs)
}

// strictAllowance returns the steps of work for a search that may well be hopeless. Unlike a plain
// allowance, it has a budget of its own, which also limits the work for each new state, and for the
// lists that the state copies.
func strictAllowance(b *work.Budget) *work.Allowance {
	return b.Share(work.StepsIn(searchTime)).Allow(work.StepsIn(searchTime))
}

// A wildcard is an operation that the just-in-time search lets take effect with any response. Each
// configuration remembers the response, so one search finds all that are valid.
type wildcard struct {
	operation int32
	effects   []wildcardEffect // configuration.wildcard is an index of this list, plus 1
	numbers   map[wildcardEffect]int32
}

// A wildcardEffect is the state in which the wildcard took effect, and its response there.
type wildcardEffect struct {
	before semantics.State // an interned state, or nil for a read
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
func expectationAt(model *semantics.Model, initial semantics.State, operations []Operation, end int64,
	left *work.Allowance) (e Expectation) {
	operations = slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool {
		return o.Pending() && model.ReadOnly(o.Input)
	})
	last := slices.IndexFunc(operations, func(o Operation) bool { return o.Return == end })
	search := newJustInTime(model, initial, operations, left)
	search.wildcard = &wildcard{operation: int32(last), numbers: map[wildcardEffect]int32{}}

	// No shortcut of the search may rely on the recorded response.
	search.changesNothing[last] = false
	if search.versions != nil {
		search.versions[last] = noVersion
	}
	if search.counter != nil {
		search.counter.seen[last] = math.MaxInt64
	}
	if verdict, _ := search.run(nil); verdict != Linearizable {
		return Expectation{IsPartial: true}
	}

	isListed := map[int32]bool{}
	for _, c := range search.now.items {
		if isListed[c.wildcard] {
			continue
		}
		isListed[c.wildcard] = true
		effect := search.wildcard.effects[c.wildcard-1]
		e.Outputs = append(e.Outputs, effect.output)
		if text := formatStateBefore(effect.before, &operations[last]); text != "" {
			e.States = append(e.States, text)
		}
	}
	slices.Sort(e.Outputs)
	slices.Sort(e.States)
	return Expectation{Outputs: slices.Compact(e.Outputs), States: slices.Compact(e.States)}
}

// inferValid finds the valid responses of the last operation to return, in a history whose order
// can be inferred. Such a history may be far too wide or too long for a search.
func inferValid(model *semantics.Model, initial semantics.State, operations []Operation, last Operation,
	b *work.Budget) Expectation {
	others := slices.DeleteFunc(slices.Clone(operations), last.isSameCall)
	needed, _ := Relevant(model, others, b)
	likely, isDecided := verifyGuesses(model, initial, needed, last, b)

	// Each unread write may take effect at the last moment.
	unread := slices.DeleteFunc(others, func(o Operation) bool {
		_, isNeeded := slices.BinarySearchFunc(needed, o, byCall)
		return isNeeded || model.ReadOnly(o.Input)
	})
	finalOutputs, foundAll := outputsAtEnd(model, initial, needed, unread, last, b)
	if len(finalOutputs) > 0 {
		likely = append(likely, finalOutputs[0])
	}
	slices.Sort(likely)
	likely = slices.Compact(likely)
	guessed := Expectation{Outputs: slices.Compact(slices.Sorted(slices.Values(slices.Concat(likely, finalOutputs))))}
	if isDecided && foundAll && model.ReadOnly(last.Input) && areOnlyReadsAndWrites(model, operations) {
		return guessed.preferring(likely) // A read of a register returns the value of one write.
	}

	all := expectationAt(model, initial, operations, last.Return, strictAllowance(b))
	if all.IsPartial {
		all.Outputs = guessed.Outputs
	}
	return all.preferring(likely)
}

func areOnlyReadsAndWrites(model *semantics.Model, operations []Operation) bool {
	return !slices.ContainsFunc(operations, func(o Operation) bool {
		accesses := model.ValueAccesses(o.Input, o.Output, true)
		return len(accesses) != 1 || accesses[0].DependsOnOldValue() || strings.Contains(o.Input, " returning ")
	})
}

// verifyGuesses tries the responses that the last operation has after each of the latest writes. It
// returns the valid ones, and reports whether it has refuted all others.
func verifyGuesses(model *semantics.Model, initial semantics.State, others []Operation, last Operation,
	b *work.Budget) (
	valid []string, isDecided bool) {
	newest := -1 // the last to be invoked among those that returned before the call
	for i := range others {
		if others[i].Return < last.Call {
			newest = i
		}
	}
	areBothReads := func(a, b string) bool { return model.ReadOnly(a) && model.ReadOnly(b) }
	guesses := map[string]bool{}
	if newest < 0 {
		guesses[initial.Clone().Apply(last.Input)] = true
	}
	for i := range others {
		o := &others[i]
		isOverwritten := newest >= 0 && o.Return < others[newest].Call
		switch {
		case isOverwritten: // The last operation cannot see its value.
		case !b.Spend(semantics.CopyCost(initial)):
			return nil, false
		case o.Input == last.Input || areBothReads(o.Input, last.Input):
			guesses[o.Output] = true
		default:
			s := initial.Clone()
			s.Apply(o.Input)
			guesses[s.Apply(last.Input)] = true
		}
	}

	operations := merged(others, []Operation{last})
	at := slices.IndexFunc(operations, last.isSameCall)
	isDecided = true
	for _, operations[at].Output = range slices.Sorted(maps.Keys(guesses)) {
		verdict, _ := checkInferred(model, initial, operations, b)
		if verdict == Linearizable {
			valid = append(valid, operations[at].Output)
		}
		isDecided = isDecided && verdict != Unknown
	}
	return valid, isDecided
}

// outputsAtEnd returns the response that the last operation has after all others, and then the
// responses that it has if one unread write comes in between. It reports whether it found them all.
func outputsAtEnd(model *semantics.Model, initial semantics.State, others, unread []Operation, last Operation,
	b *work.Budget) (
	outputs []string, foundAll bool) {
	verdict, inferred := checkInferred(model, initial, others, b)
	if verdict != Linearizable && len(others) > 0 {
		return nil, false
	}
	r := newReplayer(initial, b)
	for _, i := range inferred.order {
		if b.Exhausted() {
			return nil, false
		}
		r.apply(others[i].Input)
	}
	end := r.finish()

	outputs = []string{end.Clone().Apply(last.Input)}
	left := b.Allow(work.StepsIn(searchTime))
	for _, w := range unread {
		if !left.Spend(work.TransitionCost * (1 + semantics.CopyCost(end))) {
			return outputs, false
		}
		s := end.Clone()
		s.Apply(w.Input)
		outputs = append(outputs, s.Apply(last.Input))
	}
	return outputs, true
}
