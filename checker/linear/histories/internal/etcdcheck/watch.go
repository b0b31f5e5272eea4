package etcdcheck

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"multipaxos/checker/linear"
)

// A Watch is a subscription to changes, with the responses that it received.
//
// It must receive exactly the events of its keys, from its first revision to the last one that it
// heard of, in order, and all events of a revision in one response.
type Watch struct {
	Client    uint64
	Key       string
	Prefix    bool  // Prefix selects all keys that begin with Key.
	Revision  int64 // Revision is the first to report. 0 means whichever came next.
	Responses []WatchResponse
}

// A WatchResponse has events, or says that all events up to a revision have been sent.
type WatchResponse struct {
	Line     linear.Line
	Events   []Event
	Progress int64 // Progress is that revision, or 0.
}

// An Event is a change of one key.
type Event struct {
	Key              string
	Value            Value
	Revision         int64
	Deleted, Created bool
	Previous         *KeyValue // Previous is optional: etcd omits it after a compaction.
}

// matches compares an event that a client received with the model's.
func (e Event) matches(want Event) bool {
	if e.Previous != nil && (want.Previous == nil || *e.Previous != *want.Previous) {
		return false
	}
	e.Previous, want.Previous = nil, nil
	return e == want
}

func (w *Watch) covers(key string) bool {
	return key == w.Key || w.Prefix && strings.HasPrefix(key, w.Key)
}

// A batch is what a watch says about one revision: its events, or that it has passed.
type batch struct {
	watch    *Watch
	line     linear.Line
	revision int64
	events   []Event
}

// A stream is a watch's account of the revisions from first to last. A revision in that range that
// has no batch has changed none of the watch's keys.
type stream struct {
	first   int64    // Watch.Revision; if that is 0, the first response fixes it
	last    int64    // the revision of the last batch
	batches []*batch // in order of revision; never empty
}

// firstEventRevision is the lowest revision of an event: a new store is already at revision 1.
const firstEventRevision = 2

// newStream splits the responses of a watch by revision. It returns nil if there are none. If they
// are out of order, no store can have sent them, and it returns the first such response.
func newStream(w *Watch) (*stream, *linear.Counterexample) {
	s := &stream{first: w.Revision}
	for _, r := range w.Responses {
		for _, events := range splitByRevision(r.Events) {
			if wrong := s.addEvents(&batch{w, r.Line, events[0].Revision, events}); wrong != nil {
				return nil, wrong
			}
		}
		if r.Progress != 0 {
			if wrong := s.addProgress(&batch{w, r.Line, r.Progress, nil}); wrong != nil {
				return nil, wrong
			}
		}
	}
	if len(s.batches) == 0 {
		return nil, nil
	}
	return s, nil
}

// splitByRevision splits events wherever the revision changes.
func splitByRevision(events []Event) (groups [][]Event) {
	start := 0
	for end := 1; end <= len(events); end++ {
		if end == len(events) || events[end].Revision != events[start].Revision {
			groups = append(groups, events[start:end])
			start = end
		}
	}
	return groups
}

// addEvents adds the events of one revision, which must be new to the watch.
func (s *stream) addEvents(b *batch) *linear.Counterexample {
	if lowest := max(s.last+1, s.first, firstEventRevision); b.revision < lowest {
		return b.counterexample(fmt.Sprintf("events of revision %d or later", lowest))
	}
	if s.first == 0 {
		s.first = b.revision
	}
	s.last = b.revision
	s.batches = append(s.batches, b)
	return nil
}

// addProgress adds a notice of progress, which may repeat the last revision.
func (s *stream) addProgress(b *batch) *linear.Counterexample {
	if b.revision < s.last {
		return b.counterexample(fmt.Sprintf("progress to revision %d or later", s.last))
	}
	if s.first == 0 {
		s.first = b.revision + 1 // The watch may have begun after the events of that revision.
	}
	s.last = b.revision
	s.batches = append(s.batches, b)
	return nil
}

// check compares the stream with the events of a revision between first and last. If they differ,
// it returns the batch at or after that revision, and the events that the watch should have
// received.
func (s *stream) check(revision int64, events []Event) (wrong *batch, want []Event) {
	b := s.batches[sort.Search(len(s.batches), func(i int) bool { return s.batches[i].revision >= revision })]
	var got []Event
	if b.revision == revision {
		got = b.events
	}
	for _, e := range events {
		if b.watch.covers(e.Key) {
			want = append(want, e)
		}
	}
	if slices.EqualFunc(got, want, Event.matches) {
		return nil, nil
	}
	return b, want
}
