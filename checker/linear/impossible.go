package linear

import (
	"fmt"
	"math/big"
	"slices"

	"multipaxos/checker/internal/optext"
)

// Some responses are wrong in every order: a bank's total has changed, or a read returns a value
// that nobody wrote. A search would try all orders to prove that, and each operation without a
// response doubles their number. The rules in this file and in counter.go need one pass. They can
// only prove a violation, never a pass.

// An impossibility is a response that breaks such a rule.
type impossibility struct {
	operation *Operation
	want      string     // what the rule requires
	other     *Operation // the response that it contradicts, if any
	alone     bool       // the response is wrong whatever the other operations did
	isClearer bool       // the rule explains the violation better than a search would
}

// earlier returns the impossibility whose response came first. Either may be nil.
func earlier(a, b *impossibility) *impossibility {
	if a == nil || b != nil && b.operation.Return < a.operation.Return {
		return b
	}
	return a
}

// findImpossible applies the rules to the operations of one partition, and returns nil if none is
// broken.
func findImpossible(initial state, operations []Operation) *impossibility {
	switch s := initial.(type) {
	case *accounts:
		return s.findWrongBalances(operations)
	case *store:
		if c := parseCounter(s, operations); c != nil {
			return c.findImpossible()
		}
		return s.findUnwritten(operations)
	}
	return nil
}

// findWrongBalances finds the first read that shows another total, or a debt that cannot arise.
func (s *accounts) findWrongBalances(operations []Operation) (first *impossibility) {
	total, mayOwe := s.total(), s.debts || s.hasDebt()
	for i := range operations {
		o := &operations[i]
		if o.Pending() || o.Input != "read" {
			continue
		}
		restored, err := restoreAccounts(o.Output, s.debts)
		if err != nil {
			continue
		}

		switch read := restored.(*accounts); {
		case read.total().Cmp(total) != 0:
			want := fmt.Sprintf("balances that add up to %v, not to %v", total, read.total())
			first = earlier(first, &impossibility{operation: o, want: want, alone: true})
		case read.hasDebt() && !mayOwe:
			first = earlier(first, &impossibility{operation: o, want: "no negative balance", alone: true})
		}
	}
	return first
}

func (s *accounts) total() *big.Int {
	var total, balance big.Int
	for _, b := range s.balances {
		total.Add(&total, balance.SetInt64(b.value))
	}
	return &total
}

func (s *accounts) hasDebt() bool {
	return slices.ContainsFunc(s.balances, func(b entry[int64]) bool { return b.value < 0 })
}

// origins holds everything from which the value of one key can be made. Each map gives the earliest
// call that supplies a word, or -1 for the initial state.
type origins struct {
	values   map[string]int64
	elements map[string]int64 // of lists, sets and queues
	hasText  bool             // some value is a string, which an append would extend
	appends  bool
	changes  bool // operations add or remove elements
	computes bool // operations make values that are in no input
}

func supply(earliest map[string]int64, w string, call int64) {
	if _, known := earliest[w]; !known { // Operations are in order of invocation.
		earliest[w] = call
	}
}

func (k *origins) addValue(value content, call int64) {
	supply(k.values, value.String(), call)
	for _, item := range value.items {
		supply(k.elements, item, call)
	}
	if _, isText := optext.Text(value.text); isText {
		k.hasText = true
	}
}

func (k *origins) add(a access, call int64) {
	switch a.verb {
	case "read", "differs":
	case "write", "cas":
		k.addValue(contentOf(a.arguments[len(a.arguments)-1]), call)
	case "delete", "unset":
		k.addValue(content{text: optext.Nil}, call)
	case "append", "insert", "enqueue":
		supply(k.elements, a.arguments[0], call)
		k.changes, k.appends = true, k.appends || a.verb == "append"
	case "remove", "dequeue":
		k.changes = true
	default:
		k.computes = true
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
	k := s.origins
	isSupplied := func(earliest map[string]int64, w string) bool {
		call, known := earliest[w]
		return known && call < s.operation.Return
	}
	if k.computes || k.appends && k.hasText || !s.isElement && isSupplied(k.values, s.word) {
		return ""
	}

	elements, isList := optext.Items(s.word)
	if s.isElement {
		elements = []string{s.word}
	} else if !isList || !k.changes {
		return s.word
	}
	for _, element := range elements {
		if !isSupplied(k.elements, element) {
			return element
		}
	}
	return ""
}

// findUnwritten finds the first response that shows a value or an element that nobody had written.
func (s *store) findUnwritten(operations []Operation) (first *impossibility) {
	keys := map[string]*origins{}
	var sightings []sighting
	for i := range operations {
		o := &operations[i]
		// "fail" may be a value, or say that a whole transaction failed. A search can tell which.
		isClear := !o.Pending() && (o.Output != "fail" || s.layout.readOnly(o.Input))
		accesses, outputs := s.layout.accesses(o.Input), []string{o.Output}
		if s.layout == inTransactions { // A dequeue ends a transaction, and gives it its own output.
			isClear = isClear && !slices.ContainsFunc(accesses, func(a access) bool { return a.verb == "dequeue" })
			outputs = optext.Split(o.Output)
		}

		for _, a := range accesses {
			k := keys[a.key]
			if k == nil {
				k = &origins{values: map[string]int64{}, elements: map[string]int64{}}
				k.addValue(s.value(a.key), -1)
				keys[a.key] = k
			}
			k.add(a, o.Call)

			switch {
			case !isClear || len(outputs) == 0:
			case a.verb == "read" || a.returns == oldValue || a.returns == newValue:
				sightings, outputs = append(sightings, sighting{o, k, outputs[0], false}), outputs[1:]
			case a.verb == "cas" && (o.Output == "ok" || a.returns == success && o.Output == "true"):
				sightings = append(sightings, sighting{o, k, a.arguments[0], false})
			case a.verb == "dequeue" && len(a.arguments) > 0:
				sightings = append(sightings, sighting{o, k, a.arguments[0], true})
			case a.verb == "dequeue" && o.Output != optext.Nil:
				sightings = append(sightings, sighting{o, k, o.Output, true})
			}
		}
	}

	for _, seen := range sightings {
		if w := seen.unwritten(); w != "" {
			want := "only what was written, and nobody had written " + abbreviateList(w)
			first = earlier(first, &impossibility{operation: seen.operation, want: want, alone: true})
		}
	}
	return first
}

// explainImpossible reports the response that breaks a rule in a partition.
func (r *Report) explainImpossible(p *parsed, initial state, o *outcome) {
	found := o.impossible
	bad := found.operation
	r.Counterexample = &Counterexample{Rule: RuleOrder, Operation: bad, Other: found.other, Want: found.want,
		Found: bad.Output, Where: p.Where(int(bad.Return)), Event: bad.Return}
	if other := found.other; other != nil {
		r.Counterexample.Hint = fmt.Sprintf("compare %s: client %d %s -> %s", p.cite(int(other.Return)),
			other.Client, other.Input, other.Output)
	}
	if found.alone {
		start := initial.only(o.key)
		r.Smallest = &Smallest{Initial: formatState(start), Operations: []Operation{*bad}, initial: start,
			history: p.History}
		return
	}

	if found.other != nil {
		r.neighborhood = []Operation{*found.other, *bad}
		return
	}
	at := slices.IndexFunc(o.operations, func(o Operation) bool { return o.Call == bad.Call })
	r.neighborhood = o.operations[max(0, at-drawn*3/4):min(at+drawn/4, len(o.operations))]
	r.isNeighborhoodCut = len(r.neighborhood) < len(o.operations)
}
