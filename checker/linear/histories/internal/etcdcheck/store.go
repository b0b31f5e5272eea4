package etcdcheck

import (
	"hash/maphash"
	"maps"
	"math/bits"
	"slices"
	"sort"
)

// A store is the model of etcd: its keys, leases and revisions. It changes in place and logs how to
// undo each change, so that no step of a search costs time in proportion to the number of keys.
//
// Leases do not expire by themselves. Reports do not record their time to live, and etcd's tests
// choose two hours.
type store struct {
	revision  int64
	compacted int64 // the oldest revision that can be read, or -1 before the first compaction

	keys    []string // every key that exists at first or that a request may write, sorted
	entries []entry  // by index in keys
	live    counter  // of the entries that exist
	leases  map[int64]bool
	leased  map[int64]map[int]bool // by lease: the indices of its keys

	noVersions, noModRevisions, noCreations bool

	seen     map[write]*sighting // the values that some client saw
	contents fingerprint         // of entries and leases
	log      []change
	work     int // keys touched since the search last took note
}

// An entry is the state of a key. The zero entry is a key that does not exist.
type entry struct {
	value                       Value
	modRevision, version, lease int64
}

func (e entry) exists() bool { return e.version > 0 }

// A write is a key with a value.
type write struct {
	key   string
	value Value
}

// A change holds the previous state of a key or, if index is negative, of a lease.
type change struct {
	index   int
	entry   entry
	lease   int64
	granted bool
}

// A checkpoint is a state to which a store can return.
type checkpoint struct {
	revision, compacted int64
	changes             int
}

func newStore(r *Report, initial *initialState, seen map[write]*sighting) *store {
	written := map[string]bool{}
	for key := range initial.entries {
		written[key] = true
	}
	for _, o := range r.Operations {
		for _, step := range slices.Concat(o.Request.Then, o.Request.Else) {
			if step.Kind == Put {
				written[step.Key] = true
			}
		}
	}
	s := &store{revision: initial.revision, compacted: initial.compacted, keys: slices.Sorted(maps.Keys(written)),
		entries: make([]entry, len(written)), live: make(counter, len(written)+1), leases: map[int64]bool{},
		leased: map[int64]map[int]bool{}, noVersions: r.NoVersions, noModRevisions: r.NoModRevisions,
		noCreations: r.NoCreations, seen: seen}
	for key, e := range initial.entries {
		i, _ := s.find(key)
		s.setKey(i, *e)
	}
	for _, lease := range initial.leases {
		s.setLease(lease, true)
	}
	return s
}

// execute applies a request. It does not know old revisions, so the response to a Range has no
// result; the search compares that when the store is at the revision that the Range reads.
func (s *store) execute(r *Request) Response {
	switch r.Kind {
	case Txn:
		return s.transact(r)
	case Range:
		if r.Revision > s.revision {
			return Response{Refusal: FutureRevision}
		}
		if r.Revision > 0 && r.Revision < s.compacted {
			return Response{Refusal: Compacted}
		}
	case Compact:
		if r.Revision > s.revision {
			return Response{Refusal: FutureRevision}
		}
		if r.Revision <= s.compacted {
			return Response{Refusal: Compacted}
		}
		s.compacted = r.Revision
		return Response{}
	case Grant:
		s.changeLease(r.Lease, true)
	case Revoke: // As in etcd's own model, revoking an unknown lease succeeds.
		indices := slices.Sorted(maps.Keys(s.leased[r.Lease]))
		for _, i := range indices {
			s.changeKey(i, entry{})
		}
		if len(indices) > 0 {
			s.revision++
		}
		s.changeLease(r.Lease, false)
	}
	return Response{Revision: s.revision}
}

func (s *store) transact(r *Request) Response {
	steps, failed := r.Then, slices.ContainsFunc(r.Conditions, s.violates)
	if failed {
		steps = r.Else
	}
	s.work += len(r.Conditions) + len(steps)
	for _, step := range steps {
		if step.Lease != 0 && !s.leases[step.Lease] {
			return Response{Refusal: LeaseNotFound}
		}
	}
	results, next := make([]Result, len(steps)), s.revision+1
	for n, step := range steps {
		switch i, e := s.find(step.Key); {
		case step.Kind == Range:
			results[n] = s.read(step)
		case step.Kind == Put:
			s.changeKey(i, entry{step.Value, next, e.version + 1, step.Lease})
			s.revision = next
		case e.exists():
			s.changeKey(i, entry{})
			s.revision, results[n].Deleted = next, 1
		}
	}
	return Response{Failed: failed, Revision: s.revision, Results: results}
}

func (s *store) violates(c Condition) bool {
	_, e := s.find(c.Key)
	if c.Version > 0 {
		return e.version != c.Version
	}
	return e.modRevision != c.ModRevision
}

// find returns the index of the first key that is not less than the given one, and the latter's
// entry.
func (s *store) find(key string) (int, entry) {
	i, known := slices.BinarySearch(s.keys, key)
	if !known {
		return i, entry{}
	}
	return i, s.entries[i]
}

