package histories

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/linear"
	"multipaxos/internal/testutil/saveas"
	"multipaxos/internal/testutil/testenv"
)

var (
	generated = flag.Int("histories", 600, "number of random histories in the TestGenerated tests")
	seed      = flag.Uint64("seed", 1, "seed of the random histories")
)

// shortened returns half of a number of histories under -short.
func shortened(histories int) int {
	if !testenv.AtLeast(testenv.CI) {
		return histories / 2
	}
	return histories
}

// Random histories of each model must get the verdict that their generator knows, and the same
// explanation in each format.
func TestGeneratedHistoriesInEachFormat(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 2))
	count, most := map[string]int{}, shortened(*generated)
	for i := range most {
		model := models[i%len(models)].name
		g := generate(random, model, 2+random.IntN(60))
		want, how := linear.Linearizable, ""
		if random.IntN(2) == 0 {
			if how = g.injectViolation(); how != "" {
				want = linear.Violation
			}
		}
		found := ""
		for _, format := range []string{"edn", "json", "lines"} {
			text := map[string]func() string{"edn": g.edn, "json": g.json, "lines": g.tabs}[format]()
			options := Options{Partial: true} // A short history may have no successful read.
			if model == "set" || model == "unordered-queue" || model == "bank-with-debts" {
				options.Model = model
			}
			if g.first == 0 && model != "mutex" {
				options.Initial = "0"
			} else if strings.HasPrefix(model, "bank") {
				options.Initial = "{0 10 1 10 2 10 3 10}"
			}
			file, err := Parse("history."+format, []byte(text), options)
			if err != nil { // A short history may have no operation, or no initial balances.
				require.Regexp(t, `no client operations|every operation|initial balances|no request`, err.Error())
				count["refused"]++
				continue
			}
			report, err := file.Judge(linear.Options{})
			require.NoError(t, err)
			if report.Answered == 0 {
				continue
			}
			require.Equal(t, want, report.Verdict, "history %d, %s, %s, %s:\n%v\n%s", i, format,
				model, how, report, text)
			if how != "" {
				require.NotNil(t, report.Smallest, "history %d: %v", i, report)
				wrong := fmt.Sprint(report.Counterexample.Want, report.Counterexample.Found, len(report.Smallest.Operations))
				require.True(t, found == "" || found == wrong, "history %d, %s: %s, but %s\n%s", i,
					format, wrong, found, text)
				found = wrong
			}
			count[format+" "+model+" "+want.String()]++
			count[how]++
		}
	}
	for _, m := range models {
		for _, format := range []string{"edn", "json", "lines"} {
			require.Positive(t, count[format+" "+m.name+" linearizable"], "%s %s %v", format, m.name, count)
			require.Positive(t, count[format+" "+m.name+" violation"], "%s %s %v", format, m.name, count)
		}
	}
	require.Less(t, count["refused"], most/10)
	t.Log(count)
}

// The directories of testdata are named after the verdict of their histories.
func TestSampleHistories(t *testing.T) {
	for _, verdict := range []linear.Verdict{linear.Linearizable, linear.Violation} {
		paths, err := filepath.Glob(filepath.Join("testdata", verdict.String(), "[^.]*"))
		require.NoError(t, err)
		require.NotEmpty(t, paths)
		for _, path := range paths {
			var options Options
			if strings.HasSuffix(path, "debts.edn") {
				options = Options{Model: "bank-with-debts"}
			}
			report := checkPathWith(t, path, options)
			require.Equal(t, verdict, report.Verdict, "%s: %v", path, report)
		}
	}
}

// If the operations fit several models, their values decide.
func TestModelSelection(t *testing.T) {
	for file, want := range map[string]string{
		"violation/queue.edn":               "queue",
		"violation/lost-element.edn":        "set",
		"linearizable/counters.edn":         "counter",
		"linearizable/concurrent-write.edn": "register",
	} {
		content, err := os.ReadFile(filepath.Join("testdata", filepath.FromSlash(file)))
		require.NoError(t, err)
		require.Equal(t, want, checkText(t, string(content), Options{}).Machine, file)
		// The other model gives the opposite verdict.
		if other := map[string]string{"queue": "unordered-queue"}[want]; other != "" {
			before, after := checkText(t, string(content), Options{}).Verdict,
				checkText(t, string(content), Options{Model: other}).Verdict
			require.NotEqual(t, before, after, file)
		}
	}
}

