package histories

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/internal/testutil/testenv"
)

func etcdPutStep(key, value string, lease int) etcdStep {
	return etcdStep{Type: "put-operation", Put: etcdPut{key, etcdText{value}, lease}}
}

func etcdDeleteStep(key string) etcdStep {
	return etcdStep{Type: "delete-operation", Delete: struct{ Key string }{key}}
}

func etcdTransaction(steps ...etcdStep) etcdInput {
	return etcdInput{Type: "txn", Txn: &etcdTxn{OperationsOnSuccess: steps}}
}

func etcdRead(r etcdRange) etcdInput { return etcdInput{Type: "range", Range: &r} }

func randomEtcdInput(random *rand.Rand, s etcdState, serial int) etcdInput {
	first := random.IntN(len(keys))
	key, other := keys[first], keys[(first+1)%len(keys)]
	write := func(key string) etcdStep {
		switch random.IntN(6) {
		case 0:
			return etcdDeleteStep(key)
		case 1, 2:
			return etcdPutStep(key, strconv.Itoa(serial), 1)
		case 3:
			return etcdPutStep(key, "repeated", 0)
		}
		return etcdPutStep(key, strconv.Itoa(serial), 0)
	}
	read := etcdRange{keys[random.IntN(2)], []string{"", "z", "\x00"}[random.IntN(3)],
		random.IntN(3), random.IntN(3) == 0, 0}
	get, lease := etcdStep{Type: "range-operation", Range: read}, &struct{ LeaseID int }{1}
	switch random.IntN(12) {
	case 0, 1:
		return etcdRead(read)
	case 2:
		read.Revision = 1 + random.IntN(len(s.revisions)+1)
		return etcdRead(read)
	case 3:
		return etcdInput{Type: "compact", Compact: &struct{ Revision int }{random.IntN(len(s.revisions) + 2)}}
	case 4, 5:
		if s.leases[1] == (random.IntN(5) > 0) {
			return etcdInput{Type: "leaseRevoke", LeaseRevoke: lease}
		}
		return etcdInput{Type: "leaseGrant", LeaseGrant: lease}
	case 6:
		return etcdTransaction(write(key), get, write(other))
	case 7, 8:
		in, current := etcdTransaction(write(key)), s.latest()[key]
		in.Txn.Conditions = [][]etcdCondition{{{key, current.ModRevision, 0}}, {{key, 0, current.Version}},
			{{key, current.ModRevision, 0}, {other, 0, 0}}}[random.IntN(3)]
		in.Txn.OperationsOnFailure = [][]etcdStep{nil, {get}, {write(other)}}[random.IntN(3)]
		return in
	}
	return etcdTransaction(write(key))
}

// generateEtcd runs three clients and a watch against an etcd. Requests that time out take effect
// before that, later or never. A faulty etcd sometimes acts on a past state.
func generateEtcd(random *rand.Rand, start etcdState, lossy, faulty bool) (calls []*etcdCall, w *etcdWatch) {
	states, open := []etcdState{start}, make([]*etcdCall, 3)
	executed, busy := map[*etcdCall]bool{}, func(c *etcdCall) bool { return c != nil }
	var late []*etcdCall
	for now, left := 1, 3+random.IntN(6); left > 0 || slices.ContainsFunc(open, busy); now++ {
		i, s := random.IntN(len(open)), states[len(states)-1]
		switch c := open[i]; {
		case len(late) > 0 && random.IntN(6) == 0:
			s, _ = s.apply(late[0].Input)
			states, late = append(states, s), late[1:]
		case c == nil && left > 0:
			left--
			open[i] = &etcdCall{ClientID: i, Call: now, Input: randomEtcdInput(random, s, now)}
			calls = append(calls, open[i])
		case c == nil:
		case lossy && random.IntN(6) == 0:
			if c.Return, c.Output, open[i] = now, (etcdOutput{Error: "timeout"}), nil; !executed[c] {
				late = append(late, c)
			}
		case !executed[c]:
			if faulty && random.IntN(4) == 0 {
				s = states[random.IntN(len(states))]
			}
			s, c.Output = s.apply(c.Input)
			states, executed[c] = append(states, s), true
		default:
			c.Return, open[i] = now, nil
		}
	}
	w, s := new(etcdWatch), states[len(states)-1]
	if w.Request.WithPrefix = random.IntN(2) == 0; !w.Request.WithPrefix {
		w.Request.Key = keys[0]
	}
	w.Request.Revision = start.first + random.IntN(3)
	for sent, revision := 0, start.first; revision <= len(s.revisions) && random.IntN(5) > 0; revision += 1 + random.IntN(2) {
		r := etcdWatchResponse{IsProgressNotify: true, Revision: revision}
		if events := s.eventsOf(w, revision); len(events) > sent {
			r, sent = etcdWatchResponse{Events: events[sent:]}, len(events)
		}
		w.Responses = append(w.Responses, r)
	}
	return calls, w
}

