package histories

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/internal/testutil/testenv"
)

// TestLongGeneratedEtcdWithInitialState compares verdicts with the oracle's on reports that begin
// with one key. Every fourth report omits the revisions of the store, or the results of
// transactions.
func TestLongGeneratedEtcdWithInitialState(t *testing.T) {
	testenv.Need(t, testenv.CI)
	random, dir := rand.New(rand.NewPCG(*seed, 6)), t.TempDir()
	verdicts := map[linear.Verdict]int{}
	for i := range *generated {
		key, value, first := keys[0], []string{"old", "repeated"}[random.IntN(2)], 1+random.IntN(3)
		version := etcdVersion{etcdText{value}, 1 + random.IntN(first), 1 + random.IntN(2)}
		start := usedEtcd(first, map[string]etcdVersion{key: version})
		start.compacted, start.leases[1] = random.IntN(first+2)-1, random.IntN(2) == 0
		calls, w := generateEtcd(random, start, i%2 == 0, i%3 == 1)
		if i%3 == 2 {
			changeOneValue(random, calls, w)
		}
		for _, c := range calls {
			c.NoRevision, c.NoResults = i%4 == 3 && random.IntN(3) > 0, i%4 == 3 && random.IntN(3) == 0
		}
		operations, watches := jsonLines(t, calls...), jsonLines(t, w)
		writeEtcdReport(t, dir, operations, watches)
		initial := fmt.Sprintf("{%s %q}", key, value)
		report := checkPathWith(t, dir, Options{Initial: initial})
		if report.Answered == 0 {
			continue
		}
		disregardEvidence(report)
		want := etcdVerdict(key, value, calls, w)
		context := []any{"report %d of -seed %d: %v\n%s%s", i, *seed, report, operations, watches}
		require.Equal(t, want, report.Verdict, context...)
		require.True(t, want != linear.Violation || i%3 != 0, context...)
		require.False(t, want != linear.Violation && refutedByKey(operations, initial), context...)
		verdicts[want]++
	}
	require.Greater(t, min(verdicts[linear.Linearizable], verdicts[linear.Violation]), *generated/20, verdicts)
}

func TestEtcdInitialState(t *testing.T) {
	const long = "01234567890123456789"
	get := func(key string) etcdInput { return etcdRead(etcdRange{Start: key}) }
	list, put := etcdRead(etcdRange{Start: "a", End: "z"}), etcdTransaction(etcdPutStep("a", "2", 0))
	putIf := func(c etcdCondition) etcdInput {
		in := etcdTransaction(etcdPutStep("c", "3", 0))
		in.Txn.Conditions = []etcdCondition{c}
		return in
	}
	const pass, violation = "one order explains", "no order of the operations"
	const both = `{a "1" b "` + long + `"}`
	for _, test := range []struct {
		name, initial string
		requests      []etcdInput
		reason        string
	}{
		{"map", both, []etcdInput{list, put, list}, pass},
		{"JSON", `{"a": "1", "b": "` + long + `", "c": null}`, []etcdInput{list}, pass},
		{"number and hash", "{:a 1 :b hash-2945867837}", []etcdInput{list}, pass},
		{"one value for all keys", `"1"`, []etcdInput{get("a"), put, get("a")}, pass},
		{"one value for a missing key", `"1"`, []etcdInput{get("a"), get("c")}, violation},
		{"wrong value", `{a "0"}`, []etcdInput{get("a")}, violation},
		{"key that is not listed", `{a "1"}`, []etcdInput{list}, violation},
		{"key that does not exist", `{c "1"}`, []etcdInput{get("c")}, violation},
		{"nil", "nil", []etcdInput{get("c")}, pass},
		{"empty, but a key exists", "{}", []etcdInput{get("a")}, violation},
		{"no flag and no key", "", []etcdInput{get("c"), putIf(etcdCondition{Key: "c"}), get("c")}, pass},
		{"no flag, but a key exists", "", []etcdInput{get("a")}, "pass --initial with its keys"},
		{"version after puts", both, []etcdInput{put, put, get("a")}, pass},
		{"only conditions", both, []etcdInput{putIf(etcdCondition{"a", 1, 0}), putIf(etcdCondition{"a", 400, 0}),
			putIf(etcdCondition{"a", 0, 1}), put, putIf(etcdCondition{"a", 0, 31})}, pass},
		{"compacted", both, []etcdInput{etcdRead(etcdRange{Start: "a", Revision: 449})}, pass},
		{"lease", both, []etcdInput{etcdTransaction(etcdPutStep("c", "3", 7)),
			{Type: "leaseRevoke", LeaseRevoke: &struct{ LeaseID int }{7}}, list}, pass},
		{"read before the start", both, []etcdInput{list, etcdRead(etcdRange{Start: "a", Revision: 450})},
			"f:2 describes the store before it reached revision 1000, at which the report begins; pass --partial"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := etcdScript{state: usedEtcd(1000,
				map[string]etcdVersion{"a": {etcdText{"1"}, 400, 30}, "b": {etcdText{long}, 900, 1}})}
			s.state.compacted, s.state.leases[7], s.state.leaseOf["b"] = 450, true, 7
			for _, request := range test.requests {
				s.do(request)
			}
			text := jsonLines(t, s.calls...)
			report := checkText(t, text, Options{Initial: test.initial})
			require.Contains(t, report.Reason, test.reason, report)
			require.Equal(t, test.reason == pass, report.Passed(), report)
			require.Equal(t, test.reason == violation, report.Verdict == linear.Violation, report)
			report = checkText(t, text, Options{Initial: test.initial, Partial: true})
			require.Equal(t, test.reason == pass || strings.Contains(test.reason, "--partial"), report.Passed(), report)
		})
	}

	s := etcdScript{state: emptyEtcd}
	s.do(get("a"))
	_, err := Parse("f", []byte(jsonLines(t, s.calls...)), Options{Initial: "{a [1]}"})
	require.EqualError(t, err, "--initial:1: the keys and values of etcd are strings, not [1]")
}

