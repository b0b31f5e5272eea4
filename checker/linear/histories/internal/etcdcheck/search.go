package etcdcheck

import (
	"slices"
	"sort"

	"multipaxos/checker/linear"
)

// A search looks for a linearization depth first, and remembers the states that it has visited
// (Wing and Gong, Testing and verifying concurrent objects, 1993; Lowe, Testing for
// linearizability, 2017). Responses name their revisions, so there is rarely a choice. These rules
// lose no order:
//
//   - A request that changed nothing takes effect as soon as the model gives its response.
//   - The store leaves a revision only after all requests that returned it have taken effect.
//   - A request without a response is tried only where it could matter: to create a revision that
//     no transaction returned, to explain the refusal Compacted, or to grant a lease.
//
// Every operation on the path has been compared with the model, so the rules and the evidence can
// cause a wrong failure at worst, and never a wrong pass.
type search struct {
	*evidence
	store    *store
	timeline timeline
	lost     lostRequests

	path     []placement
	placed   fingerprint         // of the operations on the path
	used     map[*Operation]bool // the operations on the path that have no response
	covering [][]*stream         // by revision, from the first to as far as the search has come
	started  int                 // the number of streams that begin no later than that
	visited  map[fingerprint]struct{}

	steps   int // remaining
	failure failure
}

// A placement is an operation on the path.
type placement struct {
	*Operation
	before checkpoint
	after  int64 // the revision
}

// A choice is a point of the path with the operations that remain to be tried there, last first.
type choice struct {
	depth      int
	candidates [][]*Operation
}

const (
	stepsPerItem    = 100     // the allowance for each item of evidence.size
	stepsPerAttempt = 5       // the cost of trying an operation, without the keys that it touches
	maxVisited      = 1 << 22 // bounds the memory; forgetting a state only costs time
)

func newSearch(r *Report, e *evidence, initial *initialState, steps int) *search {
	return &search{evidence: e, store: newStore(r, initial, e.byValue), timeline: newTimeline(r.Operations),
		lost: indexLostRequests(r.Operations), used: map[*Operation]bool{},
		visited: map[fingerprint]struct{}{}, covering: [][]*stream{nil}, steps: steps}
}

func (s *search) run() linear.Verdict {
	if !s.checkRevision(nil, true) {
		return linear.Violation
	}
	var choices []choice
	for {
		s.placeReads()
		if s.timeline.empty() && (s.lastStream == nil || s.store.revision >= s.lastStream.last) {
			return linear.Linearizable
		}
		if len(choices) == 0 || s.visit() { // Without an alternative, the search cannot come here again.
			choices = append(choices, choice{len(s.path), s.candidates()})
		}
		for advanced := false; !advanced; {
			if len(choices) == 0 {
				return linear.Violation
			}
			if s.steps -= s.store.work; s.steps < 0 {
				return linear.Unknown
			}
			s.store.work = 0
			c := &choices[len(choices)-1]
			s.rewind(c.depth)
			if o := c.next(); o != nil {
				advanced = s.place(o)
			} else {
				s.blameDeadEnd()
				choices = choices[:len(choices)-1]
			}
			if advanced && c.exhausted() {
				choices = choices[:len(choices)-1]
			}
		}
	}
}

// next removes and returns a candidate, or nil.
func (c *choice) next() *Operation {
	for i, list := range c.candidates {
		if n := len(list); n > 0 {
			c.candidates[i] = list[:n-1]
			return list[n-1]
		}
	}
	return nil
}

func (c *choice) exhausted() bool {
	return !slices.ContainsFunc(c.candidates, func(list []*Operation) bool { return len(list) > 0 })
}

// visit reports whether the search is in its present state for the first time.
func (s *search) visit() bool {
	f := s.store.fingerprint()
	f.add(s.placed)
	if _, known := s.visited[f]; known {
		return false
	}
	if len(s.visited) == maxVisited {
		clear(s.visited)
	}
	s.visited[f] = struct{}{}
	return true
}