// responseValues appends the numbers, flags, keys and values below v that can be changed.
func responseValues(values []reflect.Value, v reflect.Value) []reflect.Value {
	switch v.Kind() {
	case reflect.Pointer:
		return responseValues(values, v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			values = responseValues(values, v.Index(i))
		}
	case reflect.Struct:
		for field, member := range v.Fields() {
			omitted := field.Tag != "" && member.IsZero()
			if !omitted && !slices.Contains([]string{"Error", "ClientError", "Type", "IsProgressNotify"}, field.Name) {
				values = responseValues(values, member)
			}
		}
	case reflect.Int, reflect.Bool, reflect.String:
		return append(values, v)
	}
	return values
}

// changeOneValue changes a response of a request or of the watch.
func changeOneValue(random *rand.Rand, calls []*etcdCall, w *etcdWatch) {
	values := responseValues(nil, reflect.ValueOf(w.Responses))
	for _, c := range calls {
		if c.Output.Revision > 0 {
			values = responseValues(values, reflect.ValueOf(&c.Output))
		}
	}
	if len(values) == 0 {
		return
	}
	switch v := values[random.IntN(len(values))]; v.Kind() {
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.String:
		v.SetString([]string{"x", "y", "", "repeated", strconv.Itoa(random.IntN(9))}[random.IntN(5)])
	case reflect.Int:
		if v.Int() > 1 && random.IntN(2) == 0 {
			v.SetInt(v.Int() - 1)
		} else {
			v.SetInt(v.Int() + 1)
		}
	}
}

func jsonLines[T any](t testing.TB, items ...T) string {
	var b strings.Builder
	for _, item := range items {
		require.NoError(t, json.NewEncoder(&b).Encode(item))
	}
	return b.String()
}

// disregardEvidence restores the verdict of the search in a report whose reads all failed, or
// which lacks a field. Partial would do that too, but also relax the model.
func disregardEvidence(report *linear.Report) {
	if strings.HasPrefix(report.Reason, "no read succeeded") || strings.HasPrefix(report.Reason, "no response has") {
		report.Verdict = linear.Linearizable
	}
}

func writeEtcdReport(t *testing.T, dir, operations, watches string) {
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "client-1"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "client-1", "operations.json"), []byte(operations), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "client-1", "watch.json"), []byte(watches), 0o644))
}

func checkPath(t *testing.T, path string) *linear.Report {
	t.Helper()
	return checkPathWith(t, path, Options{})
}

func checkPathWith(t *testing.T, path string, o Options) *linear.Report {
	t.Helper()
	file, err := Read(path, o)
	require.NoError(t, err)
	report, err := file.Judge(linear.Options{})
	require.NoError(t, err)
	return report
}

