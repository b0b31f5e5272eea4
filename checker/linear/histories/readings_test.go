package histories

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// inTurn gives times to the fields of operations, which are separated by semicolons.
func inTurn(operations string) (text string) {
	for i, fields := range strings.Split(operations, "; ") {
		text += fmt.Sprintf("{%s :call %d :return %d}\n", fields, 2*i, 2*i+1)
	}
	return text
}

func TestErrorsThatAreResults(t *testing.T) {
	for _, test := range []struct{ f, value, failure, rules, want string }{
		{"read", "[0 nil]", `[:key-does-not-exist "gone"]`, "", `(?s)^VIOLATION.*the error "key-does-not-exist gone"`},
		{"read", "[1 nil]", ":key-does-not-exist", "", "(?s)^LINEARIZABLE.*checked as results: 1 error"},
		{"read", "[0 nil]", ":key-does-not-exist", "does-not-exist=nothing", "^LINEARIZABLE"},
		{"cas", "[0 [1 2]]", "[:key-does-not-exist nil]", "", "^VIOLATION"},
		{"cas", "[0 [3 4]]", "[:precondition-failed nil]", "", "^VIOLATION"},
		{"cas", "[0 [2 4]]", "[:precondition-failed nil]", "", "^LINEARIZABLE"},
		{"write", "[0 4]", "[:key-already-exists nil]", "", "^LINEARIZABLE"},
		{"write", "[1 4]", "[:key-already-exists nil]", "", "^VIOLATION"},
		{"read", "[0 nil]", `[20 "gone"]`, "", "^UNKNOWN: f:6: .*20=missing"},
		{"read", "[0 nil]", `"Not Found"`, "", "^UNKNOWN: f:6: .*--errors 'not found=missing'"},
		{"read", "[0 nil]", `"Not Found"`, "not found=missing", "^VIOLATION"},
		{"read", "[1 nil]", `"Not Found"`, "", "^LINEARIZABLE"},
		{"read", "[0 nil]", ":node-not-found", "", `(?s)^LINEARIZABLE.*not checked: "node-not-found" \(1\)`},
		{"read", "[0 nil]", `[0 "after 2000 ms"]`, "20=missing", "^LINEARIZABLE"},
		{"read", "[0 nil]", ":gone", "gone", "^invalid --errors"},
	} {
		var maps, lines string
		for _, e := range [][]any{
			{"invoke", "write", "[0 3]", ""}, {"ok", "write", "[0 3]", ""},
			{"invoke", "read", "[0 nil]", ""}, {"ok", "read", "[0 3]", ""},
			{"invoke", test.f, test.value, ""}, {"fail", test.f, test.value, test.failure},
		} {
			maps += fmt.Sprintf("{:process 0 :type :%s :f :%s :value %s :error %s}\n", e...)
			lines += fmt.Sprintf("0\t:%s\t:%s\t%s\t%s\n", e...)
		}
		maps = strings.ReplaceAll(maps, ":error }", "}")
		for _, text := range []string{maps, lines, strings.ReplaceAll(lines, "\t", " ")} {
			assert.Regexp(t, test.want, outcomeOf(text, Options{Errors: test.rules}), text)
		}
	}
}

func TestFlagDecidesReading(t *testing.T) {
	const put, get = ":Input {:Op 1 :Key k :Value \"a\"}; ", ":Input {:Op 0 :Key k} :Output "
	for _, test := range []struct {
		operations, withheld string
		passes, fails        Options
	}{
		{put + ":Input {:Op 2 :Key k}; " + get + `""`, "--ops 2=delete",
			Options{Ops: "2=delete"}, Options{Ops: "2=append"}},
		{put + get + `"a"; ` + get + `{:Err "ErrNotFound"}`, "notfound=missing",
			Options{Errors: "notfound=nothing"}, Options{Errors: "notfound=missing"}},
		{`:Input {:Op true} :Output "start"`, "--initial start", Options{Initial: "start"}, Options{Initial: "0"}},
		{":Input {:Op 1 :Arg1 1}; :Input {:Op 2 :Arg1 1 :Arg2 2} :Output {}", "--omitted false",
			Options{Omitted: "true"}, Options{Omitted: "false"}},
		{":f acquire :result OK; :f acquire :result nil; :f release", "--omitted false",
			Options{Omitted: "false"}, Options{Omitted: "true"}},
		{":f write :value 0; :f read", "--omitted zero", Options{Omitted: "zero"}, Options{Omitted: "nil"}},
		{":f inc :result 1; :f dec; :f read", "--omitted zero", Options{Omitted: "zero"}, Options{Omitted: "nil"}},
		{":f enqueue :value 1; :f dequeue :error :empty; :f dequeue :result 1", "empty=missing",
			Options{Errors: "empty=nothing"}, Options{Errors: "empty=missing", Model: "unordered-queue"}},
	} {
		text := inTurn(test.operations)
		assert.Regexp(t, `^(UNKNOWN|f:\d).*`+test.withheld, outcomeOf(text, Options{}), text)
		assert.Regexp(t, "^LINEARIZABLE", outcomeOf(text, test.passes), text)
		assert.Regexp(t, "^VIOLATION", outcomeOf(text, test.fails), text)
	}
}