// Each of these keys may have had the revoked lease. No state explains the report, but trying only
// some of them proves nothing.
func TestEtcdGivesUpOnTooManyInitialStates(t *testing.T) {
	s, initial := etcdScript{state: usedEtcd(5, nil)}, ""
	for i := range 40 {
		initial += fmt.Sprintf("k%d v ", i)
	}
	s.do(etcdInput{Type: "leaseRevoke", LeaseRevoke: &struct{ LeaseID int }{7}})
	s.do(etcdRead(etcdRange{Start: "a"})).Output.Range.Count = 1
	_, report := judgeText(t, jsonLines(t, s.calls...), Options{Initial: "{" + initial + "}"}, linear.Options{Limit: 1})
	require.Equal(t, linear.Unknown, report.Verdict, report)
	require.Contains(t, report.Reason, "the search gave up")
}

// Trying both cases of each condition would take 2^40 searches.
func TestEtcdTrueConditionsDetermineInitialRevisions(t *testing.T) {
	s := etcdScript{state: usedEtcd(100, nil)}
	for i := range 40 {
		s.state.latest()[fmt.Sprint("k", i)] = etcdVersion{etcdText{"v"}, 2 + i, 1}
	}
	for i := range 40 {
		in := etcdTransaction(etcdDeleteStep(fmt.Sprint("k", i)))
		in.Txn.Conditions = []etcdCondition{{Key: fmt.Sprint("k", i), ExpectedRevision: 2 + i}}
		s.do(in)
	}
	report := checkText(t, jsonLines(t, s.calls...), Options{Initial: "v"})
	require.True(t, report.Passed(), report)
}

func TestEtcdLeasesExpireOnlyIfAsked(t *testing.T) {
	s := etcdScript{state: usedEtcd(1, nil)}
	s.state.leases[7] = true
	s.do(etcdTransaction(etcdPutStep("a", "1", 7), etcdPutStep("b", "1", 0)))
	s.state, _ = s.state.apply(etcdInput{Type: "leaseRevoke", LeaseRevoke: &struct{ LeaseID int }{7}})
	list := s.do(etcdRead(etcdRange{Start: "a", End: "z"}))
	require.Equal(t, linear.Violation, checkText(t, jsonLines(t, s.calls...), Options{Initial: "{}"}).Verdict)
	report := checkText(t, jsonLines(t, s.calls...), Options{Partial: true})
	require.True(t, report.Passed(), report)
	require.Contains(t, report.Reason, "if leases expired")

	list.Output.Range = &etcdFound{} // The other key has no lease.
	require.Equal(t, linear.Violation, checkText(t, jsonLines(t, s.calls...), Options{Partial: true}).Verdict)
}