// TestLongGeneratedEtcdAgainstBruteForce compares verdicts with the oracle's, on reports of a
// correct etcd, of a faulty one, and of a correct one with one changed value.
func TestLongGeneratedEtcdAgainstBruteForce(t *testing.T) {
	testenv.Need(t, testenv.CI)
	random, dir := rand.New(rand.NewPCG(*seed, 4)), t.TempDir()
	verdicts := map[linear.Verdict]int{}
	for i := range 2 * *generated {
		calls, w := generateEtcd(random, emptyEtcd, i%2 == 0, i%3 == 1)
		if i%3 == 2 {
			changeOneValue(random, calls, w)
		}
		operations, watches := jsonLines(t, calls...), jsonLines(t, w)
		writeEtcdReport(t, dir, operations, watches)
		report, want := checkPath(t, dir), etcdVerdict("", "", calls, w)
		if report.Answered == 0 {
			continue
		}
		disregardEvidence(report)
		context := []any{"report %d of -seed %d: %v\n%s%s", i, *seed, report, operations, watches}
		require.True(t, want == linear.Linearizable || i%3 != 0, context...)
		if verdicts[report.Verdict]++; strings.Contains(report.Reason, "pass --initial") {
			require.Equal(t, linear.Violation, want, context...)
			require.Equal(t, linear.Violation, checkPathWith(t, dir, Options{Initial: "{}"}).Verdict, context...)
		} else {
			require.Equal(t, want, report.Verdict, context...)
		}
		require.Equal(t, want == linear.Violation, report.Counterexample != nil, context...)
		require.False(t, want != linear.Violation && refutedByKey(operations, ""), context...)
	}
	require.Greater(t, min(verdicts[linear.Linearizable], verdicts[linear.Violation]), *generated/3, verdicts)
	require.Less(t, verdicts[linear.Unknown], *generated/10, verdicts)
}

// TestRecordedEtcdReports checks reports of a real etcd, and then changes one value at a time. It
// leaves revisions of the store alone, because a read may be valid at several.
func TestRecordedEtcdReports(t *testing.T) {
	archives, err := filepath.Glob(filepath.Join("testdata", "etcd", "[^.]*.zip"))
	require.NoError(t, err)
	require.Len(t, archives, 5)
	// These patterns rely on the indentation. Events belong to watches; Metadata is not read.
	responses := regexp.MustCompile(`(?s)\n  "Output": \{.*?\n  \}|\n      "Events": \[.*?\n      \]`)
	lastDigit := regexp.MustCompile(`"(?:Value|ModRevision|Version|Count|Deleted)": "?\d*\d`)
	for _, path := range archives {
		archive, err := zip.OpenReader(path)
		require.NoError(t, err)
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, archive))
		require.NoError(t, archive.Close())
		report := checkPath(t, dir)
		require.True(t, report.Passed(), "%s: %v", path, report)
		require.Less(t, report.Answered, report.Operations)

		random := rand.New(rand.NewPCG(*seed, 5))
		for changed := 0; changed < *generated/100; {
			file := filepath.Join(dir, archive.File[random.IntN(len(archive.File))].Name)
			content, err := os.ReadFile(file)
			require.NoError(t, err)
			var digits []int
			for _, response := range responses.FindAllIndex(content, -1) {
				for _, field := range lastDigit.FindAllIndex(content[response[0]:response[1]], -1) {
					digits = append(digits, response[0]+field[1]-1)
				}
			}
			if len(digits) == 0 {
				continue
			}
			at, wrong := digits[random.IntN(len(digits))], slices.Clone(content)
			wrong[at] = '1' + (wrong[at]-'0')%9
			require.NoError(t, os.WriteFile(file, wrong, 0o644))
			report := checkPath(t, dir)
			require.Equal(t, linear.Violation, report.Verdict, "%s, byte %d of %s: %v", path, at, file, report)
			require.NoError(t, os.WriteFile(file, content, 0o644))
			changed++
		}
	}
}

// An etcdScript builds the report of a correct etcd with sequential requests.
type etcdScript struct {
	state etcdState
	calls []*etcdCall
}

