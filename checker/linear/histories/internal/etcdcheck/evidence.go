package etcdcheck

import (
	"cmp"
	"slices"
	"sort"

	"multipaxos/checker/linear"
)

// This file indexes what responses and watches reveal about each revision. The search uses the
// index to reject a write as soon as some response contradicts it.

// A witness is a response that the model may fail to give: an *Operation or a *batch.
type witness interface {
	counterexample(want string) *linear.Counterexample
}

// A sighting says that a revision put or deleted a key.
type sighting struct {
	by       witness
	key      string
	revision int64
	until    int64 // the key was still unchanged at this revision
	value    Value
	hasValue bool
	deleted  bool
}

// evidence indexes the responses of a report by what they say about each revision.
//
// The search must compare reads and streams with the model. The sightings only guide it: they
// exclude attempts that would fail later anyway.
type evidence struct {
	first       int64        // the revision at which the store begins
	beforeFirst *linear.Line // a response about the time before that, which the search cannot check

	revisions  []revisionEvidence // from the first: as many as the requests can create, and the next
	streams    []*stream          // in order of their first revision
	lastStream *stream            // the one that reaches the highest revision, or nil

	byKey   map[string][]*sighting // in order of revision
	byValue map[write]*sighting
	writers map[write]int // the number of steps that may have put a value
	size    int           // the number of requests, steps, returned keys and events
}

type revisionEvidence struct {
	answered    []*Operation // the operations that returned the revision
	placed      int          // how many of them are on the path of the search
	transaction *Operation   // one of them that says that it created the revision
	reads       []*Operation // the successful Ranges that read the revision
	sighting    *sighting    // the most informative one
}

// at returns the evidence about a revision. The store cannot reach one that is out of range, so
// those share the unused index 0. A response that returns one is never explained.
func (e *evidence) at(revision int64) *revisionEvidence {
	if revision < e.first || revision-e.first+1 >= int64(len(e.revisions)) {
		return &e.revisions[0]
	}
	return &e.revisions[revision-e.first+1]
}

// collectEvidence returns a counterexample if a watch contradicts itself.
func collectEvidence(r *Report, first int64) (*evidence, *linear.Counterexample) {
	e := &evidence{first: first, revisions: make([]revisionEvidence, len(r.Operations)+3),
		byKey: map[string][]*sighting{}, byValue: map[write]*sighting{}, writers: map[write]int{}}
	c := collector{e, map[keyRevision]*sighting{}}
	for _, w := range r.Watches {
		s, wrong := newStream(w)
		if wrong != nil {
			return nil, wrong
		}
		if s != nil {
			c.addStream(s)
		}
	}
	for _, o := range r.Operations {
		c.addOperation(o)
	}
	slices.SortStableFunc(e.streams, func(a, b *stream) int { return cmp.Compare(a.first, b.first) })
	for _, sightings := range e.byKey {
		slices.SortFunc(sightings, func(a, b *sighting) int { return cmp.Compare(a.revision, b.revision) })
	}
	return e, nil
}

// A collector merges the sightings of one write.
type collector struct {
	*evidence
	known map[keyRevision]*sighting
}

type keyRevision struct {
	key      string
	revision int64
}

func (c collector) addStream(s *stream) {
	c.streams = append(c.streams, s)
	if c.lastStream == nil || s.last > c.lastStream.last {
		c.lastStream = s
	}
	if max(s.first, 2) <= min(s.last, c.first) { // Revision 1 has no events.
		c.beforeFirst = &s.batches[0].line
	}
	for _, b := range s.batches {
		for _, event := range b.events {
			c.add(sighting{by: b, key: event.Key, revision: b.revision, until: b.revision, value: event.Value,
				hasValue: !event.Deleted, deleted: event.Deleted})
			if p := event.Previous; p != nil {
				c.add(sighting{by: b, key: p.Key, revision: p.ModRevision, until: b.revision - 1, value: p.Value,
					hasValue: true})
			}
		}
	}
}

func (c collector) addOperation(o *Operation) {
	steps := o.steps()
	c.size += 1 + len(steps) + len(o.Request.Conditions)
	for _, step := range steps {
		if step.Kind == Put {
			c.writers[write{step.Key, step.Value}]++
		}
	}
	if o.Response == nil || o.Response.Refusal != 0 || o.Request.Kind == Compact {
		return
	}
	revision := o.Response.Revision
	if o.hasRevision() {
		c.at(revision).answered = append(c.at(revision).answered, o)
	}
	read := revision // the request saw the state of this revision or, if its response does not say, a later one
	switch {
	case o.Request.Kind == Range:
		if o.Request.Revision > 0 {
			if read = o.Request.Revision; read < c.first {
				c.beforeFirst = &o.Line
			}
		}
		c.at(read).reads = append(c.at(read).reads, o)
	case o.writes():
		c.at(revision).transaction = o
		read--
	case !o.readOnly():
		read--
	}
	for i, result := range o.Response.Results[:min(len(steps), len(o.Response.Results))] {
		for _, kv := range result.KeyValues {
			c.add(sighting{by: o, key: kv.Key, revision: kv.ModRevision, until: read, value: kv.Value,
				hasValue: !steps[i].KeysOnly})
		}
	}
	for _, condition := range o.Request.Conditions {
		if !o.Response.Failed && condition.Version <= 0 && condition.ModRevision > 0 {
			c.add(sighting{by: o, key: condition.Key, revision: condition.ModRevision, until: read})
		}
	}
}

func (c collector) add(s sighting) {
	c.size++
	if s.revision == 0 { // The report omits it, so only the value is known.
		s.until = 0
	}
	merged := c.known[keyRevision{s.key, s.revision}]
	if merged == nil {
		merged = new(s)
		c.known[keyRevision{s.key, s.revision}] = merged
		c.byKey[s.key] = append(c.byKey[s.key], merged)
	}
	if s.until > merged.until {
		merged.until, merged.by = s.until, s.by
	}
	if best := c.at(s.revision).sighting; best == nil || s.hasValue && !best.hasValue {
		c.at(s.revision).sighting = new(s)
	}
	if w := (write{s.key, s.value}); s.hasValue && c.byValue[w] == nil {
		c.byValue[w] = new(s)
	}
}

// contradicts returns a response that rules out an event, or nil.
func (e *evidence) contradicts(event Event) witness {
	sightings := e.byKey[event.Key]
	earlier := sort.Search(len(sightings), func(i int) bool { return sightings[i].revision >= event.Revision })
	if earlier > 0 && sightings[earlier-1].until >= event.Revision {
		return sightings[earlier-1].by
	}
	w := write{event.Key, event.Value}
	if s := e.byValue[w]; s != nil && !event.Deleted && e.writers[w] == 1 && s.revision > e.first &&
		s.revision != event.Revision {
		return s.by
	}
	return nil
}
