package etcdcheck

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"

	"multipaxos/checker/linear"
)

// A report states only the values of the keys with which the store begins. The rest of the initial
// state is unknown: the store's revision, its last compaction, and the ModRevision, version and
// lease of each key. The responses usually determine all that matters. Where they do not, this file
// lists one value for each case that a request can tell apart. A report therefore passes only if
// one concrete state explains it, and is a violation only if the search has failed from every one.

// An initialState is a state from which a search begins.
type initialState struct {
	revision, compacted int64
	entries             map[string]*entry
	leases              []int64
	settled             bool // the other states at this revision cannot do better
}

// An unknown is a field of an initialState with the values to try, the likeliest first.
type unknown struct {
	field  *int64
	values []int64
}

const (
	maxFirstRevision = 1 << 62 // keeps revisions from overflowing
	maxVersions      = 1 << 10 // bounds the memory for the versions to try of one key
)

// searchWhole searches from each initial state. gaveUp reports whether the steps ran out.
func (r *Report) searchWhole(steps int) (result linear.SearchResult, gaveUp bool) {
	facts := collectFacts(r)
	var furthest failure
	attempts, unchecked := 0, ""
	for initial := range facts.initialStates() {
		e, wrong := collectEvidence(r, initial.revision)
		if wrong != nil {
			return linear.SearchResult{Verdict: linear.Violation, Counterexample: wrong}, false
		}
		if attempts++; attempts == 1 {
			steps += stepsPerItem * e.size
		} else if steps -= stepsPerAttempt * (e.size + len(initial.entries)); steps < 0 {
			return linear.SearchResult{Reason: cmp.Or(unchecked, fmt.Sprintf("the search gave up after %d of the "+
				"initial states that the report allows. More time may help (--timeout)", attempts-1))}, true
		}
		s := newSearch(r, e, initial, steps)
		switch s.run() {
		case linear.Unknown:
			return linear.SearchResult{Reason: cmp.Or(unchecked, fmt.Sprintf(
				"the search gave up: it got as far as revision %d, and %d writes have no response. "+
					"More time may help (--timeout)", e.first+int64(len(s.covering))-1, len(s.lost.writes)))}, true
		case linear.Linearizable:
			passed := linear.SearchResult{Verdict: linear.Linearizable,
				Order: drawing(s.path[:min(len(s.path), drawn)])}
			if slices.ContainsFunc(s.path, func(p placement) bool { return p.expiry }) {
				passed.Reason = "one order explains every response, if leases expired"
			}
			if e.beforeFirst == nil {
				return passed, false
			}
			what := fmt.Sprintf("%s describes the store before it reached revision %d, at which the report begins",
				where(*e.beforeFirst), e.first)
			if r.Partial {
				passed.Reason = cmp.Or(passed.Reason, "one order explains every response") + "; not checked: " + what
				return passed, false
			}
			initial.settled = true
			unchecked = "no violation was found, but " + what + "; pass --partial to ignore that"
		case linear.Violation:
			if attempts == 1 || s.failure.answered > furthest.answered {
				furthest = s.failure
			}
		}
		steps = s.steps
	}

	result = linear.SearchResult{Counterexample: furthest.counterexample, Order: drawing(furthest.path)}
	switch {
	case unchecked != "":
		result = linear.SearchResult{Reason: unchecked}
	case facts.truncated:
		result = linear.SearchResult{Reason: "the search gave up: a key has too many possible initial versions"}
	case facts.mayHaveUnlistedKeys():
		result.Reason = "the store was in use before the report began, and no order explains the " +
			"report if it was empty; pass --initial with its keys, or --initial '{}' if it had none"
	default:
		result.Verdict = linear.Violation
	}
	return result, false
}

func (f *facts) mayHaveUnlistedKeys() bool { return f.Initial == nil && f.lowest > 1 }

// facts holds what a report says about its initial state.
type facts struct {
	*Report
	lowest, highest int64 // the bounds of the store's first revision
	anchored        bool  // some response has a revision

	keys        map[string]*keyFacts // of the initial keys
	written     []int64              // the revisions that transactions say that they created, sorted
	compactions []int64              // for each refusal Compacted, the earliest compaction that explains it
	leases      []int64              // the leases that may predate the report
	revoked     []int64              // those of them that a request revokes
	truncated   bool                 // maxVersions has cut a list short
}

type keyFacts struct {
	seen                   []observation
	modRevisions, versions []int64 // what conditions compare them with
	puts                   []int64 // the revisions of the puts that returned one
	otherPuts              int64
	deleted                bool // some request deletes the key or gives it a lease
}

// An observation is a key as a response returned it, or as a true condition implies it. The key had
// that state at the revision at.
type observation struct {
	KeyValue
	at int64
}