// read returns the result of a Range.
func (s *store) read(step Step) Result {
	from, to := sort.SearchStrings(s.keys, step.Key), len(s.keys)
	if step.End == "" {
		to = sort.SearchStrings(s.keys, step.Key+"\x00")
	} else if step.End != "\x00" {
		to = max(from, sort.SearchStrings(s.keys, step.End))
	}
	first := s.live.below(from)
	result := Result{Count: int64(s.live.below(to) - first)}
	returned := result.Count
	if step.Limit > 0 {
		returned = min(returned, step.Limit)
	}
	result.KeyValues = make([]KeyValue, returned)
	for n := range result.KeyValues {
		i := s.live.nth(first + n)
		if result.KeyValues[n] = s.keyValue(i, s.entries[i]); step.KeysOnly {
			result.KeyValues[n].Value = Value{}
		}
	}
	s.work += int(returned)
	return result
}

func (s *store) keyValue(i int, e entry) KeyValue {
	if s.noVersions {
		e.version = 0
	}
	if s.noModRevisions {
		e.modRevision = 0
	}
	return KeyValue{s.keys[i], e.value, e.modRevision, e.version}
}

// eventsSince returns the watch events of the one request that followed a checkpoint.
func (s *store) eventsSince(c checkpoint) []Event {
	var events []Event
	for _, old := range s.log[c.changes:] {
		if old.index < 0 {
			continue
		}
		e := s.entries[old.index] // etcd rejects a transaction that writes a key twice.
		event := Event{Key: s.keys[old.index], Revision: s.revision, Value: e.value, Deleted: !e.exists(),
			Created: !old.entry.exists() && !s.noCreations}
		if old.entry.exists() {
			event.Previous = new(s.keyValue(old.index, old.entry))
		}
		events = append(events, event)
	}
	return events
}

func (s *store) changeKey(i int, e entry) {
	s.log = append(s.log, change{index: i, entry: s.entries[i]})
	s.setKey(i, e)
}

func (s *store) changeLease(lease int64, granted bool) {
	if s.leases[lease] != granted {
		s.log = append(s.log, change{index: -1, lease: lease, granted: !granted})
		s.setLease(lease, granted)
	}
}

func (s *store) setKey(i int, e entry) {
	if old := s.entries[i]; old.exists() {
		s.live.add(i, -1)
		s.contents.remove(s.fingerprintOfKey(i))
		delete(s.leased[old.lease], i)
	}
	if s.entries[i] = e; e.exists() {
		s.live.add(i, 1)
		s.contents.add(s.fingerprintOfKey(i))
	}
	if e.lease != 0 {
		if s.leased[e.lease] == nil {
			s.leased[e.lease] = map[int]bool{}
		}
		s.leased[e.lease][i] = true
	}
	s.work++
}

func (s *store) setLease(lease int64, granted bool) {
	if s.leases[lease] = granted; granted {
		s.contents.add(fingerprintOf(lease))
	} else {
		s.contents.remove(fingerprintOf(lease))
	}
}

func (s *store) checkpoint() checkpoint { return checkpoint{s.revision, s.compacted, len(s.log)} }

func (s *store) restore(c checkpoint) {
	for _, old := range slices.Backward(s.log[c.changes:]) {
		if old.index < 0 {
			s.setLease(old.lease, old.granted)
		} else {
			s.setKey(old.index, old.entry)
		}
	}
	s.revision, s.compacted, s.log = c.revision, c.compacted, s.log[:c.changes]
}

// fingerprint identifies the state, except for values that no client saw.
func (s *store) fingerprint() fingerprint {
	f := s.contents
	f.add(fingerprintOf([2]int64{s.revision, s.compacted}))
	return f
}

func (s *store) fingerprintOfKey(i int) fingerprint {
	type keyed struct {
		index int
		entry
	}
	k := keyed{i, s.entries[i]}
	k.value = s.visible(s.keys[i], k.value)
	return fingerprintOf(k)
}

// visible maps all values of a key that no client saw to one. No response can tell them apart, so
// the search need not either.
func (s *store) visible(key string, v Value) Value {
	if s.seen[write{key, v}] != nil {
		return v
	}
	return Value{Text: "\xff"} // A report is UTF-8, so it cannot contain this.
}

// A fingerprint is a 128-bit hash of a multiset: the sum of the hashes of its members.
type fingerprint [2]uint64

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func fingerprintOf[T comparable](v T) fingerprint {
	return fingerprint{maphash.Comparable(seeds[0], v), maphash.Comparable(seeds[1], v)}
}

func (f *fingerprint) add(g fingerprint)    { f[0], f[1] = f[0]+g[0], f[1]+g[1] }
func (f *fingerprint) remove(g fingerprint) { f[0], f[1] = f[0]-g[0], f[1]-g[1] }

// A counter is a set of indices that counts and selects its members in logarithmic time (a Fenwick
// tree). A range therefore costs nothing for the keys that no longer exist.
type counter []int

func (c counter) add(index, delta int) {
	for i := index + 1; i < len(c); i += i & -i {
		c[i] += delta
	}
}

// below returns the number of members that are less than an index.
func (c counter) below(index int) (count int) {
	for i := index; i > 0; i -= i & -i {
		count += c[i]
	}
	return count
}

// nth returns the member that has n members below it.
func (c counter) nth(n int) (index int) {
	for step := 1 << bits.Len(uint(len(c))); step > 0; step >>= 1 {
		if i := index + step; i < len(c) && c[i] <= n {
			index, n = i, n-c[i]
		}
	}
	return index
}
