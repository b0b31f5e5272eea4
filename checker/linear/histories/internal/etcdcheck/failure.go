package etcdcheck

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
)

// drawn is the number of operations in a visualization.
const drawn = 18

// A failure is the response that stopped the attempt that came furthest.
type failure struct {
	depth          int64
	counterexample *linear.Counterexample
	path           []placement // its last operations
	answered       int         // the number of responses that it explained
}

// depth measures how far the search has come. Requests without a response count only by the
// revisions that they create.
func (s *search) depth() int64 { return s.store.revision + int64(len(s.path)-len(s.used)) }

// blame records a response that the present state does not explain, unless an attempt came further.
func (s *search) blame(w witness, want func() string) {
	if depth := s.depth(); depth > s.failure.depth {
		s.failure = failure{depth: depth, answered: len(s.path) - len(s.used),
			counterexample: w.counterexample(want()), path: slices.Clone(s.path[max(0, len(s.path)-drawn):])}
	}
}

// blameDeadEnd finds out why no operation can take effect next.
func (s *search) blameDeadEnd() {
	if s.depth() <= s.failure.depth {
		return
	}
	revision, due, seen := s.store.revision, s.timeline.due(), s.at(s.store.revision+1).sighting
	blame := func(w witness, format string, arguments ...any) {
		s.blame(w, func() string { return fmt.Sprintf(format, arguments...) })
	}
	// The store cannot go on before next takes effect. It is nil if no response points to one.
	next := s.at(revision + 1).transaction
	if i := slices.IndexFunc(s.at(revision).answered, s.timeline.contains); i >= 0 {
		next = s.at(revision).answered[i]
	}
	if next == nil && seen != nil {
		next = s.openWriter(seen)
	}
	switch {
	case next != nil && next.recorded.Call < due.recorded.Return:
		blame(next, "%s", s.expected(next))
	case due != nil && due.Response.Revision <= revision:
		blame(due, "%s", s.expected(due))
	case next != nil:
		blame(next, "a revision of at least %d, which %s had returned before this call", due.Response.Revision,
			where(due.Line))
	case seen != nil:
		blame(seen.by, "another response: no request can have made this change to %q at revision %d", seen.key,
			seen.revision)
	case due != nil:
		blame(due, "another response: no request can have created revision %d before it", revision+1)
	default:
		blame(s.lastStream.batches[len(s.lastStream.batches)-1],
			"another response: no request can have created revision %d", revision+1)
	}
}

// openWriter returns an open operation that puts the value of a sighting, or nil. Its response
// names another revision or branch.
func (s *search) openWriter(seen *sighting) *Operation {
	for o := range s.timeline.open() {
		for _, step := range slices.Concat(o.Request.Then, o.Request.Else) {
			if step.Kind == Put && seen.hasValue && step.Key == seen.key && step.Value == seen.value {
				return o
			}
		}
	}
	return nil
}

// expected describes the response that an operation would get now.
func (s *search) expected(o *Operation) string {
	before := s.store.checkpoint()
	defer s.store.restore(before)
	response := s.store.execute(&o.Request)
	if o.Request.Kind == Range && response.Refusal == 0 {
		if response.Results = o.Response.Results; o.Request.Revision <= 0 {
			response.Results = []Result{s.store.read(o.Request.Then[0])}
		}
	}
	return o.Request.describe(&response)
}

func (o *Operation) counterexample(want string) *linear.Counterexample {
	found, want := elideCommon(o.recorded.Output, want)
	return &linear.Counterexample{Rule: linear.RuleOrder, Operation: new(o.recorded), Found: found, Want: want,
		Where: where(o.Line), Event: o.recorded.Return}
}

func (b *batch) counterexample(want string) *linear.Counterexample {
	o := &linear.Operation{Client: b.watch.Client, Input: b.watch.String(), Output: describeEvents(b.revision, b.events)}
	if b.events == nil {
		o.Output = fmt.Sprintf("progress to revision %d", b.revision)
	}
	return &linear.Counterexample{Rule: linear.RuleOrder, Operation: o, Found: o.Output, Want: want,
		Where: where(b.line), Event: -1}
}

func where(l linear.Line) string { return fmt.Sprintf("%s:%d", l.File, l.Number) }

func drawing(path []placement) []linear.Placement {
	var order []linear.Placement
	for _, p := range path {
		if !p.expiry {
			order = append(order, linear.Placement{Call: p.recorded.Call, State: fmt.Sprintf("revision %d", p.after)})
		}
	}
	return order
}
