package histories

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// sequential writes a history from operations such as "cas [1 2] -> false", separated by semicolons.
// A response may also be "info" or "fail".
func sequential(operations string) string {
	var s script
	for i, o := range strings.Split(operations, "; ") {
		call, result, _ := strings.Cut(o, " -> ")
		f, value, _ := strings.Cut(call, " ")
		if result == "info" || result == "fail" {
			s.do(i, f, value, result, "")
		} else {
			s.do(i, f, value, "ok", result)
		}
	}
	return s.String()
}

// outcomeOf returns the report on a history, or the error.
func outcomeOf(text string, o Options) string {
	file, err := Parse("f", []byte(text), o)
	if err != nil {
		return err.Error()
	}
	report, err := file.Judge(linear.Options{})
	if err != nil {
		return err.Error()
	}
	return report.String()
}

func TestResultsOfWrites(t *testing.T) {
	for _, test := range []struct{ operations, returns, want string }{
		{"incr -> 1; incr -> 2; add 5 -> 7; decr -> 6", "", "LINEARIZABLE"},
		{"inc [a nil] -> [a 1]; inc [b nil] -> 1; inc [a nil] -> [a 2]", "", "LINEARIZABLE"},
		{"inc -> 1; inc -> 1", "", "VIOLATION"},
		{"add 1 -> 1; add 1 -> 1; read -> 2", "", "LINEARIZABLE"}, // The responses repeat the invocations.
		{"add 1 -> 1; add 1 -> 1; read -> 2", "new", "VIOLATION"},
		{"inc -> 0; inc -> 1", "", "pass --returns old, and otherwise --returns new"},
		{"inc -> 0; inc -> 1", "old", "LINEARIZABLE"},
		{"inc -> 0; inc -> 1", "new", "VIOLATION"},
		{`inc -> "1"`, "", `f:2: the result of inc must be an integer, not "1"`},

		{"write 1; cas [2 3] -> false; cas [1 3] -> true", "", "LINEARIZABLE"},
		{"write 1; cas [1 3] -> false", "", "expected    true, from the state 1"},
		{"write 1; write 2 -> info; cas [1 3] -> false", "", "LINEARIZABLE"},
		{"write true; cas [false true] -> true; cas [true false] -> true", "cas=old,write=new", "LINEARIZABLE"},
		{"acquire -> true; acquire -> false; release; acquire -> false", "", "f:8: no order"},

		{"write 1; write 2 -> 1", "", "pass --returns write=old or --returns write=version"},
		{"write 1; write 2 -> 1", "old", "LINEARIZABLE"},
		{"write 1; write 2 -> nil", "old", "VIOLATION"},
		{`put [k "a"]; append [k "b"] -> "a"; get [k nil] -> [k "ab"]`, "append=old", "LINEARIZABLE"},
		{"write 1 -> 7; write 2 -> 9", "version", "LINEARIZABLE"},
		{"write 1 -> 7; write 2 -> info; read -> 2; write 3 -> 7", "version", "expected    a version above 7"},
		{"write 1 -> -7", "version", "a version must be an integer that is not negative"},

		// These values only look like the suffix of a result.
		{"cas [returning new] -> fail; write returning; cas [returning new]; read -> new", "", "LINEARIZABLE"},
		{"write 1", "older", `invalid --returns "older"`},
		{"write 1", "append=old", "--returns append=old does not apply to the operations of model register"},
		{"enqueue 1", "old", "does not apply"},
	} {
		require.Contains(t, outcomeOf(sequential(test.operations), Options{Returns: test.returns}), test.want, test)
	}
}

func TestNoPassWithoutEvidence(t *testing.T) {
	const (
		withheld = "UNKNOWN: no read succeeded in 1 attempt"
		noted    = "so a system that loses every write gives the same history"
	)
	const lostEtcdRead = `{"ClientId":1,"Call":1,"Return":2,"Input":{"Type":"range","Range":{"Start":"a"}},` +
		`"Output":{"Error":"timeout"}}{"ClientId":2,"Call":1,"Return":2,"Input":{"Type":"txn","Txn":` +
		`{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a"}}]}},"Output":{"Txn":{},"Revision":2}}`
	const lostOwnRead = ownHeader + `{"event":"call","time":0,"client":1,"seq":1,"node":"","input":"write 1"}
{"event":"return","time":1,"client":1,"seq":1,"node":"","output":"ok"}
{"event":"call","time":2,"client":1,"seq":2,"node":"","input":"read"}
`
	for _, text := range []string{
		sequential("add a; read -> info"), sequential("write 1; read -> fail"), sequential("enqueue 1; drain -> info"),
		sequential("txn [[:w x 1]] -> [[:w x 1]]; txn [[:r x nil]] -> fail"), lostEtcdRead,
		strings.Replace(lostOwnRead, `"initial":"0"`, `"initial":"nil"`, 1),
	} {
		require.Contains(t, outcomeOf(text, Options{}), withheld, text)
		require.Regexp(t, "(?s)^LINEARIZABLE.*"+noted, outcomeOf(text, Options{Partial: true}), text)
	}
	require.Contains(t, outcomeOf(sequential("transfer {:from a :to b :amount 1}; read -> info"),
		Options{Initial: "{a 1}"}), withheld)

	for _, operations := range []string{
		"read; write 1; read -> info", "write 1 -> info; read", "write 1 -> fail; read",
		"cas [nil 1]; write 2; read -> info", "write [x 1]; read [y nil] -> [y nil]; read [x nil] -> info",
	} {
		require.Contains(t, outcomeOf(sequential(operations), Options{}), "UNKNOWN: no read succeeded after a write")
	}

	for operations, isNoted := range map[string]bool{
		"write 1; write 2": true, "read; write 1": true, "write 1 -> info; read -> 1": false,
		"write 1; read -> 1; read -> info": false,
		"write 1; cas [1 2]; read -> fail": false, "inc -> 1; read -> fail": false, "acquire": false, "read": false,
	} {
		report := checkText(t, sequential(operations), Options{})
		require.True(t, report.Passed(), report)
		require.Equal(t, isNoted, strings.Contains(report.String(), noted), report)
	}
	require.Contains(t, outcomeOf(sequential("acquire; acquire"), Options{}), "VIOLATION")
}

