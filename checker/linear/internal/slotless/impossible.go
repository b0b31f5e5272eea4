package slotless

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// Some responses are wrong in every order: a bank's total has changed, or a read returns a value
// that nobody wrote. A search would try all orders to prove that, and each operation without a
// response doubles their number. The rules in this file and in counter.go find such an impossible
// response in one pass. They can only prove a violation, never a pass.

// An Impossibility is a response that breaks such a rule.
type Impossibility struct {
	Operation    *Operation // the operation with the wrong response
	Want         string     // what the rule requires
	Other        *Operation // the response that it contradicts, if any
	IsWrongAlone bool       // the response is wrong whatever the other operations did
	isClearer    bool       // the rule explains the violation better than a search would
}

// earlier returns the impossibility whose response came first. Either may be nil.
func earlier(a, b *Impossibility) *Impossibility {
	if a == nil {
		return b
	}
	if b != nil && b.Operation.Return < a.Operation.Return {
		return b
	}
	return a
}

// findImpossible applies the rules to the operations of one partition (an independent set of keys),
// and returns nil if none is broken.
func findImpossible(initial semantics.State, operations []Operation) *Impossibility {
	switch s := initial.(type) {
	case *datatypes.Accounts:
		return findWrongBalances(s, operations)
	case *datatypes.Store:
		if c := parseCounter(s, operations); c != nil {
			return c.findImpossible()
		}
		return findUnwritten(s, operations)
	}
	return nil
}

// findWrongBalances finds the first read that shows another total, or a debt that cannot arise.
func findWrongBalances(s *datatypes.Accounts, operations []Operation) (first *Impossibility) {
	total, mayOwe := s.Total(), s.AllowsDebts || s.HasDebt()
	for i := range operations {
		o := &operations[i]
		if o.Pending() || o.Input != "read" {
			continue
		}
		restored, err := datatypes.RestoreAccounts(o.Output, s.AllowsDebts)
		if err != nil {
			continue
		}

		switch read := restored.(*datatypes.Accounts); {
		case read.Total().Cmp(total) != 0:
			want := fmt.Sprintf("balances that add up to %v, not to %v", total, read.Total())
			first = earlier(first, &Impossibility{Operation: o, Want: want, IsWrongAlone: true})
		case read.HasDebt() && !mayOwe:
			first = earlier(first, &Impossibility{Operation: o, Want: "no negative balance", IsWrongAlone: true})
		}
	}
	return first
}

// origins holds everything from which the value of one key can be made. Each map gives the earliest
// call that supplies a word (a value as text), or -1 for the initial state.
type origins struct {
	values   map[string]int64
	elements map[string]int64 // of lists, sets and queues
	hasText  bool             // some value is a string, which an append would extend
	appends  bool             // operations append to the value
	changes  bool             // operations add or remove elements
	computes bool             // operations make values that are in no input
}

// supply records the call of an operation that supplies a word, unless an earlier one does.
func supply(earliest map[string]int64, w string, call int64) {
	if _, known := earliest[w]; !known { // Operations are in order of invocation.
		earliest[w] = call
	}
}

func (source *origins) addValue(value datatypes.Value, call int64) {
	supply(source.values, value.String(), call)
	for _, item := range value.Items {
		supply(source.elements, item, call)
	}
	if _, isText := optext.Text(value.Text); isText {
		source.hasText = true
	}
}

func (source *origins) add(a datatypes.Access, call int64) {
	switch a.Verb {
	case "read", "differs": // These supply nothing.
	case "write", "cas":
		source.addValue(datatypes.ParseValue(a.Arguments[len(a.Arguments)-1]), call)
	case "delete", "unset":
		source.addValue(datatypes.Value{Text: optext.Nil}, call)
	case "append", "insert", "enqueue":
		supply(source.elements, a.Arguments[0], call)
		source.changes, source.appends = true, source.appends || a.Verb == "append"
	case "remove", "dequeue":
		source.changes = true
	default:
		source.computes = true
	}
}

// A sighting is a value, or one element of it, that a response shows.
type sighting struct {
	operation *Operation
	origins   *origins
	word      string
	isElement bool
}

// unwritten returns a part of what was seen that no operation had supplied by the time of the
// response, or "".
func (s sighting) unwritten() string {
	source := s.origins
	isSupplied := func(earliest map[string]int64, w string) bool {
		call, known := earliest[w]
		return known && call < s.operation.Return
	}
	mayBeComputed := source.computes || (source.appends && source.hasText)
	isWrittenValue := !s.isElement && isSupplied(source.values, s.word)
	if mayBeComputed || isWrittenValue {
		return ""
	}

	elements, isList := optext.Items(s.word)
	if s.isElement {
		elements = []string{s.word}
	} else if !isList || !source.changes {
		return s.word
	}
	for _, element := range elements {
		if !isSupplied(source.elements, element) {
			return element
		}
	}
	return ""
}

// findUnwritten finds the first response that shows a value or an element that nobody had written.
func findUnwritten(s *datatypes.Store, operations []Operation) (first *Impossibility) {
	keys := map[string]*origins{}
	var sightings []sighting
	for i := range operations {
		o := &operations[i]
		// "fail" may be a value, or say that a whole transaction failed. A search can tell which.
		showsValues := !o.Pending() && (o.Output != "fail" || s.Layout.ReadOnly(o.Input))
		accesses, outputs := s.Layout.Accesses(o.Input), []string{o.Output}
		if s.Layout == datatypes.InTransactions { // A dequeue ends a transaction, and gives it its own output.
			isDequeue := func(a datatypes.Access) bool { return a.Verb == "dequeue" }
			showsValues = showsValues && !slices.ContainsFunc(accesses, isDequeue)
			outputs = optext.Split(o.Output)
		}

		for _, a := range accesses {
			source := keys[a.Key]
			if source == nil {
				source = &origins{values: map[string]int64{}, elements: map[string]int64{}}
				source.addValue(s.Value(a.Key), -1)
				keys[a.Key] = source
			}
			source.add(a, o.Call)

			returnsTrue := a.Returns == datatypes.Success && o.Output == "true"
			switch {
			case !showsValues || len(outputs) == 0: // The response shows nothing about this access.
			case a.Verb == "read" || a.Returns == datatypes.OldValue || a.Returns == datatypes.NewValue:
				sightings, outputs = append(sightings, sighting{o, source, outputs[0], false}), outputs[1:]
			case a.Verb == "cas" && (o.Output == "ok" || returnsTrue):
				sightings = append(sightings, sighting{o, source, a.Arguments[0], false})
			case a.Verb == "dequeue" && len(a.Arguments) > 0:
				sightings = append(sightings, sighting{o, source, a.Arguments[0], true})
			case a.Verb == "dequeue" && o.Output != optext.Nil:
				sightings = append(sightings, sighting{o, source, o.Output, true})
			}
		}
	}

	for _, seen := range sightings {
		if w := seen.unwritten(); w != "" {
			want := "only what was written, and nobody had written " + optext.AbbreviateLists(w)
			first = earlier(first, &Impossibility{Operation: seen.operation, Want: want, IsWrongAlone: true})
		}
	}
	return first
}
