package histories

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// An etcdCall is a request and its response, as an etcd report has them.
type etcdCall struct {
	ClientID     int `json:"ClientId"`
	Call, Return int
	Input        etcdInput
	Output       etcdOutput
}

type etcdInput struct {
	Type  string
	Range *etcdRange `json:",omitempty"`
	Txn   *etcdTxn   `json:",omitempty"`
}

type etcdRange struct {
	Start, End string
	Limit      int
}

type etcdTxn struct {
	Conditions                               []etcdCondition
	OperationsOnSuccess, OperationsOnFailure []etcdRequest
}

type etcdCondition struct {
	Key              string
	ExpectedRevision int
}

type etcdRequest struct {
	Type        string
	Range       etcdRange
	Put, Delete etcdKV
}

type etcdKV struct {
	Key         string
	Value       struct{ Value string }
	ModRevision int
}

type etcdOutput struct {
	Range *etcdResponse `json:",omitempty"`
	Txn   struct {
		Failure bool
		Results []etcdResponse
	}
	Revision int
	Error    string
}

type etcdResponse struct {
	KVs            []etcdKV
	Count, Deleted int
}

// An etcdState is the reference semantics of etcd.
type etcdState struct {
	revision int
	kvs      map[string]etcdKV
}

func (s etcdState) read(r etcdRange) (response etcdResponse) {
	for _, key := range slices.Sorted(maps.Keys(s.kvs)) {
		if key == r.Start || key > r.Start && key < r.End {
			if response.Count++; r.Limit == 0 || response.Count <= r.Limit {
				response.KVs = append(response.KVs, s.kvs[key])
			}
		}
	}
	return response
}

func (s etcdState) apply(in etcdInput) (etcdState, etcdOutput) {
	var out etcdOutput
	next := etcdState{s.revision, maps.Clone(s.kvs)}
	if in.Range != nil {
		return s, etcdOutput{Range: new(s.read(*in.Range)), Revision: s.revision}
	}
	branch := in.Txn.OperationsOnSuccess
	for _, c := range in.Txn.Conditions {
		if s.kvs[c.Key].ModRevision != c.ExpectedRevision {
			out.Txn.Failure, branch = true, in.Txn.OperationsOnFailure
		}
	}
	for _, r := range branch {
		var response etcdResponse
		if _, exists := next.kvs[r.Delete.Key]; exists {
			delete(next.kvs, r.Delete.Key)
			next.revision, response.Deleted = s.revision+1, 1
		} else if r.Put.Key != "" {
			next.revision = s.revision + 1
			next.kvs[r.Put.Key] = etcdKV{r.Put.Key, r.Put.Value, next.revision}
		} else if r.Range.Start != "" {
			response = next.read(r.Range)
		}
		out.Txn.Results = append(out.Txn.Results, response)
	}
	out.Revision = next.revision
	return next, out
}

func randomEtcdInput(random *rand.Rand, s etcdState, serial int) etcdInput {
	key := keys[random.IntN(2)]
	get := etcdRequest{Type: "range-operation", Range: etcdRange{Start: keys[random.IntN(2)]}}
	write := etcdRequest{Type: "put-operation", Put: etcdKV{Key: key}}
	if write.Put.Value.Value = strconv.Itoa(serial); random.IntN(3) == 0 {
		write = etcdRequest{Type: "delete-operation", Delete: etcdKV{Key: key}}
	}
	txn := &etcdTxn{OperationsOnSuccess: []etcdRequest{write}}
	switch random.IntN(6) {
	case 0:
		return etcdInput{Type: "range", Range: &get.Range}
	case 1:
		return etcdInput{Type: "range", Range: &etcdRange{"a", "z", random.IntN(2)}}
	case 2:
		txn.OperationsOnSuccess = [][]etcdRequest{{get, write}, {write, get}}[random.IntN(2)]
	case 3:
		txn.Conditions = []etcdCondition{{key, s.kvs[key].ModRevision * random.IntN(2)}}
		txn.OperationsOnFailure = []etcdRequest{get}[:random.IntN(2)]
	}
	return etcdInput{Type: "txn", Txn: txn}
}

// generateEtcd runs three clients against an etcd that sometimes acts on a past state, with or
// without rewinding its revision.
func generateEtcd(random *rand.Rand, lossy bool) (calls []*etcdCall) {
	states, open := []etcdState{{1, map[string]etcdKV{}}}, make([]*etcdCall, 3)
	busy := func(c *etcdCall) bool { return c != nil }
	for now, left := 1, 3+random.IntN(5); left > 0 || slices.ContainsFunc(open, busy); now++ {
		i, s := random.IntN(len(open)), states[len(states)-1]
		switch c := open[i]; {
		case c == nil && left > 0:
			left--
			open[i] = &etcdCall{ClientID: i, Call: now, Input: randomEtcdInput(random, s, now)}
			calls = append(calls, open[i])
		case c == nil:
		case c.Output.Revision == 0:
			if past := states[random.IntN(len(states))]; random.IntN(4) == 0 {
				s = etcdState{[]int{s.revision, past.revision}[random.IntN(2)], past.kvs}
			}
			s, c.Output = s.apply(c.Input)
			states = append(states, s)
		default:
			if c.Return, open[i] = now, nil; lossy && random.IntN(4) == 0 {
				c.Output = etcdOutput{Error: "timeout"}
			}
		}
	}
	return calls
}

func etcdLinearizable(s etcdState, calls []*etcdCall) bool {
	answered := func(c *etcdCall) bool { return c.Output.Error == "" }
	for i, c := range calls {
		if slices.ContainsFunc(calls, func(other *etcdCall) bool { return answered(other) && other.Return < c.Call }) {
			continue
		}
		if next, out := s.apply(c.Input); (!answered(c) || reflect.DeepEqual(out, c.Output)) &&
			etcdLinearizable(next, slices.Delete(slices.Clone(calls), i, i+1)) {
			return true
		}
	}
	return !slices.ContainsFunc(calls, answered)
}

// TestGeneratedEtcdAgainstBruteForce compares verdicts on etcd reports with an exhaustive search.
// They must be equal if every request has a response. Otherwise the checker does not count the
// revisions that lost writes consume, so only its violations must be confirmed.
func TestGeneratedEtcdAgainstBruteForce(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 4))
	verdicts := map[linear.Verdict]int{}
	for i := range *generated {
		lossy := i%2 == 0
		calls := generateEtcd(random, lossy)
		var text []byte
		for _, c := range calls {
			line, err := json.Marshal(c)
			require.NoError(t, err)
			text = append(append(text, line...), '\n')
		}
		want := linear.Violation
		if etcdLinearizable(etcdState{1, map[string]etcdKV{}}, calls) {
			want = linear.Linearizable
		}
		file, err := Parse("f", text, Options{})
		if err != nil {
			require.ErrorContains(t, err, "the report has no request", "%s", text)
			continue
		}
		report, err := file.Judge(linear.Options{})
		require.NoError(t, err)
		got := report.Verdict
		if !lossy || got == linear.Violation {
			require.Equal(t, want, got, "report %d of -seed %d: %v\n%s", i, *seed, report, text)
		}
		verdicts[got]++
	}
	require.Greater(t, min(verdicts[linear.Linearizable], verdicts[linear.Violation]), *generated/10, verdicts)
}