// placeReads places all requests that changed nothing and that the present state explains.
func (s *search) placeReads() {
	for o := range s.timeline.open() {
		s.steps--
		if r := o.Response; (r.Revision == s.store.revision || !o.hasRevision()) && o.readOnly() {
			s.place(o)
		}
	}
}

// candidates returns the operations that may change the state next.
func (s *search) candidates() [][]*Operation {
	revision, needsCompaction := s.store.revision, false
	var answered []*Operation
	for o := range s.timeline.open() {
		r := o.Response
		needsCompaction = needsCompaction || r.Refusal == Compacted
		if (!o.hasRevision() || r.Revision == revision || r.Revision == revision+1) && !o.readOnly() {
			answered = append(answered, o)
		}
	}
	slices.Reverse(answered)
	all := [][]*Operation{answered}
	// The latest request is the likeliest to have taken effect just now.
	add := func(lost []*Operation) {
		deadline := s.timeline.deadline()
		if n := sort.Search(len(lost), func(i int) bool { return lost[i].recorded.Call > deadline }); n > 0 {
			all = append(all, lost[:n])
		}
	}
	if s.finished(revision) && s.at(revision+1).transaction == nil {
		switch seen := s.at(revision + 1).sighting; {
		case seen == nil:
			add(s.lost.writes)
		case seen.deleted:
			add(s.lost.deletes[seen.key])
			add(s.lost.revokes)
		case seen.hasValue:
			add(s.lost.putsOfValue[write{seen.key, seen.value}])
		default:
			add(s.lost.puts[seen.key])
		}
	}
	if needsCompaction {
		add(s.lost.compactions)
	}
	add(s.lost.grants)
	return all
}

// finished reports whether all operations that returned a revision are on the path.
func (s *search) finished(revision int64) bool {
	return s.at(revision).placed == len(s.at(revision).answered)
}

// place appends an operation to the path, if the model allows that.
func (s *search) place(o *Operation) bool {
	if s.steps--; s.used[o] {
		return false
	}
	s.steps -= stepsPerAttempt
	before := s.store.checkpoint()
	if !s.apply(o, before) {
		s.store.restore(before)
		return false
	}
	s.path = append(s.path, placement{o, before, s.store.revision})
	s.placed.add(s.fingerprintOf(o))
	if o.Response == nil {
		s.used[o] = true
	} else {
		s.timeline.remove(o)
		s.at(o.Response.Revision).placed++
	}
	return true
}

// rewind shortens the path.
func (s *search) rewind(depth int) {
	for _, p := range slices.Backward(s.path[depth:]) {
		s.store.restore(p.before)
		s.placed.remove(s.fingerprintOf(p.Operation))
		if p.Response == nil {
			delete(s.used, p.Operation)
		} else {
			s.timeline.restore(p.Operation)
			s.at(p.Response.Revision).placed--
		}
	}
	s.path = s.path[:depth]
}

// apply executes an operation, and compares the outcome with all responses that depend on it.
func (s *search) apply(o *Operation, before checkpoint) bool {
	response := s.store.execute(&o.Request)
	created := s.store.revision > before.revision
	if o.Response != nil {
		if o.Request.Kind == Range && response.Refusal == 0 {
			response.Results = o.Response.Results // checkRevision has compared them, if it knew the revision.
			if o.Response.NoRevision && o.Request.Revision <= 0 {
				response.Results = []Result{s.store.read(o.Request.Then[0])}
			}
		}
		if !response.explains(o.Response) {
			return false
		}
	} else if s.store.checkpoint() == before || o.Request.Kind == Revoke && !created {
		return false // It may as well not have happened.
	}
	if !created {
		return true
	}
	if !s.finished(before.revision) {
		return false
	}
	// If the operation is a mere guess, a response that contradicts it is not to blame.
	certain := o.Response != nil || s.at(s.store.revision).sighting != nil
	events := s.store.eventsSince(before)
	if !s.checkRevision(events, certain) {
		return false
	}
	if o.Response != nil {
		return true
	}
	for _, event := range events {
		if w := s.contradicts(event); w != nil {
			if certain {
				s.blame(w, func() string {
					return "a response that agrees with " + describeEvents(event.Revision, events)
				})
			}
			return false
		}
	}
	return true
}

