package histories

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"multipaxos/checker/linear"
)

// This file has the JSON form of etcd's reports, and an oracle for them that shares no code with
// the checker. It keeps a copy of every revision, and tries every order of the requests.

type etcdCall struct {
	ClientID     int `json:"ClientId"`
	Call, Return int
	Input        etcdInput
	Output       etcdOutput

	NoRevision, NoResults bool `json:"-"` // The report omits that field of Output.
}

func (c *etcdCall) MarshalJSON() ([]byte, error) {
	type plain etcdCall
	if !c.NoRevision && !c.NoResults {
		return json.Marshal((*plain)(c))
	}
	type output struct {
		etcdOutput
		Revision any `json:",omitempty"`
		Txn      any
	}
	out := output{c.Output, c.Output.Revision, c.Output.Txn}
	if c.NoRevision {
		out.Revision = nil
	}
	if c.NoResults && c.Output.Txn != nil {
		out.Txn = map[string]bool{"Failure": c.Output.Txn.Failure}
	}
	return json.Marshal(struct {
		*plain
		Output output
	}{(*plain)(c), out})
}

// agrees compares the response with another, except for what the report omits. The result of a read
// of a revision before the first is not known.
func (c *etcdCall) agrees(out etcdOutput, first int) bool {
	if c.NoRevision {
		out.Revision = c.Output.Revision
	}
	if c.NoResults && out.Txn != nil && c.Output.Txn != nil {
		out.Txn.Results = c.Output.Txn.Results
	}
	if out.Range != nil && c.readsBefore(first) {
		out.Range = c.Output.Range
	}
	return reflect.DeepEqual(out, c.Output)
}

func (c *etcdCall) readsBefore(revision int) bool {
	return c.Output.Range != nil && c.Input.Range.Revision > 0 && c.Input.Range.Revision < revision
}

type etcdInput struct {
	Type                    string
	Range                   *etcdRange
	Txn                     *etcdTxn
	LeaseGrant, LeaseRevoke *struct{ LeaseID int }
	Compact                 *struct{ Revision int }
}

type etcdRange struct {
	Start, End string
	Limit      int
	KeysOnly   bool
	Revision   int `json:",omitempty"`
}

type etcdTxn struct {
	Conditions                               []etcdCondition
	OperationsOnSuccess, OperationsOnFailure []etcdStep
}

type etcdCondition struct {
	Key                               string
	ExpectedRevision, ExpectedVersion int
}

type etcdStep struct {
	Type   string
	Range  etcdRange
	Put    etcdPut
	Delete struct{ Key string }
}

type etcdText struct{ Value string }

type etcdPut struct {
	Key     string
	Value   etcdText
	LeaseID int
}

type etcdOutput struct {
	Range                            *etcdFound
	Txn                              *etcdResults
	LeaseGrant, LeaseRevoke, Compact *struct{}
	Revision                         int
	ClientError, Error               string
}

type etcdResults struct {
	Failure bool
	Results []etcdResult
}

type etcdResult struct {
	etcdFound
	Deleted int
}

type etcdFound struct {
	KVs   []etcdKV
	Count int
}

type etcdKV struct {
	Key string
	etcdVersion
}

type etcdVersion struct {
	Value                etcdText
	ModRevision, Version int
}

type etcdWatch struct {
	Request struct {
		Key        string
		Revision   int
		WithPrefix bool
	}
	Responses []etcdWatchResponse
}

type etcdWatchResponse struct {
	Events           []etcdEvent
	IsProgressNotify bool `json:",omitempty"`
	Revision         int  `json:",omitempty"`
}

type etcdEvent struct {
	Type, Key string
	Value     etcdText
	Revision  int
	IsCreate  bool
	PrevValue *etcdVersion
}

// An etcdState is never modified.
type etcdState struct {
	revisions []map[string]etcdVersion // revision r is at index r-1
	first     int                      // the revision at which the report begins; earlier ones are unknown
	events    []etcdEvent
	compacted int
	leases    map[int]bool
	leaseOf   map[string]int
}

var emptyEtcd = usedEtcd(1, nil)