func (s *etcdScript) do(in etcdInput) *etcdCall {
	c := &etcdCall{Call: 2 * len(s.calls), Return: 2*len(s.calls) + 1, Input: in}
	s.state, c.Output = s.state.apply(in)
	s.calls = append(s.calls, c)
	return c
}

func TestEtcdCounterexamples(t *testing.T) {
	list := etcdRead(etcdRange{Start: "a", End: "z"})
	for want, corrupt := range map[string]func(s *etcdScript){
		`f:3: no order explains this response
  client 0    list a to z -> revision 3; a="1" (mod 2, version 1)
  expected    revision 3; a="2" (mod 3, version 2)`: func(s *etcdScript) {
			stale := readEtcdRange(s.state.latest(), *list.Range)
			s.do(etcdTransaction(etcdPutStep("a", "2", 0))).Output = etcdOutput{Error: "timeout"}
			s.do(list).Output.Range = &stale
			s.do(etcdRead(etcdRange{Start: "a"}))
			s.calls[2].Call, s.calls[2].Return = 100, 101
		},
		`f:2: no order explains this response
  client 0    list a to z -> revision 1; no key
  expected    a revision of at least 2, which f:1 had returned before this call`: func(s *etcdScript) {
			s.state = emptyEtcd
			s.do(list)
		},
		`f:2: no order explains this response
  client 0    put a "2" -> revision 4; ok
  expected    another response: no request can have created revision 3 before it`: func(s *etcdScript) {
			s.do(etcdTransaction(etcdPutStep("a", "2", 0))).Output.Revision++
		},
		`f:2: no order explains this response
  client 0    if version(a) = 2 then delete a -> revision 3; deleted 1
  expected    revision 2; condition false`: func(s *etcdScript) {
			s.do(etcdTransaction(etcdDeleteStep("a"))).Input.Txn.Conditions = []etcdCondition{{"a", 0, 2}}
		},
	} {
		s := etcdScript{state: emptyEtcd}
		s.do(etcdTransaction(etcdPutStep("a", "1", 0)))
		corrupt(&s)
		file, report := judgeText(t, jsonLines(t, s.calls...), Options{}, linear.Options{})
		require.Equal(t, want, fmt.Sprint(report.Counterexample))

		page := drawPage(t, file, report)
		require.Contains(t, page, report.Counterexample.Operation.Input[:4])
		require.Contains(t, page, "not linearizable")
	}
}

// Random reports rarely have these cases, in which the first attempt of the search is wrong.
func TestEtcdRequestsWithoutResponse(t *testing.T) {
	timeout, lease := etcdOutput{Error: "timeout"}, &struct{ LeaseID int }{1}
	s, dir := etcdScript{state: emptyEtcd}, t.TempDir()
	s.do(etcdTransaction(etcdPutStep("a", "1", 0))).Output = timeout
	s.do(etcdTransaction(etcdPutStep("a", "2", 0))).Output = timeout
	s.do(etcdRead(etcdRange{Start: "a"}))
	s.do(etcdInput{Type: "leaseGrant", LeaseGrant: lease})
	s.do(etcdTransaction(etcdPutStep("a", "2", 1)))
	s.do(etcdInput{Type: "leaseRevoke", LeaseRevoke: lease}).Output = timeout
	w := etcdWatch{Responses: []etcdWatchResponse{{Events: s.state.events[3:]}}}
	w.Request.Key = "a"
	writeEtcdReport(t, dir, jsonLines(t, s.calls...), jsonLines(t, w))
	report := checkPath(t, dir)
	require.True(t, report.Passed(), report)
}