// checkRevision compares a new revision with all Ranges that read it, at whatever time, and its
// events with all watches that cover it.
func (s *search) checkRevision(events []Event, blame bool) bool {
	revision := s.store.revision
	for _, stream := range s.streamsAt(revision) {
		s.steps -= 1 + len(events)
		if wrong, want := stream.check(revision, events); wrong != nil {
			if blame {
				s.blame(wrong, func() string { return describeEvents(revision, want) })
			}
			return false
		}
	}
	for _, o := range s.at(revision).reads {
		s.steps--
		want := Response{Revision: o.Response.Revision, Results: []Result{s.store.read(o.Request.Then[0])}}
		if !want.explains(o.Response) {
			if blame {
				s.blame(o, func() string { return o.Request.describe(&want) })
			}
			return false
		}
	}
	return true
}

// streamsAt returns the streams that cover a revision. The events of the first precede the report,
// so it has none.
func (s *search) streamsAt(revision int64) []*stream {
	for next := s.first + int64(len(s.covering)); next <= revision; next++ {
		streams := s.covering[len(s.covering)-1]
		for ; s.started < len(s.streams) && s.streams[s.started].first <= next; s.started++ {
			streams = append(streams, s.streams[s.started]) // Earlier revisions keep their length.
		}
		if ended := func(t *stream) bool { return t.last < next }; slices.ContainsFunc(streams, ended) {
			streams = slices.DeleteFunc(slices.Clone(streams), ended)
		}
		s.covering = append(s.covering, streams)
	}
	return s.covering[revision-s.first]
}

// fingerprintOf identifies an operation. Requests without a response that differ only in values
// that nobody saw are interchangeable once they have been called, so they have the same
// fingerprint.
func (s *search) fingerprintOf(o *Operation) fingerprint {
	if o.Response != nil {
		return fingerprintOf(o)
	}
	f, known := s.lost.fingerprints[o]
	if !known {
		r := o.Request
		r.Then, r.Else = s.effects(r.Then), s.effects(r.Else)
		f = fingerprintOf(r.String())
		s.lost.fingerprints[o] = f
	}
	return f
}

// effects returns the steps without what no response can reveal.
func (s *search) effects(steps []Step) (effects []Step) {
	for _, step := range steps {
		if step.Kind != Range {
			step.Value = s.store.visible(step.Key, step.Value)
			effects = append(effects, step)
		}
	}
	return effects
}

// lostRequests indexes the requests without a response. Each list is in order of invocation.
type lostRequests struct {
	writes                       []*Operation // all that may create a revision
	revokes, grants, compactions []*Operation
	puts, deletes                map[string][]*Operation // by key
	putsOfValue                  map[write][]*Operation
	fingerprints                 map[*Operation]fingerprint // a cache
}

func indexLostRequests(operations []*Operation) lostRequests {
	l := lostRequests{puts: map[string][]*Operation{}, deletes: map[string][]*Operation{},
		putsOfValue: map[write][]*Operation{}, fingerprints: map[*Operation]fingerprint{}}
	for _, o := range operations {
		if o.Response != nil {
			continue
		}
		writes := false
		for _, step := range o.steps() {
			switch w := (write{step.Key, step.Value}); step.Kind {
			case Put:
				l.puts[w.key], l.putsOfValue[w] = append(l.puts[w.key], o), append(l.putsOfValue[w], o)
			case Delete:
				l.deletes[w.key] = append(l.deletes[w.key], o)
			}
			writes = writes || step.Kind != Range
		}
		switch kind := o.Request.Kind; {
		case kind == Revoke:
			l.revokes, writes = append(l.revokes, o), true
		case kind == Grant && o.Request.Lease != 0: // Nobody can use a lease whose ID was lost.
			l.grants = append(l.grants, o)
		case kind == Compact:
			l.compactions = append(l.compactions, o)
		}
		if writes {
			l.writes = append(l.writes, o)
		}
	}
	return l
}