// A report that lacks a field passes only with Partial. The other fields are still checked.
func TestEtcdOmittedFields(t *testing.T) {
	s := etcdScript{state: emptyEtcd}
	s.do(etcdTransaction(etcdPutStep("a", "1", 0)))
	s.do(etcdTransaction(etcdDeleteStep("a")))
	s.do(etcdTransaction(etcdPutStep("a", "2", 0)))
	s.do(etcdRead(etcdRange{Start: "a"}))
	for _, fields := range []string{"Count", "Deleted", "Revision", "Version", "Count|ModRevision|Revision|Version"} {
		text := regexp.MustCompile(`,"(`+fields+`)":\d+`).ReplaceAllString(jsonLines(t, s.calls...), "")
		problem := "no response has the field " + strings.ReplaceAll(fields, "|", " or ")
		report := checkText(t, text, Options{})
		require.Equal(t, linear.Unknown, report.Verdict, report)
		require.Contains(t, report.Reason, problem)
		report = checkText(t, text, Options{Partial: true})
		require.True(t, report.Passed(), "without %s: %v", fields, report)
		require.Contains(t, report.Notes, "not checked: "+problem)
		at := strings.LastIndex(text, strconv.Quote("2"))
		report = checkText(t, text[:at]+`"1"`+text[at+3:], Options{})
		require.Equal(t, linear.Violation, report.Verdict, "a stale read without %s: %v", fields, report)
	}

	// etcd omits a ModRevision of 0, which is wrong. Another response shows that the field exists.
	s.do(etcdRead(etcdRange{Start: "a"}))
	text := strings.Replace(jsonLines(t, s.calls...), `,"ModRevision":4`, "", 1)
	require.Equal(t, linear.Violation, checkText(t, text, Options{}).Verdict)

	text = jsonLines(t, s.calls...) + `{"ClientId": 1, "Call": 99, "Return": 99, "Input": {"Type": "leaseRevoke"}}`
	require.Contains(t, checkText(t, text, Options{}).Reason, "a leaseRevoke without its argument")
	require.True(t, checkText(t, text, Options{Partial: true}).Passed())
}

// etcd omits IsCreate if it is false, and older reports never have it.
func TestEtcdWatchWithoutIsCreate(t *testing.T) {
	s := etcdScript{state: emptyEtcd}
	s.do(etcdTransaction(etcdPutStep("a", "1", 0)))
	s.do(etcdTransaction(etcdPutStep("b", "2", 0)))
	s.do(etcdTransaction(etcdPutStep("b", "3", 0)))
	check := func(events []etcdEvent, omitted string, o Options) *linear.Report {
		w, dir := etcdWatch{Responses: []etcdWatchResponse{{Events: events}}}, t.TempDir()
		w.Request.WithPrefix = true
		watches := regexp.MustCompile(omitted).ReplaceAllString(jsonLines(t, w), "$1")
		writeEtcdReport(t, dir, jsonLines(t, s.calls...), watches)
		return checkPathWith(t, dir, o)
	}
	const everywhere, once = `"IsCreate":\w+,`, `^(.*)"IsCreate":true,`
	all, update := s.state.events, s.state.events[2:]

	assert.Contains(t, check(all, everywhere, Options{}).Reason, "no response has the field IsCreate")
	assert.True(t, check(all, everywhere, Options{Partial: true}).Passed())
	assert.True(t, check(update, everywhere, Options{}).Passed(), "no event creates a key")
	assert.Equal(t, linear.Violation, check(all, once, Options{Partial: true}).Verdict)
	assert.Equal(t, linear.Violation, check([]etcdEvent{all[0], all[2]}, everywhere, Options{}).Verdict)
}
