package histories

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"

	"multipaxos/checker/linear/word"
)

// A revisionChecker checks an etcd report against the order that its revisions claim. The order
// must respect real time, and replaying it must give every response: values, ModRevisions, counts
// of deleted keys, ranges, reads of old revisions and the outcomes of conditions.
//
// The replay is exact for a key unless a write without a response or a lease may have changed it.
// For such a key it reports only what no such change explains.
type revisionChecker struct {
	operations []*etcdOperation          // with a response and a revision, in order of revision
	versions   map[string][]version      // by key, in order of revision
	keys       []string                  // the sorted keys of versions
	uncertain  map[string]bool           // keys that may have changed unseen
	pending    map[string]map[string]int // by key and value: writes without a known revision
	prefilled  bool                      // keys may exist before the first write
	unordered  bool                      // some response has no revision
}

// A version is what a key holds from a revision on. Its value is nil after a deletion.
type version struct {
	revision int64
	value    string
}

// modRevision returns what etcd compares in a condition.
func (v version) modRevision() int64 {
	if v.value == word.Nil {
		return 0
	}
	return v.revision
}

func (v version) String() string {
	if v.value == word.Nil {
		return "absent"
	}
	return fmt.Sprintf("%s of revision %d", v.value, v.revision)
}

func newRevisionChecker(all []etcdOperation, prefilled bool) *revisionChecker {
	c := &revisionChecker{versions: map[string][]version{}, uncertain: map[string]bool{},
		pending: map[string]map[string]int{}, prefilled: prefilled}
	for i := range all {
		o := &all[i]
		if o.answered && o.revision() > 0 {
			c.operations = append(c.operations, o)
		}
		c.unordered = c.unordered || o.answered && o.revision() == 0 && len(o.requests()) > 0
		for j, request := range o.requests() {
			c.addWrite(o, request, o.result(j))
		}
	}
	slices.SortStableFunc(c.operations, func(a, b *etcdOperation) int { return cmp.Compare(a.revision(), b.revision()) })
	for _, versions := range c.versions {
		slices.SortStableFunc(versions, func(a, b version) int { return cmp.Compare(a.revision, b.revision) })
	}
	c.keys = slices.Sorted(maps.Keys(c.versions))
	return c
}

func (c *revisionChecker) addWrite(o *etcdOperation, request, result value) {
	key, writes := writtenKey(request)
	if !writes {
		return
	}
	key, written := rawKey(key), writtenValue(request)
	if c.pending[key] == nil {
		c.pending[key] = map[string]int{}
	}
	switch {
	case !o.answered || o.revision() <= 0 || written == word.Nil && result.kind == nothing:
		c.uncertain[key] = true
		c.pending[key][written]++
	case written != word.Nil || integer(result.path("Deleted")) > 0:
		c.versions[key] = append(c.versions[key], version{o.revision(), written})
	}
	if integer(request.path("Put", "LeaseID")) != 0 {
		c.uncertain[key] = true
		c.pending[key][word.Nil]++
	}
}

// decides reports whether the replay alone checks a key completely.
func (c *revisionChecker) decides(key string) bool {
	return !c.unordered && !c.prefilled && !c.uncertain[rawKey(key)]
}

// check returns a description of the first anomaly, or "".
func (c *revisionChecker) check() string {
	if anomaly := c.checkOrder(); anomaly != "" {
		return anomaly
	}
	for _, o := range c.operations {
		if anomaly := c.replay(o); anomaly != "" {
			return o.where() + ": " + anomaly
		}
	}
	return ""
}

// checkOrder checks that each write has a revision of its own, and that revisions respect real time.
func (c *revisionChecker) checkOrder() string {
	order := slices.Clone(c.operations)
	slices.SortStableFunc(order, func(a, b *etcdOperation) int {
		return cmp.Or(cmp.Compare(a.revision(), b.revision()), cmp.Compare(a.readRevision(), b.readRevision()),
			cmp.Compare(a.call, b.call))
	})
	var latest, writer *etcdOperation // of the earlier ones: the last to be called, and the last write
	for _, o := range order {
		if o.readRevision() < o.revision() {
			if writer != nil && writer.revision() == o.revision() {
				return fmt.Sprintf("%s: revision %d was also created by %s", o.where(), o.revision(), writer.where())
			}
			writer = o
		}
		if latest != nil && o.end < latest.call {
			return fmt.Sprintf("%s: revision %d follows revision %d of %s, which had already returned",
				latest.where(), latest.revision(), o.revision(), o.where())
		}
		if latest == nil || o.call > latest.call {
			latest = o
		}
	}
	return ""
}

// A snapshot is the state that a request sees: a revision, and the request's own earlier writes.
type snapshot struct {
	revision int64
	own      map[string]version
}

func (c *revisionChecker) lookup(s snapshot, key string) version {
	if v, ok := s.own[key]; ok {
		return v
	}
	versions := c.versions[key]
	if n := sort.Search(len(versions), func(i int) bool { return versions[i].revision > s.revision }); n > 0 {
		return versions[n-1]
	}
	return version{value: word.Nil}
}