func collectFacts(r *Report) *facts {
	f := &facts{Report: r, keys: map[string]*keyFacts{}}
	for key := range r.Initial {
		f.keys[key] = new(keyFacts)
	}
	for _, o := range r.Operations {
		f.addOperation(o)
	}
	for _, w := range r.Watches {
		for _, response := range w.Responses {
			for _, event := range response.Events {
				if event.Previous != nil {
					f.observe(*event.Previous, event.Revision-1)
				}
			}
		}
	}
	slices.Sort(f.written)
	f.compactions = distinct(f.compactions)
	f.findLeases()
	f.boundFirstRevision()
	return f
}

func (f *facts) observe(kv KeyValue, at int64) {
	if k := f.keys[kv.Key]; k != nil {
		k.seen = append(k.seen, observation{kv, at})
	}
}

func (f *facts) addOperation(o *Operation) {
	for _, c := range o.Request.Conditions {
		switch k := f.keys[c.Key]; {
		case k == nil:
		case c.Version > 0:
			k.versions = append(k.versions, c.Version)
		default:
			k.modRevisions = append(k.modRevisions, c.ModRevision)
			if r := o.Response; r != nil && r.Refusal == 0 && !r.Failed {
				f.observe(KeyValue{Key: c.Key, ModRevision: c.ModRevision}, maxFirstRevision)
			}
		}
	}
	for _, step := range o.steps() {
		k := f.keys[step.Key]
		if k == nil {
			continue
		}
		k.deleted = k.deleted || step.Kind == Delete || step.Lease != 0
		if step.Kind == Put && o.hasRevision() {
			k.puts = append(k.puts, o.Response.Revision)
		} else if step.Kind == Put {
			k.otherPuts++
		}
	}
	if o.Response == nil {
		return
	}
	if o.hasRevision() && o.writes() {
		f.written = append(f.written, o.Response.Revision)
	}
	if o.Response.Refusal == Compacted {
		needed := o.Request.Revision
		if o.Request.Kind == Range {
			needed++
		}
		f.compactions = append(f.compactions, needed)
	}
	at := int64(maxFirstRevision) // The latest state is no older than the first.
	if o.Request.Revision > 0 {
		at = o.Request.Revision
	}
	for _, result := range o.Response.Results {
		for _, kv := range result.KeyValues {
			f.observe(kv, at)
		}
	}
}

// findLeases lists the leases that a request names before any grant of them has returned.
func (f *facts) findLeases() {
	granted, early := map[int64]int64{}, map[int64]bool{}
	for _, o := range f.Operations { // in order of invocation
		use := func(lease int64) bool {
			returned, ok := granted[lease]
			if lease == 0 || ok && returned < o.recorded.Call {
				return false
			}
			early[lease] = true
			return true
		}
		switch lease := o.Request.Lease; o.Request.Kind {
		case Grant:
			if returned, ok := granted[lease]; !ok || o.recorded.Return < returned {
				granted[lease] = o.recorded.Return
			}
		case Revoke:
			if use(lease) {
				f.revoked = append(f.revoked, lease)
			}
		}
		for _, step := range o.steps() {
			use(step.Lease)
		}
	}
	f.leases = slices.Sorted(maps.Keys(early))
	f.revoked = distinct(f.revoked)
}

// boundFirstRevision finds the earliest revision that a request saw. The store began there, or as
// many revisions before as other requests may have created without saying so.
func (f *facts) boundFirstRevision() {
	var earliest *Operation
	for _, o := range f.Operations {
		if !o.hasRevision() {
			continue
		}
		saw := o.Response.Revision
		if o.writes() {
			saw--
		}
		if earliest == nil || saw < f.highest {
			earliest, f.highest = o, saw
		}
	}
	if f.anchored = earliest != nil; !f.anchored {
		// No request can tell apart the revisions after the last one that the report names.
		f.lowest, f.highest = 1, min(f.lastNamedRevision(), maxFirstRevision)+1
		return
	}
	f.highest = min(max(f.highest, 1), maxFirstRevision)
	f.lowest = f.highest
	for _, o := range f.Operations {
		mayWrite := o.Request.Kind == Revoke || slices.ContainsFunc(o.steps(), Step.writes)
		saysWhether := o.hasRevision() && o.Request.Kind == Txn && (o.writes() || o.readOnly())
		if mayWrite && !saysWhether && o.recorded.Call < earliest.recorded.Return {
			f.lowest = max(f.lowest-1, 1)
		}
	}
}

func (r *Report) lastNamedRevision() (last int64) {
	for _, o := range r.Operations {
		last = max(last, o.Request.Revision)
		for _, c := range o.Request.Conditions {
			last = max(last, c.ModRevision)
		}
		if o.Response != nil {
			for _, result := range o.Response.Results {
				for _, kv := range result.KeyValues {
					last = max(last, kv.ModRevision)
				}
			}
		}
	}
	for _, w := range r.Watches {
		for _, response := range w.Responses {
			last = max(last, response.Progress)
			for _, event := range response.Events {
				last = max(last, event.Revision)
			}
		}
	}
	return last
}

