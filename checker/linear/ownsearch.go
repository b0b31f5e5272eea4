package linear

import (
	"cmp"
	"time"

	"multipaxos/checker/linear/internal/work"
)

// Some histories reveal so much of their order that a search written for their system is far faster
// than the general ones. For example, each response of etcd has a revision. The reader of such a
// format, like the one for etcd's reports in package histories, puts its own search into
// [History.Search]. [Check] then runs only that search, and needs no model of the system.

// A Search checks the one history that it was made for. It may take the given number of steps, of
// about 200 ns each, beyond work that is proportional to the size of the history.
type Search func(steps int) SearchResult

// A SearchResult is the outcome of a Search.
type SearchResult struct {
	Verdict Verdict
	Reason  string // Reason explains the verdict. It is required for the verdict Unknown.

	// Counterexample is the response that the search could not explain. Its Event is negative if
	// the history has no event for that response.
	Counterexample *Counterexample

	// Order is the part of the order that the page draws: the operations before the
	// counterexample, or else the first operations.
	Order []Placement
}

// A Placement is an operation in the order that a Search found.
type Placement struct {
	Call  int64  // Call is the index of its call event.
	State string // State describes the state after it.
}

// runOwnSearch takes the report's verdict from the history's own search.
func (r *Report) runOwnSearch(search Search, options Options) {
	start := time.Now()
	allowed := min(options.Timeout, cmp.Or(options.Limit, options.Timeout))
	result := search.unlessCanceled(work.StepsIn(allowed), options.Cancel)

	r.Verdict, r.Counterexample, r.ownOrder = result.Verdict, result.Counterexample, result.Order
	r.Reason = cmp.Or(result.Reason, searchReasons[r.Verdict])
	r.add(byOwnSearch, start, r.ofWhole(r.Verdict, searchComments[r.Verdict]))
	r.finish()
}

// unlessCanceled runs the search, but stops waiting for it once cancel is closed. A Search cannot
// be interrupted, so it then goes on in the background until it has taken its steps.
func (search Search) unlessCanceled(steps int, cancel <-chan struct{}) SearchResult {
	if cancel == nil {
		return search(steps)
	}
	done := make(chan SearchResult, 1)
	go func() { done <- search(steps) }()
	select {
	case result := <-done:
		return result
	case <-cancel:
		return SearchResult{Reason: "the search gave up. More time may help (--timeout)"}
	}
}