// This test covers rare operations, and the spellings that other systems use.
func TestOperationSpellings(t *testing.T) {
	for run, right := range map[string]bool{
		"inc nil; inc 4; dec 2; decrement nil; read 2": true, "inc nil; dec nil; read 2": false,
		"dec -2; dec 1; read 1":            true,
		"add 1; add 2; remove 1; read [2]": true, "add 1; add 2; remove 1; read [2 1]": false,
		"enqueue 1; enqueue 2; enqueue 3; dequeue 1; drain [2 3]": true,
		"enqueue 1; enqueue 2; drain [1]; dequeue 1":              false,
		"enqueue 1; drain [1 2]":                                  false, "enqueue 1; drain []": false,
		"enqueue 1; enqueue 2; drain [2 1]": false, "enqueue 1; dequeue nil": false,
		"write [k 1]; cas [k 1 2]; cas [k [2 3]]; read [k 3]": true, "write [k 1]; cas [k 1 2]; read [k 1]": false,
		"write [k 1]; cas [k 2 1]; read [k 1]":  false,
		"get [k nil]; put [k 0x1F]; get [k 31]": true, "put [k 1/3]; get [k 1/3]": true,
		`put [k ^{:a 1} [\\a]]; get [k [\\b]]`: false,
	} {
		text := ""
		for o := range strings.SplitSeq(run, "; ") {
			f, value, _ := strings.Cut(o, " ")
			invoked := value
			if reads := map[string]string{"read": "nil", "get": "nil", "dequeue": "nil",
				"drain": "nil"}; reads[f] != "" {
				if invoked = "nil"; strings.HasPrefix(value, "[k") {
					invoked = "[k nil]"
				}
			}
			text += fmt.Sprintf(
				"{:process 0, :type :invoke, :f :%s, :value %s}\n{:process 0, :type :ok, :f :%[1]s, :value %[3]s}\n",
				f, invoked, value)
		}
		report := checkText(t, text, Options{})
		require.Equal(t, right, report.Passed(), "%s: %v", run, report)
	}
}

func checkText(t *testing.T, text string, o Options) *linear.Report {
	t.Helper()
	_, report := judgeText(t, text, o, linear.Options{})
	return report
}

// judgeText reads a valid history, and judges it within the given limits.
func judgeText(t *testing.T, text string, o Options, limits linear.Options) (*File, *linear.Report) {
	t.Helper()
	file, err := Parse("f", []byte(text), o)
	require.NoError(t, err, text)
	report, err := file.Judge(limits)
	require.NoError(t, err)
	return file, report
}

// Each interpretation rule has a linearizable history that would be a violation without the rule.
// Editing the text simulates a checker that lacks it.
func TestEachRuleIsNeeded(t *testing.T) {
	for _, test := range []struct{ file, old, new string }{
		// A failed write takes effect.
		{"rule1-failed.edn", ":type :fail", ":type :ok"},
		// A read without a response returns nil.
		{"rule2-unanswered-read.edn", ":type :info, :f :read, :value nil, :error :timeout", ":type :ok, :f :read"},
		// A timed-out write takes effect before its timeout.
		{"rule3-late-write.edn", ":type :info, :f :write", ":type :ok, :f :write"},
		// A timed-out write never takes effect.
		{"rule3-late-write.edn", ":type :info, :f :write", ":type :fail, :f :write"},
		{"rule5-order.edn", "(?s)(.*:time 200}\n)(.*)", "$2$1"}, // Records are sorted by timestamp.
		// Concurrent operations are ordered by invocation.
		{"concurrent-write.edn", "(?s)(:value 1}\n)(.*?)({:process 0, :type :ok[^\n]*\n)", "$1$3$2"},
	} {
		content, err := os.ReadFile(filepath.Join("testdata", "linearizable", test.file))
		require.NoError(t, err)
		require.Equal(t, linear.Linearizable, checkText(t, string(content), Options{}).Verdict, test.file)
		changed := regexp.MustCompile(test.old).ReplaceAllString(string(content), test.new)
		require.NotEqual(t, string(content), changed, test.file)
		report := checkText(t, changed, Options{Order: "file"})
		require.Equal(t, linear.Violation, report.Verdict, "%s: %s", test.file, changed)
	}
}