func TestEtcdWatchCounterexamples(t *testing.T) {
	s := etcdScript{state: emptyEtcd}
	s.do(etcdTransaction(etcdPutStep("a", "1", 0), etcdPutStep("b", "2", 0)))
	s.do(etcdTransaction(etcdDeleteStep("a")))
	a, b, deleted := s.state.events[0], s.state.events[1], s.state.events[2]
	events := func(events ...etcdEvent) etcdWatchResponse { return etcdWatchResponse{Events: events} }
	progress := func(revision int) etcdWatchResponse { return etcdWatchResponse{nil, true, revision} }
	for _, test := range []struct {
		from      int
		responses []etcdWatchResponse
		want      string
	}{
		{0, []etcdWatchResponse{events(deleted), progress(3)}, ""},
		{0, []etcdWatchResponse{progress(1), events(deleted)}, `revision 2; put a "1" (new); put b "2" (new)`},
		{2, []etcdWatchResponse{events(a, b), progress(3)}, `revision 3; delete a after a="1" (mod 2, version 1)`},
		{2, []etcdWatchResponse{events(a), events(b)}, "events of revision 3 or later"},
		{3, []etcdWatchResponse{events(deleted), progress(2)}, "progress to revision 3 or later"},
		{4, []etcdWatchResponse{progress(4)}, "another response: no request can have created revision 4"},
	} {
		w, dir := etcdWatch{Responses: test.responses}, t.TempDir()
		w.Request.Revision, w.Request.WithPrefix = test.from, true
		writeEtcdReport(t, dir, jsonLines(t, s.calls...), jsonLines(t, w))
		report := checkPath(t, dir)
		if require.Equal(t, test.want == "", report.Passed(), report); test.want != "" {
			require.Equal(t, test.want, report.Counterexample.Want)
			require.Equal(t, filepath.Join(dir, "client-1", "watch.json")+":1", report.Counterexample.Where)
		}
	}
}

// Any field that etcd adds to any object of a report must prevent a verdict, unless it is zero.
func TestEtcdUnknownFields(t *testing.T) {
	s, lease := etcdScript{state: emptyEtcd}, &struct{ LeaseID int }{1}
	s.do(etcdInput{Type: "leaseGrant", LeaseGrant: lease})
	s.do(etcdTransaction(etcdPutStep("a", "1", 1))).Input.Txn.Conditions = []etcdCondition{{Key: "a"}}
	s.do(etcdRead(etcdRange{Start: "a"}))
	s.do(etcdTransaction(etcdStep{Type: "range-operation", Range: etcdRange{Start: "a"}}, etcdDeleteStep("a")))
	s.do(etcdInput{Type: "leaseRevoke", LeaseRevoke: lease})
	s.do(etcdInput{Type: "compact", Compact: &struct{ Revision int }{2}})
	w := etcdWatch{Responses: []etcdWatchResponse{{Events: s.state.events}}}
	w.Request.Key = "a"
	const separator = "---"
	text, dir := jsonLines(t, s.calls...)+separator+jsonLines(t, w), t.TempDir()
	check := func(at int, field string, o Options) *linear.Report {
		operations, watches, _ := strings.Cut(text[:at]+field+text[at:], separator)
		writeEtcdReport(t, dir, operations, watches)
		return checkPathWith(t, dir, o)
	}
	for at := range len(text) {
		if text[at] != '{' {
			continue
		}
		report := check(at+1, `"New":true,`, Options{})
		require.Equal(t, linear.Unknown, report.Verdict, text[:at+1])
		require.Regexp(t, `\.json:\d: the checker does not understand the field .*pass --partial`, report.Reason)
		report = check(at+1, `"New":true,`, Options{Partial: true})
		require.True(t, report.Passed(), report)
		require.Contains(t, report.String(), "ignored: the field ")
		require.True(t, check(at+1, `"New":{"Flag":false,"List":null},`, Options{}).Passed(), text[:at+1])
	}
}