// replay checks the responses of one operation.
func (c *revisionChecker) replay(o *etcdOperation) string {
	s := snapshot{revision: o.readRevision(), own: map[string]version{}}
	known := func(key string) bool { return !c.uncertain[key] && !c.prefilled }
	holds, certain := true, true
	for _, condition := range o.path("Input", "Txn", "Conditions").items {
		key := condition.path("Key").text
		holds = holds && c.lookup(s, key).modRevision() == integer(condition.path("ExpectedRevision"))
		certain = certain && known(key) && integer(condition.path("ExpectedVersion")) == 0
	}
	if certain && holds == o.failed {
		return fmt.Sprintf("the transaction took the wrong branch for the state of revision %d", s.revision)
	}
	for i, request := range o.requests() {
		result := o.result(i)
		key, writes := writtenKey(request)
		if !writes {
			if old := integer(request.path("Range", "Revision")); old != 0 {
				if old > s.revision {
					return fmt.Sprintf("revision %d was read before it existed", old)
				}
				s.revision = old
			}
			if anomaly := c.checkRange(s, request.path("Range"), result); anomaly != "" {
				return anomaly
			}
			continue
		}
		key = rawKey(key)
		current, written := c.lookup(s, key), writtenValue(request)
		if deleted := integer(result.path("Deleted")); written == word.Nil && result.kind != nothing && known(key) &&
			deleted != min(current.modRevision(), 1) {
			return fmt.Sprintf("%d keys were deleted, but %q is %v", deleted, key, current)
		}
		s.own[key] = version{o.revision(), written}
	}
	return ""
}

// checkRange checks the result of a read of one key or of a range.
func (c *revisionChecker) checkRange(s snapshot, request, result value) string {
	if result.kind == nothing {
		return ""
	}
	start, end, found := request.path("Start").text, request.path("End").text, result.path("KVs").items
	if end == "" {
		end = start + "\x00"
	}
	inRange := func(key string) bool { return key >= start && (key < end || end == "\x00") }
	returned, last := map[string]bool{}, ""
	for i, kv := range found {
		key := kv.path("Key").text
		got, want := version{integer(kv.path("ModRevision")), etcdValue(kv.path("Value"))}, c.lookup(s, key)
		if !inRange(key) || i > 0 && key <= last {
			return fmt.Sprintf("key %q is out of order or outside the requested range", key)
		}
		unseen := c.pending[key][got.value] > 0 || c.prefilled && want.revision == 0
		if got != want && (!unseen || got.revision <= want.revision || got.revision > s.revision) {
			return fmt.Sprintf("key %q at revision %d: got %v, want %v", key, s.revision, got, want)
		}
		returned[key], last = true, key
	}
	limit := integer(request.path("Limit"))
	limited, total, certain := limit > 0 && int64(len(found)) >= limit, int64(0), !c.prefilled
	from, _ := slices.BinarySearch(c.keys, start)
	for _, key := range c.keys[from:] {
		if !inRange(key) {
			break
		}
		want := c.lookup(s, key)
		if want.value == word.Nil {
			continue
		}
		total++
		if !returned[key] && c.pending[key][word.Nil] == 0 && (!limited || key < last) {
			return fmt.Sprintf("key %q at revision %d: got absent, want %v", key, s.revision, want)
		}
	}
	if !limited {
		total = int64(len(found))
	} else if limit < int64(len(found)) {
		return fmt.Sprintf("%d keys were returned despite a limit of %d", len(found), limit)
	}
	count, hasCount := result.get("Count")
	if hasCount && (!limited || certain && len(c.uncertain) == 0) && integer(count) != total {
		return fmt.Sprintf("count of keys in the range: got %v, want %d", count, total)
	}
	return ""
}

func (o *etcdOperation) where() string   { return fmt.Sprintf("%s:%d", o.from.file, o.line) }
func (o *etcdOperation) revision() int64 { return integer(o.path("Output", "Revision")) }

// readRevision returns the revision whose state the operation saw. A write creates the next one.
func (o *etcdOperation) readRevision() int64 {
	for i, request := range o.requests() {
		if request.path("Type").text == "put-operation" || integer(o.result(i).path("Deleted")) > 0 {
			return o.revision() - 1
		}
	}
	return o.revision()
}

// requests returns the operations of a transaction that were executed or, without a response, may
// have been. A range request counts as a transaction of one operation.
func (o *etcdOperation) requests() []value {
	input := o.path("Input")
	success, failure := input.path("Txn", "OperationsOnSuccess").items, input.path("Txn", "OperationsOnFailure").items
	switch {
	case input.path("Type").text == "range":
		return []value{input}
	case !o.answered:
		return slices.Concat(success, failure)
	case o.failed:
		return failure
	}
	return success
}

// result returns the result of the i-th of o.requests, or nil.
func (o *etcdOperation) result(i int) value {
	if results := o.path("Output", "Txn", "Results").items; i < len(results) {
		return results[i]
	}
	return o.path("Output", "Range")
}

// writtenValue returns the value of a put, or nil for a delete.
func writtenValue(request value) string {
	if request.path("Type").text == "put-operation" {
		return etcdValue(request.path("Put", "Value"))
	}
	return word.Nil
}

// rawKey returns the string that a key's word stands for. Ranges compare those.
func rawKey(key string) string {
	if raw, ok := word.Text(key); ok {
		return raw
	}
	return key
}