// Hundreds of pending writes must not make the search give up, unless their values are read.
func TestUnseenWritesAreLeftOut(t *testing.T) {
	var unseen, seen strings.Builder
	for i := range 300 {
		write := fmt.Sprintf("{:process %d, :type :invoke, :f :write, :value %d}\n", i, 1000+i)
		unseen.WriteString(write)
		seen.WriteString(write + fmt.Sprintf("{:process %d, :type :invoke, :f :cas, :value [%d %d]}\n", 1000+i,
			1000+i, 1000+(i+1)%300))
	}
	read := "{:process 999, :type :invoke, :f :read} {:process 999, :type :ok, :f :read, :value 7}\n"
	report := checkText(t, "{:process 998, :type :invoke, :f :write, :value 7}\n"+unseen.String()+read, Options{})
	require.Equal(t, linear.Linearizable, report.Verdict, report)
	require.Contains(t, report.String(), "left out: 300 unanswered writes: nobody saw the value")
	file,
		err := Parse("f", []byte("{:process 998, :type :invoke, :f :write, :value 7}\n"+seen.String()+read), Options{})
	require.NoError(t, err)
	report, err = file.Judge(linear.Options{Timeout: 100 * time.Millisecond, MaxPartition: 1})
	require.NoError(t, err)
	require.Equal(t, linear.Unknown, report.Verdict)
	require.Contains(t, report.Reason,
		"602 operations are open at once, 601 are never answered. That is more than a search can hold")
	require.NotContains(t, report.Reason, "--timeout")
	require.NotContains(t, report.String(), "left out")
}

const ownHeader = `{"version":2,"format":"multipaxos-history","machine":"register","initial":"0","seed":0}` + "\n"