func TestEtcdLongValuesAreComparedByHash(t *testing.T) {
	const long = "01234567890123456789"
	s := etcdScript{state: emptyEtcd}
	s.do(etcdTransaction(etcdPutStep("a", long, 0)))
	s.do(etcdRead(etcdRange{Start: "a"}))
	for hash, valid := range map[string]bool{"2945867837": true, "1": false} {
		read := strings.Replace(jsonLines(t, s.calls[1]), `"Value":"`+long+`"`, `"Hash":`+hash, 1)
		require.Equal(t, valid, checkText(t, jsonLines(t, s.calls[0])+read, Options{}).Passed())
	}
}

// With a negligible timeout, the search has only an allowance that is linear in the size of the
// report.
func TestEtcdNeedsLinearWork(t *testing.T) {
	var calls []*etcdCall
	add := func(in etcdInput, out etcdOutput) {
		calls = append(calls, &etcdCall{Call: 2 * len(calls), Return: 2*len(calls) + 1, Input: in, Output: out})
	}
	for i := range 1500 {
		key, revision, timeout := fmt.Sprintf("k%05d", i), 2*i+2, etcdOutput{Error: "timeout"}
		add(etcdTransaction(etcdPutStep(key, "never takes effect", 0)), timeout)
		add(etcdTransaction(etcdPutStep(key, "takes effect", 0)), timeout)
		found := &etcdFound{[]etcdKV{{key, etcdVersion{etcdText{"takes effect"}, revision, 1}}}, 1}
		add(etcdRead(etcdRange{Start: "k", End: "l", Limit: 10}), etcdOutput{Range: found, Revision: revision})
		add(etcdTransaction(etcdDeleteStep(key)),
			etcdOutput{Txn: &etcdResults{Results: []etcdResult{{Deleted: 1}}}, Revision: revision + 1})
	}
	for _, want := range []linear.Verdict{linear.Linearizable, linear.Violation} {
		_, report := judgeText(t, jsonLines(t, calls...), Options{}, linear.Options{Timeout: 1})
		require.Equal(t, want, report.Verdict, report)
		calls[len(calls)-2].Output.Range.Count++
	}
}

func TestEtcdSearchGivesUp(t *testing.T) {
	s := etcdScript{state: emptyEtcd}
	s.do(etcdRead(etcdRange{Start: "a"}))
	for i := range 30 {
		s.do(etcdTransaction(etcdPutStep(fmt.Sprint("k", i), "1", 0))).Output = etcdOutput{Error: "timeout"}
	}
	s.do(etcdRead(etcdRange{Start: "k", End: "l", Limit: 1})).Output.Range.Count++ // No single key shows this.
	_, report := judgeText(t, jsonLines(t, s.calls...), Options{}, linear.Options{Limit: 1})
	require.Equal(t, linear.Unknown, report.Verdict)
	require.Contains(t, report.Reason, "30 writes have no response. More time may help (--timeout)")
}

// refutedByKey applies the reductions to single keys, which a small report never needs.
func refutedByKey(operations, initial string) bool {
	r := etcdReader{reader: newReader("f", operations, new(intake))}
	r.operations()
	r.history(Options{Initial: initial})
	return r.report.RefuteByKey(100_000).Verdict == linear.Violation
}

func TestEtcdViolationAfterManyTimeouts(t *testing.T) {
	for _, key := range []string{"other", "k1"} {
		s := etcdScript{state: emptyEtcd}
		s.do(etcdRead(etcdRange{Start: key}))
		for i := range 40 {
			before := s.state
			s.do(etcdTransaction(etcdPutStep(fmt.Sprint("k", i%4), fmt.Sprint(i), 0))).Output = etcdOutput{Error: "timeout"}
			if i >= 20 {
				s.state = before
			}
		}
		s.do(etcdTransaction(etcdPutStep(key, "last", 0)))
		s.do(etcdRead(etcdRange{Start: key})).Output.Range = new(etcdFound)

		report := checkText(t, jsonLines(t, s.calls...), Options{})
		require.Equal(t, linear.Violation, report.Verdict, report)
		require.Equal(t, "f:43", report.Counterexample.Where)
	}
}