func TestReportNamesStringThatWasWrittenAsNumber(t *testing.T) {
	require.Contains(t, outcomeOf(sequential(`write 2; read -> "2"`), Options{}),
		`hint        "2" is a string, but the write at line 1 has the number 2`)
}

// linearOnly allows only the searches whose budget is linear in the length of the history.
var linearOnly = linear.Options{Timeout: 1}

// Hundreds of operations without a response are more than any of the searches can hold.
func TestImpossibleResponsesNeedNoSearch(t *testing.T) {
	for _, test := range []struct{ first, lost, last, want string }{
		{"read -> {a 900 b 100}", "transfer {:from a :to b :amount %d}", "read -> {a 903 b 100}",
			"balances that add up to 1000, not to 1003"},
		{"read -> {a 900 b 100}", "transfer {:from a :to b :amount %d}", "read -> {a 1001 b -1}", "no negative balance"},
		{"add 5", "add %d", "read -> 4", "at least 5, by the additions so far"},
		{"add 5", "dec %d", "read -> 6", "at most 5, by the additions so far"},
		{"write 0", "cas [0 %d]", "cas [0 0] -> false; read -> 777", "only what was written, and nobody had written 777"},
		{"add a", "remove %d", "read -> #{a b}", "only what was written, and nobody had written b"},
	} {
		operations := test.first
		for i := range 300 {
			operations += "; " + fmt.Sprintf(test.lost, i+1) + " -> info"
		}
		options := Options{}
		if strings.Contains(test.lost, "transfer") {
			options.Model = "bank"
		}
		file, report := judgeText(t, sequential(operations+"; "+test.last), options, linearOnly)
		require.Equal(t, linear.Violation, report.Verdict, report)
		require.Empty(t, report.Disagreement)
		require.Equal(t, test.want, report.Counterexample.Want)
		require.EqualValues(t, len(file.History.Events)-1, report.Counterexample.Event)
		require.Contains(t, drawPage(t, file, report), "not linearizable")
	}
}

// A counterLoad describes 50 clients of a counter whose increments return the new value.
type counterLoad struct {
	maxAmount int
	timeouts  float64 // the share of operations without a response
	applied   float64 // the share of those that take effect
}

// history returns the history of a correct counter. If rollBack is positive, the counter loses its
// latest increment after that many operations.
func (l counterLoad) history(random *rand.Rand, operations, rollBack int) string {
	type client struct {
		f, outcome     string
		amount, result int
	}
	var s script
	var clients [50]client
	value := 0
	for called, open := 0, 0; called < operations || open > 0; {
		process := random.IntN(len(clients))
		switch c := &clients[process]; {
		case c.f == "" && called < operations:
			called, open = called+1, open+1
			if *c = (client{f: "read"}); random.IntN(4) > 0 {
				*c = client{f: "add", amount: 1 + random.IntN(l.maxAmount)}
				s.line(process, "invoke", c.f, fmt.Sprint(c.amount))
			} else {
				s.line(process, "invoke", c.f, "nil")
			}
		case c.f == "":
		case c.outcome != "":
			s.line(process, c.outcome, c.f, fmt.Sprint(c.result))
			*c, open = client{}, open-1
		case random.Float64() < l.timeouts:
			if c.outcome = "info"; random.Float64() < l.applied {
				value += c.amount
			}
		default:
			c.outcome, c.result = "ok", value+c.amount
			if rollBack > 0 && called > rollBack && c.amount > 0 {
				rollBack = 0
			} else {
				value = c.result
			}
		}
	}
	return s.String()
}

var counterLoads = []counterLoad{{1, 0, 0}, {1, 0.1, 0.5}, {5, 0.1, 0.5}, {5, 0.1, 1}, {100, 0.02, 0.5}}

func TestCounterOfFiftyClientsNeedsLinearEffort(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 4))
	for _, load := range counterLoads {
		for i, want := range []linear.Verdict{linear.Linearizable, linear.Violation} {
			_, report := judgeText(t, load.history(random, 3000, 1000*i), Options{Returns: "new"}, linearOnly)
			require.Equal(t, want, report.Verdict, "%v: %v", load, report)
			require.Empty(t, report.Disagreement)
		}
	}
}

func BenchmarkCounterOfFiftyClients(b *testing.B) {
	for _, load := range counterLoads {
		for _, operations := range []int{20_000, 200_000} {
			b.Run(fmt.Sprintf("%+v/%d", load, operations), func(b *testing.B) {
				text := []byte(load.history(rand.New(rand.NewPCG(*seed, 5)), operations, 0))
				for b.Loop() {
					file, err := Parse("f", text, Options{})
					require.NoError(b, err)
					report, err := file.Judge(linearOnly)
					require.NoError(b, err)
					require.True(b, report.Passed(), report)
				}
			})
		}
	}
}