func TestInvalidInput(t *testing.T) {
	const etcdGet = `{"ClientId": 1, "Call": 5, "Return": 6, "Input": {"Type": "range", "Range": {"Start": "a"}}, `
	invoke, ok := "{:process 0, :type :invoke, :f :write, :value 1}\n", "{:process 0, :type :ok, :f :write, :value 1}\n"
	for _, test := range []struct{ text, message string }{
		{"", "f:1: the file is empty"},
		{" \r\n", "f:1: the file is empty"},
		{"\ufeff", "f:1: the file is empty"},
		{"{\x00:\x00", "f:1: this is not a text file: unpack it, or save it as UTF-8"},
		{"\x1f\x8b\b\x00", "f:1: this is not a text file"},
		{"PK\x03\x04\x14\x00 INFO jepsen.util - 0\t:invoke\t:read\tnil\n", "f:1: this is not a text file"},
		{saveas.CR("; mine\n" + invoke + ok), "f:1: lines end in a carriage return alone"},
		{saveas.Variants(invoke + ok + "}\n")["UTF-16BE"], "f:3: "},
		{invoke + "{:value \"\xe9\"}", "f:2: the line is not UTF-8"},
		{"process,type,f,value\n0,invoke,read,\n",
			"f:1: not a history in a known format: it starts with \"process,type"},
		{ownHeader + `{"event":"call","time":0,"client":1,"seq":1,"node":"","input":"write 1"}` + "\n",
			"f:2: machine register does not support the operation"},
		{"schedule 1\nmachine kv\n", "f:1: this is a schedule: verify it with 'check replay f'"},
		{`{"format":"multipaxos-trace","version":1}` + "\n", "f:1: this is a trace: verify it with 'check trace f'"},
		{`{"format":"other","version":1}` + "\n", `f:1: unknown format "other"`},
		{"[" + invoke + ok, "f:1: unterminated list"},
		{invoke + ok[:20], "f:2: unterminated map"},
		{invoke + `{:process 0, :type :ok, :f :write, :value "1}`, "f:2: unterminated string"},
		{invoke + "{:process 0, :type}", "f:2: map key :type has no value"},
		{"{:process 0, :type :invoke, :f :write, :value 010}", `f:1: ambiguous or invalid number "010"`},
		{invoke + "{:type :ok, :f :write}", "f:2: operation has no process"},
		{invoke + "{:process 0, :f :write}", "f:2: operation has no type"},
		{invoke + "7", "f:2: operation 7 is not a map"},
		{invoke + "[" + ok + "]", "either all in one list or all at the top level"},
		{invoke + strings.Replace(ok, ":ok", ":done", 1), `f:2: unknown type "done"`},
		{ok, "f:1: ok of process 0, which has no open invocation"},
		{invoke + invoke, "f:2: process 0 invokes write, but its write of line 1 is still open"},
		{invoke + strings.Replace(ok, ":write", ":read", 1),
			"f:2: process 0 completes read, but it invoked write at line 1"},
		{invoke + strings.Replace(ok, ":value 1", ":value 2", 1),
			"f:2: response 2 must be nil or repeat the invocation's 1"},
		{strings.Replace(invoke, ":process 0", ":process -1", 1), "f:1: invalid process number -1"},
		{`{"process": "c1", "type": "invoke", "f": "kill"}`, "process c1 invokes none that a model has"},
		{"{:process :nemesis, :type :info, :f :start}", "f:1: the history has no client operations"},
		{strings.Replace(invoke, ":write", ":push", 1),
			"f:1: no model supports the operations push; the models are register (read write"},
		{`{"f": "write", "key": "a", "value": 1, "call": 1, "return": 2}` + "\n" +
			`{"f": "write", "value": "red", "call": 3, "return": 4}`, "f:2: write has no field key"},
		{strings.Replace(invoke, ":write", ":cas", 1), "f:1: cas requires [old new], not 1"},
		{"{:process 0, :type :invoke, :f :read, :value [x nil]} {:process 1, :type :invoke, :f :read}",
			"f:1: operations with and without keys are mixed"},
		{"{:process 0, :type :invoke, :f :read, :value [x nil]}\n{:process 0, :type :ok, :f :read, :value 3}",
			"f:2: response 3 is not of the form [:x value]"},
		{"{:process 0, :type :invoke, :f :read, :value [x nil]}\n{:process 0, :type :ok, :f :read, :value [y 3]}",
			"f:2: response [y 3] is not"},
		{"{:process 0, :type :invoke, :f :transfer, :value 3}",
			"f:1: invalid transfer 3"},
		{"{:process 0, :type :invoke, :f :transfer, :value {:from 1 :to 2 :amount 3}}",
			"f:1: no read shows the initial balances"},
		{"{:process 0, :type :invoke, :f :txn, :value 3}", "f:1: transaction 3 is not a list of steps"},
		{"{:process 0, :type :invoke, :f :txn, :value [[:inc x 1]]}", "f:1: invalid step [inc x 1]"},
		{"INFO jepsen.util - 0\t:invoke\t:write\t3\nINFO jepsen.util - O\t:ok\t:write\t3\n",
			`f:2: malformed line "INFO`},
		{"0\t:fail\t:write\t3\t:down\n1\t:inv",
			"f:2: malformed line \"1"},
		{"0\t:invoke\t:write\t3\nhello\n",
			`f:2: malformed line "hello"`},
		{"{" + strings.Repeat(":a [", 200), "f:1: values are nested more than 100 deep"},
		{"{:a " + strings.Repeat("#tag ", 200), "f:1: values are nested more than 100 deep"},
		{"{:a " + strings.Repeat("^", 200), "f:1: values are nested more than 100 deep"},
		{"{:a 1 " + strings.Repeat("#_", 200), "f:1: values are nested more than 100 deep"},
		{strings.Replace(invoke, ":write", `"a\nLINEARIZABLE"`, 1), `operations a\nLINEARIZABLE;`},
		{`{"process": 0, "type": invoke}`, `f:1: invalid JSON value "invoke"`},
		{`{"ClientId": 1, "Call": 5}`,
			"f:1: operation has no field Return"},
		{strings.Replace(etcdGet, "6", `"6"`, 1) + `"Output": {}}`, `f:1: Return must be an integer, not "6"`},
		{strings.Replace(etcdGet, "6", "4", 1) + `"Output": {}}`,
			"f:1: the operation returns at 4, before its call at 5"},
		{`{"ClientId": 1, "Call": 5, "Call": 6}`, "f:1: duplicate field Call"},
		{strings.Replace(invoke, "}", " :value 2}", 1), "f:1: duplicate field value"},
		{etcdGet + `"Output": {"Revision": 1}}`, "f:1: Output has no field Range"},
		{strings.Repeat(etcdGet+`"Output": {"Error": "timeout"}}`+"\n", 2),
			"f:2: client 1 calls at 5, but its call of line 1 ends at 6"},
		{`{"ClientId": 1, "Call": 5, "Return": 6, "Input": {"Type": "watch"}}`,
			"f:1: unknown request type watch"},
		{`{"ClientId": 1, "Call": 5, "Return": 6, "Input": {"Type": "defragment"}}`,
			"f:1: the report has no request that reads or changes the store"},
		{"JEPSEN\x00\x00\x00\x01\xff",
			"f:1: this is a binary Jepsen test file"},
	} {
		file, err := Parse("f", []byte(test.text), Options{})
		if err == nil {
			_, err = file.Judge(linear.Options{})
		}
		require.ErrorContains(t, err, test.message, "%q", test.text)
		require.NotContains(t, err.Error(), "\n")
	}
	for _, test := range []struct {
		options Options
		message string
	}{
		{Options{Model: "stack"},
			`unknown model "stack": must be one of register, cas-register`},
		{Options{Model: "mutex"},
			"f:1: model mutex does not support write, only acquire, release"},
		{Options{Model: "kv"}, "f:1: model kv requires operations with keys"},
		{Options{Initial: "1 2"}, "contains more than one value"},
		{Options{Initial: "{"}, "--initial:1: unterminated map"},
	} {
		_, err := Parse("f", []byte(invoke), test.options)
		require.ErrorContains(t, err, test.message)
	}
	_, err := Read(t.TempDir(), Options{})
	require.ErrorContains(t, err, "directory has no client-*/operations.json")
}