func TestDumpOfAnotherModelIsRefused(t *testing.T) {
	for _, operations := range []string{
		`:Input {:Op 0 :Key k :Value "a"} :Output ""; :Input {:Op 1 :Key k} :Output "a"`,
		`:Input {:Op 1 :Arg1 1}; :Input {:Op 0 :Arg1 0} :Output {:Value 1}`,
		`:Input {:Op 2 :Arg1 1 :Arg2 0} :Output {:Ok false}; :Input {:Op 1 :Arg1 1 :Arg2 2}`,
		`:Input {:Op 2 :Arg1 1 :Arg2 2} :Output true`,
		`:Input {:Op 0 :Key k :Version 0} :Output {:Value "a"}`,
		`:Input {:Kind "get"}`, `:Input {:Op "scan" :Key k}`,
	} {
		_, err := Parse("f", []byte(inTurn(operations)), Options{Partial: true})
		assert.ErrorContains(t, err, writeOperations, operations)
	}
}

// A versionedLoad describes the clients of a register whose writes return versions.
type versionedLoad struct {
	clients, values int
	timeouts        float64
}

// history returns a correct history, unless the versions fall after rollBack operations.
func (l versionedLoad) history(random *rand.Rand, operations, rollBack int) string {
	type client struct{ f, value, result string }
	var s script
	clients, state, version := make([]client, l.clients), "nil", 0
	for called, open := 0, 0; called < operations || open > 0; {
		process := random.IntN(len(clients))
		switch c := &clients[process]; {
		case c.f == "" && called < operations:
			if called, open = called+1, open+1; called == rollBack {
				version = version/8*2 + 1 // No version occurs twice.
			}
			*c = pick(random, client{f: "read", value: "nil"}, client{f: "write", value: fmt.Sprint(called % l.values)})
			s.line(process, "invoke", c.f, c.value)
		case c.f == "":
		case c.result != "":
			outcome := "ok"
			if random.Float64() < l.timeouts {
				outcome = "info"
			}
			s.line(process, outcome, c.f, c.result)
			*c, open = client{}, open-1
		case c.f == "read":
			c.result = state
		default:
			version += 2
			state, c.result = c.value, fmt.Sprint(version)
		}
	}
	return s.String()
}

func TestVersionsNeedLinearEffort(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 9))
	for _, load := range []versionedLoad{{50, 1e6, 0}, {50, 1e6, 0.2}, {400, 1e6, 0.1}, {50, 5, 0}} {
		for i, want := range []linear.Verdict{linear.Linearizable, linear.Violation} {
			_, report := judgeText(t, load.history(random, 1000, 700*i), Options{Returns: "version"},
				linear.Options{Timeout: 1, Limit: 1e8})
			assert.Equal(t, want, report.Verdict, "%v: %v", load, report)
			assert.Empty(t, report.Disagreement)
		}
	}
}

// The refusal may be due to any of the writes without a response, which are too many for a search.
func TestResultsDoNotHideViolation(t *testing.T) {
	operations := "write -1; cas [0 1] -> false"
	for i := range 300 {
		operations += fmt.Sprintf("; write %d -> info", i+1)
	}
	file, report := judgeText(t, sequential(operations+"; write -2; read -> -1"), Options{}, linearOnly)
	require.Equal(t, linear.Violation, report.Verdict, report)
	require.Contains(t, drawPage(t, file, report), "read")
}

// As in Maelstrom's workload, there are five values, so most attempts at a cas are refused.
func TestRefusalsOfManyClients(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 10))
	var text strings.Builder
	state := 0
	for now := range 1000 {
		old, next := random.IntN(5), random.IntN(5)
		fields := fmt.Sprintf(":f read :result %d", state)
		switch random.IntN(3) {
		case 0:
			fields, state = fmt.Sprintf(":f write :value %d", next), next
		case 1:
			if fields = fmt.Sprintf(":f cas :value [%d %d] :result %t", old, next, old == state); old == state {
				state = next
			}
		}
		fmt.Fprintf(&text, "{%s :call %d :return %d}\n", fields, now-random.IntN(25), now+random.IntN(25))
	}

	report := checkText(t, text.String(), Options{Initial: "0"})
	require.True(t, report.Passed(), report)
}