// usedEtcd returns a store that has the given keys at a revision.
func usedEtcd(revision int, kvs map[string]etcdVersion) etcdState {
	s := etcdState{revisions: make([]map[string]etcdVersion, revision), first: revision, compacted: -1,
		leases: map[int]bool{}, leaseOf: map[string]int{}}
	s.revisions[revision-1] = map[string]etcdVersion{}
	maps.Copy(s.latest(), kvs)
	return s
}

func (s etcdState) latest() map[string]etcdVersion { return s.revisions[len(s.revisions)-1] }

func readEtcdRange(kvs map[string]etcdVersion, r etcdRange) (found etcdFound) {
	for _, key := range slices.Sorted(maps.Keys(kvs)) {
		inRange := key >= r.Start && (key < r.End || r.End == "\x00")
		if r.End == "" && key != r.Start || r.End != "" && !inRange {
			continue
		}
		if found.Count++; r.Limit == 0 || found.Count <= r.Limit {
			kv := etcdKV{key, kvs[key]}
			if r.KeysOnly {
				kv.Value.Value = ""
			}
			found.KVs = append(found.KVs, kv)
		}
	}
	return found
}

func (s etcdState) apply(in etcdInput) (etcdState, etcdOutput) {
	const compacted = "mvcc: required revision has been compacted"
	const future = "mvcc: required revision is a future revision"
	now, kvs, next := len(s.revisions), maps.Clone(s.latest()), s
	next.leases, next.leaseOf, next.events = maps.Clone(s.leases), maps.Clone(s.leaseOf), slices.Clone(s.events)
	change := func(kind string, put etcdPut) {
		e := etcdEvent{Type: kind, Key: put.Key, Value: put.Value, Revision: now + 1}
		old, existed := kvs[put.Key]
		if e.IsCreate = !existed; existed {
			e.PrevValue = &old
		}
		next.events, next.leaseOf[put.Key] = append(next.events, e), put.LeaseID
		if kvs[put.Key] = (etcdVersion{put.Value, now + 1, old.Version + 1}); kind == "delete-operation" {
			delete(kvs, put.Key)
		}
	}
	var out etcdOutput
	switch in.Type {
	case "range":
		if at := in.Range.Revision; at > now {
			return s, etcdOutput{ClientError: future}
		} else if at != 0 && at < s.compacted {
			return s, etcdOutput{ClientError: compacted}
		} else if at != 0 {
			kvs = s.revisions[at-1]
		}
		out.Range = new(readEtcdRange(kvs, *in.Range))
	case "compact":
		if next.compacted = in.Compact.Revision; next.compacted > now {
			return s, etcdOutput{ClientError: future}
		} else if next.compacted <= s.compacted {
			return s, etcdOutput{ClientError: compacted}
		}
		return next, etcdOutput{Compact: &struct{}{}, Revision: -1}
	case "leaseGrant":
		next.leases[in.LeaseGrant.LeaseID], out.LeaseGrant = true, &struct{}{}
	case "leaseRevoke":
		next.leases[in.LeaseRevoke.LeaseID], out.LeaseRevoke = false, &struct{}{}
		for _, key := range slices.Sorted(maps.Keys(kvs)) {
			if s.leaseOf[key] == in.LeaseRevoke.LeaseID {
				change("delete-operation", etcdPut{Key: key})
			}
		}
	case "txn":
		branch := in.Txn.OperationsOnSuccess
		out.Txn = &etcdResults{Results: []etcdResult{}}
		for _, c := range in.Txn.Conditions {
			if v := kvs[c.Key]; c.ExpectedVersion > 0 && v.Version != c.ExpectedVersion ||
				c.ExpectedVersion == 0 && v.ModRevision != c.ExpectedRevision {
				out.Txn.Failure, branch = true, in.Txn.OperationsOnFailure
			}
		}
		for _, step := range branch {
			var result etcdResult
			switch _, exists := kvs[step.Delete.Key]; {
			case step.Type == "range-operation":
				result.etcdFound = readEtcdRange(kvs, step.Range)
			case step.Put.LeaseID != 0 && !s.leases[step.Put.LeaseID]:
				return s, etcdOutput{Error: "etcdserver: requested lease not found"}
			case step.Type == "put-operation":
				change(step.Type, step.Put)
			case exists:
				change(step.Type, etcdPut{Key: step.Delete.Key})
				result.Deleted = 1
			}
			out.Txn.Results = append(out.Txn.Results, result)
		}
	}
	if len(next.events) > len(s.events) {
		next.revisions = append(slices.Clone(s.revisions), kvs)
	}
	out.Revision = len(next.revisions)
	return next, out
}