func TestOperationWithTooManyValues(t *testing.T) {
	r := newReader("f", "[a a a]", new(intake))
	r.count = maxValues - 3
	require.EqualError(t, catch(func() { r.value() }), "f:1: operation contains more than 4194304 values")
}

func catch(parse func()) (err error) {
	defer rescue.Caught(&err)
	parse()
	return nil
}

// Saving a file in an editor must not change its verdict or its operations.
func TestLineEndingsAndBOM(t *testing.T) {
	for _, verdict := range []string{"linearizable", "violation"} {
		paths, err := filepath.Glob(filepath.Join("testdata", verdict, "[^.]*.*"))
		require.NoError(t, err)
		for _, path := range paths {
			content, err := os.ReadFile(path)
			require.NoError(t, err)
			text, want := string(content), checkText(t, string(content), Options{})
			variants := saveas.Variants(text)
			variants["blank last lines"] = text + "\n\r\n \n"
			variants["no last newline"] = strings.TrimSuffix(text, "\n")
			for name, changed := range variants {
				found := checkText(t, changed, Options{})
				require.Equal(t, []any{want.Verdict, want.Operations, want.Answered},
					[]any{found.Verdict, found.Operations, found.Answered}, "%s: %s", path, name)
			}
		}
	}
}

func TestInitialState(t *testing.T) {
	read := "{:process 0, :type :invoke, :f :read} {:process 0, :type :ok, :f :read, :value %s}"
	for _, test := range []struct {
		answer, initial string
		verdict         linear.Verdict
	}{
		{"nil", "", linear.Linearizable}, {"0", "", linear.Unknown}, {"0", "0", linear.Linearizable}, {"5", "", linear.Violation},
		{"5", "5", linear.Linearizable}, {"0", "nil", linear.Violation}, {`"a b"`, `"a b"`, linear.Linearizable},
	} {
		report := checkText(t, fmt.Sprintf(read, test.answer), Options{Initial: test.initial})
		require.Equal(t, test.verdict, report.Verdict, "%v %v", test, report)
		require.Equal(t, report.Passed(), report.Counterexample == nil, report)
	}
	txn := "{:process 0, :type :invoke, :f :txn, :value [[:r x nil] [:r y nil]]} {:process 0, :type :ok, :f :txn, :value [[:r x 1] [:r y 2]]}"
	require.Equal(t, linear.Linearizable, checkText(t, txn, Options{Initial: "{x 1 y 2}"}).Verdict)
	require.Equal(t, linear.Linearizable, checkText(t, txn, Options{Initial: `{"x": 1, "y": 2}`}).Verdict)
	require.Equal(t, linear.Violation, checkText(t, txn, Options{Initial: "1"}).Verdict)
	balances := strings.ReplaceAll(fmt.Sprintf(read, "{a 5, b 5}"), ":read}", ":read, :value nil}")
	require.Equal(t, linear.Linearizable, checkText(t, balances, Options{Initial: "{b 5 a 5 c 0}"}).Verdict)
	require.Equal(t, linear.Violation, checkText(t, balances, Options{Initial: "{b 6 a 4}"}).Verdict)
}

func FuzzParse(f *testing.F) {
	paths, _ := filepath.Glob(filepath.Join("testdata", "*", "[^.]*.*"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		file, err := Parse("f", content, Options{})
		if err != nil {
			return
		}
		if len(file.History.Events) < 50 {
			_, _ = file.Judge(linear.Options{Timeout: 100 * time.Millisecond, MaxPartition: 1})
		}
	})
}

