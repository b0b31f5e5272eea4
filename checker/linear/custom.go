package linear

import (
	"cmp"
	"html"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// A Search checks a history whose responses reveal so much of the order that a search of its own is
// far faster than the general ones. It may take the given number of steps, of about 200 ns each,
// beyond work that is proportional to the size of the history.
type Search func(steps int) SearchResult

// A SearchResult is the outcome of a Search.
type SearchResult struct {
	Verdict        Verdict
	Reason         string          // Reason is required for the verdict Unknown.
	Counterexample *Counterexample // Counterexample is the response that the search could not explain.
	Order          []Placement     // Order is the part to draw: the operations before that response, or the first.
}

// A Placement is an operation in the order that a Search found.
type Placement struct {
	Call  int64  // Call is the index of its call event.
	State string // State describes the state after it.
}

func (r *Report) runSearch(search Search, options Options) {
	start := time.Now()
	// A Search cannot be canceled, but it ends by itself when it has taken its steps.
	done := make(chan SearchResult, 1)
	run := func() { done <- search(stepsIn(min(options.Timeout, cmp.Or(options.Limit, options.Timeout)))) }
	if options.Cancel == nil {
		run()
	} else {
		go run()
	}
	result := SearchResult{Reason: "the search gave up. More time may help (--timeout)"}
	select {
	case result = <-done:
	case <-options.Cancel:
	}

	r.Verdict, r.Counterexample, r.placed = result.Verdict, result.Counterexample, result.Order
	r.add(byOwnSearch, start, r.ofWhole(r.Verdict, searchComments[r.Verdict]))
	r.Reason = cmp.Or(result.Reason, searchReasons[r.Verdict])
	r.finish()
}

// searchedWindow returns the operations that a Search placed, and the one that it could not place.
func (p *parsed) searchedWindow(report *Report) window {
	var w window
	for _, placed := range report.placed {
		i, _ := slices.BinarySearchFunc(p.operations, placed.Call, func(o Operation, call int64) int {
			return cmp.Compare(o.Call, call)
		})
		w.operations = append(w.operations, p.operations[i])
	}
	if bad := report.Counterexample; bad != nil && bad.Event >= 0 {
		w.operations = append(w.operations, *bad.Operation)
	}
	if len(w.operations) == 0 { // Nothing was placed, so show the calls.
		w.operations = p.operations[:min(len(p.operations), drawn)]
	}
	return w
}

// orderModel accepts only the given order, so that Porcupine draws it. Its state is the number of
// operations that have taken effect.
func orderModel(order []Placement) porcupine.Model {
	m := model(nil)
	m.Init = func() any { return 0 }
	m.Step = func(current, input, _ any) (bool, any) {
		n := current.(int)
		return n < len(order) && order[n].Call == input.(*call).Call, n + 1
	}
	m.Equal, m.Hash = nil, nil
	m.DescribeState = func(current any) string { return html.EscapeString(order[current.(int)-1].State) }
	return m
}