// eventsOf returns the events that a watch asks for, up to a revision.
func (s etcdState) eventsOf(w *etcdWatch, last int) (events []etcdEvent) {
	for _, e := range s.events {
		if e.Revision >= w.Request.Revision && e.Revision <= last &&
			(e.Key == w.Request.Key || w.Request.WithPrefix && strings.HasPrefix(e.Key, w.Request.Key)) {
			events = append(events, e)
		}
	}
	return events
}

// explainsWatch checks that, after each response, a watch has exactly the events up to its
// revision.
func (s etcdState) explainsWatch(w *etcdWatch) bool {
	same := func(got, want etcdEvent) bool {
		if got.PrevValue == nil { // etcd may omit it.
			want.PrevValue = nil
		}
		return reflect.DeepEqual(got, want)
	}
	var got []etcdEvent
	last := 0
	for _, r := range w.Responses {
		revision := r.Revision
		for _, e := range r.Events {
			if e.Revision < max(revision, last+1, w.Request.Revision, 2) {
				return false
			}
			if revision = e.Revision; revision > s.first {
				got = append(got, e)
			}
		}
		if revision < max(last, 1) || revision > len(s.revisions) ||
			!slices.EqualFunc(got, s.eventsOf(w, revision), same) {
			return false
		}
		last = revision
	}
	return true
}

func (s etcdState) explains(calls []*etcdCall, w *etcdWatch) bool {
	answered := func(c *etcdCall) bool { return c.Output.Error == "" }
	if !slices.ContainsFunc(calls, answered) && s.explainsWatch(w) {
		return true
	}
	for i, c := range calls {
		if slices.ContainsFunc(calls, func(other *etcdCall) bool { return answered(other) && other.Return < c.Call }) {
			continue
		}
		if next, out := s.apply(c.Input); (!answered(c) || c.agrees(out, s.first)) &&
			next.explains(slices.Delete(slices.Clone(calls), i, i+1), w) {
			return true
		}
	}
	return false
}

// etcdVerdict tries every small initial state with the given key, or with none if that is empty.
// There is no verdict if only those explain the report whose past it describes.
func etcdVerdict(key, value string, calls []*etcdCall, w *etcdWatch) linear.Verdict {
	// These bounds only save time: a state beyond them fails, or no request can tell it from one
	// within.
	last, compactions, leases, watched := 14, false, []int{0}, 0
	for _, c := range calls {
		if c.Output.Revision > 0 && !c.NoRevision {
			last = min(last, c.Output.Revision)
		}
		compactions = compactions || strings.Contains(c.Output.ClientError, "compacted")
		granted := func(g *etcdCall) bool { return g.Output.LeaseGrant != nil && g.Return < c.Call }
		if c.Input.LeaseRevoke != nil && !slices.ContainsFunc(calls, granted) {
			leases = []int{0, 1}
		}
	}
	for _, r := range w.Responses {
		watched = max(watched, r.Revision)
		for _, e := range r.Events {
			watched = max(watched, e.Revision)
		}
	}
	verdict := linear.Violation
	for first := 1; first <= last; first++ {
		states := []etcdState{usedEtcd(first, nil)}
		if key != "" {
			states = nil
			for n := range first * 4 {
				for _, lease := range leases {
					s := usedEtcd(first, map[string]etcdVersion{key: {etcdText{value}, 1 + n/4, 1 + n%4}})
					s.leaseOf[key] = lease
					states = append(states, s)
				}
			}
		}
		used := key != "" || first > 1
		explains := func(s etcdState) bool {
			s.leases = map[int]bool{1: used}
			for ; s.compacted <= first; s.compacted++ {
				if s.explains(calls, w) {
					return true
				} else if !used || !compactions {
					break
				}
			}
			return false
		}
		if !slices.ContainsFunc(states, explains) {
			continue
		}
		if max(w.Request.Revision, 2) > min(first, watched) &&
			!slices.ContainsFunc(calls, func(c *etcdCall) bool { return c.readsBefore(first) }) {
			return linear.Linearizable
		}
		verdict = linear.Unknown
	}
	return verdict
}