func TestUnansweredReadsDoNotSelectTheBank(t *testing.T) {
	file, err := Parse("f", []byte("{:process 0 :type :invoke :f :read}\n{:process 0 :type :info :f :read}"),
		Options{Initial: "0"})
	require.NoError(t, err)
	require.Equal(t, "register", file.Model)
}

func TestLogIsRecognizedByItsStructure(t *testing.T) {
	content, err := os.ReadFile("testdata/violation/complete.log")
	require.NoError(t, err)
	for _, edit := range [][2]string{
		{"jepsen.print:", "jepsen.util -"}, {"jepsen.print:", "ops"}, {"2026", "[2026"}, {"\t", "  "}, {"reset", "\xff"},
	} {
		report := checkText(t, strings.ReplaceAll(string(content), edit[0], edit[1]), Options{})
		require.Equal(t, linear.Violation, report.Verdict, edit)
		require.Equal(t, 4, report.Operations, edit)
	}
}

func TestReportNamesFailedWrite(t *testing.T) {
	for _, test := range []struct{ write, value, read, argument, result string }{
		{"write", "7", "read", "nil", "7"}, {"cas", "[k [nil 7]]", "read", "[k nil]", "[k 7]"},
		{"add", "7", "read", "nil", "#{7}"}, {"enqueue", "7", "drain", "nil", "[7]"},
		{"txn", "[[:append k 7]]", "txn", "[[:r k nil]]", "[[:r k [7]]]"},
	} {
		var s script
		s.do(0, test.write, test.value, "fail", "nil")
		s.do(0, test.write, strings.NewReplacer("k", "other", "7", "8").Replace(test.value), "fail", "nil")
		s.do(1, test.read, test.argument, "ok", test.result)
		require.Contains(t, checkText(t, s.String(), Options{}).String(),
			"7 is the value of the "+test.write+" at line 1, which failed at line 2; if its outcome")
	}

	var s script
	s.do(0, "read", "nil", "ok", "7")
	s.do(0, "write", "7", "fail", "7")
	require.Contains(t, checkText(t, s.String(), Options{}).String(), "failed at line 4; it began after")
}

func TestLongReportShowsShortestCycle(t *testing.T) {
	testenv.Need(t, testenv.CI)
	var s script
	items := ""
	for i := range 40 { // The last two transactions depend on all of these.
		step := fmt.Sprintf("[[:append x %d]]", i)
		s.do(0, "txn", step, "info", step)
		items += fmt.Sprint(" ", i)
		s.do(0, "txn", "[[:r x nil]]", "ok", "[[:r x ["+items+"]]]")
	}
	s.line(1, "invoke", "txn", "[[:r x nil] [:w y 1]]")
	s.do(2, "txn", "[[:r y nil] [:append x 99]]", "ok", "[[:r y nil] [:append x 99]]")
	s.line(1, "ok", "txn", "[[:r x ["+items+"]] [:w y 1]]")
	require.Equal(t, `a shortest cycle, in which each transaction must precede the next:
  line 162-163     client 2    [r y] [append x 99] -> nil
    it read nil from key y, which the next overwrote
  line 161-164     client 1    [r x] [w y 1] -> [0 1 2 3 4 … 40 in all]
    it read key x without the 99 that the next appended`, checkText(t, s.String(), Options{}).Smallest.String())
}

func TestRecordOfUnknownShapeGetsAValidExample(t *testing.T) {
	_, err := Parse("f", []byte(`{"client":1,"f":"put","key":"x","value":"a","start":1,"end":2}`), Options{})
	require.ErrorContains(t, err, "f:1: operation has neither call nor type")
	_, example, _ := strings.Cut(err.Error(), "a valid line is ")
	_, err = Parse("f", []byte(example), Options{})
	require.NoError(t, err)
}

func TestDirectoryIsReadInEverySavedForm(t *testing.T) {
	const write = `{"f": "write", "value": 1, "call": 1, "return": 2}` + "\n"
	const staleRead = `{"f": "read", "value": null, "call": 3, "return": 4}` + "\n"
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.json"), []byte(write), 0o644))
	for name, saved := range saveas.Variants(staleRead) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "b.ndjson"), []byte(saved), 0o644))
		f, err := Read(dir, Options{})
		require.NoError(t, err, name)
		require.Len(t, f.History.Events, 4, name)
	}
}