// initialStates iterates over the states to try. Each is valid only until the next.
func (f *facts) initialStates() iter.Seq[*initialState] {
	return func(yield func(*initialState) bool) {
		for n := range f.highest - f.lowest + 1 {
			state := &initialState{revision: f.highest - n, compacted: -1, entries: map[string]*entry{}}
			if !f.anchored {
				state.revision = f.lowest + n
			}
			unknowns := f.unknowns(state)
			for chosen, more := make([]int, len(unknowns)), true; more && !state.settled; {
				for i, u := range unknowns {
					*u.field = u.values[chosen[i]]
				}
				if !yield(state) {
					return
				}
				more = false
				for i := 0; i < len(chosen) && !more; i++ { // Count, as an odometer does.
					chosen[i] = (chosen[i] + 1) % len(unknowns[i].values)
					more = chosen[i] > 0
				}
			}
		}
	}
}

// unknowns adds the keys and leases to a state that has only its revision, and returns what is
// left.
func (f *facts) unknowns(state *initialState) []unknown {
	isNew := state.revision == 1 && f.Initial == nil
	if !isNew || f.Partial {
		state.leases = f.leases // A lease that exists prevents no response.
	}
	if isNew {
		return nil
	}
	later := sort.Search(len(f.compactions), func(i int) bool { return f.compactions[i] > state.revision })
	all := []unknown{{&state.compacted, append([]int64{-1}, f.compactions[:later]...)}}
	leases := append([]int64{0}, f.revoked...)
	for _, key := range slices.Sorted(maps.Keys(f.keys)) {
		e, k := &entry{value: f.Initial[key]}, f.keys[key]
		state.entries[key] = e
		all = append(all, unknown{&e.modRevision, k.initialModRevisions(state.revision)},
			unknown{&e.version, f.initialVersions(k, state.revision)}, unknown{&e.lease, leases})
	}
	return all
}

// initialModRevisions returns the one that a response shows. Failing that only conditions depend on
// it, so it returns those that they name, and one other.
func (k *keyFacts) initialModRevisions(first int64) []int64 {
	for _, o := range k.seen {
		if o.at >= first && o.ModRevision >= 1 && o.ModRevision <= first {
			return []int64{o.ModRevision}
		}
	}
	return slices.DeleteFunc(withOneOther(k.modRevisions), func(r int64) bool { return r > first })
}

// initialVersions counts back from the earliest version that a response shows. If there is none, or
// the key may have been deleted before it, it also counts back from those that conditions name.
func (f *facts) initialVersions(k *keyFacts, first int64) (versions []int64) {
	var earliest *observation
	for i, o := range k.seen {
		if o.at >= first && o.Version > 0 && (earliest == nil || o.ModRevision < earliest.ModRevision) {
			earliest = &k.seen[i]
		}
	}
	// countBack appends the versions from which at most the given number of puts lead to version.
	countBack := func(to []int64, version, puts int64) []int64 {
		for n := int64(0); n <= puts && n < version; n++ {
			if len(to) >= maxVersions {
				f.truncated = true
				break
			}
			to = append(to, version-n)
		}
		return to
	}
	allPuts := int64(len(k.puts)) + k.otherPuts
	switch {
	case earliest == nil:
	case f.NoModRevisions: // Any of them may be the earliest.
		for _, o := range k.seen {
			versions = distinct(countBack(versions, o.Version, allPuts))
		}
	case earliest.ModRevision <= first:
		return []int64{earliest.Version}
	default:
		version := earliest.Version
		for _, revision := range k.puts {
			if revision <= earliest.ModRevision {
				version--
			}
		}
		written := sort.Search(len(f.written), func(i int) bool { return f.written[i] > earliest.ModRevision })
		versions = countBack(nil, version, min(k.otherPuts, earliest.ModRevision-first-int64(written)))
	}
	if len(versions) > 0 && !k.deleted && len(f.revoked) == 0 {
		return versions
	}
	var named []int64
	for _, version := range distinct(k.versions) {
		named = countBack(named, version, allPuts)
	}
	if len(versions) > 0 && len(named) == 0 {
		return versions // If the key was deleted, these are as good as any.
	}
	return append(versions, withOneOther(named)...)
}

// withOneOther returns the least positive number that is not in a list, and then those that are.
func withOneOther(list []int64) []int64 {
	list = slices.DeleteFunc(distinct(list), func(n int64) bool { return n < 1 })
	other := int64(1)
	for _, n := range list {
		if n == other {
			other++
		}
	}
	return append([]int64{other}, list...)
}

func distinct(list []int64) []int64 { return slices.Compact(slices.Sorted(slices.Values(list))) }
