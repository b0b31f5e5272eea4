package histories

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// The times are so coarse that many are equal, and all operations may have the same client.
func TestGeneratedDumpsAgreeWithPorcupine(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, input, output any) (bool, any) {
			if in := input.(registerInput); !in.Op {
				return true, in.Value
			}
			return output == state, state
		},
	}
	random := rand.New(rand.NewPCG(*seed, 6))
	passed := 0
	for range shortened(*generated) {
		operations := make([]porcupine.Operation, 1+random.IntN(8))
		for i := range operations {
			call := random.Int64N(6)
			operations[i] = porcupine.Operation{ClientId: random.IntN(2), Call: call, Return: call + random.Int64N(3),
				Input: registerInput{Op: true}, Output: random.IntN(2)}
			if random.IntN(2) == 0 {
				operations[i].Input, operations[i].Output = registerInput{Value: random.IntN(2)}, nil
			}
		}
		operations[0].Return = max(1, operations[0].Return) // A history whose times are all 0 is refused.
		dump, err := json.Marshal(operations)
		require.NoError(t, err)

		want := linear.Violation
		if porcupine.CheckOperations(model, operations) {
			want = linear.Linearizable
			passed++
		}
		require.Equal(t, want, checkText(t, string(dump), Options{}).Verdict, "%s", dump)
	}
	require.InDelta(t, 0.5, float64(passed)/float64(shortened(*generated)), 0.3)
}

func TestTimedOperations(t *testing.T) {
	const write = `{"f":"write","value":1,"call":1,"return":2}` + "\n"
	dump := func(input, output string) string {
		return `{"ClientId":0,"Call":1,"Return":2,"Input":` + input + `,"Output":` + output + "}\n"
	}
	for text, want := range map[string]string{
		write + `{"f":"read","value":1,"call":3,"return":4}`:                                      "LINEARIZABLE",
		write + `{"F":"read","Result":null,"Client":3,"Call":3,"Return":4}`:                       "f:2: no order",
		write + `{"f":"read","call":2,"return":4}`:                                                "shown as further clients: 1",
		`{:f :write :value 1 :result :ok :call -2.5 :return -2.25} {:f :read :call -2 :return 0}`: "f:1:59: no order",
		`{"f":"write","value":1,"call":1700000000000000001,"return":1700000000000000002}
		 {"f":"read","call":1700000000000000003,"return":1700000000000000004}`: "VIOLATION",
		`{"f":"write","value":1,"call":"2026-01-01T11:00:00+01:00","return":"2026-01-01T10:00:00.1Z"}
		 {"f":"read","call":"2026-01-01T10:00:00.2Z","return":"2026-01-01T10:00:01Z"}`: "VIOLATION",
		`{"f":"write","value":1,"call":1,"return":2,"error":"timeout"}{"f":"read","call":3,"return":4}
		 {"f":"read","result":1,"call":5,"return":6}`: "LINEARIZABLE",
		`{"f":"inc","result":1,"call":1,"return":2}{"f":"add","value":1,"result":1,"call":3,"return":4}`: "VIOLATION",

		write + `{"f":"read","call":3,"end":4}`:           "f:2: the checker does not understand the field end",
		write + `{"f":"read","call":3,"result":1}`:        "f:2: the operation has a response, but no return time",
		write + `{"f":"read","return":3}`:                 "f:2: operation has no call time",
		write + `{"f":"read","call":3.5,"return":3}`:      "f:2: the operation returns at 3, before its call at 3.5",
		write + `{"f":"read","call":"noon"}`:              "f:2: call noon must be a decimal number, or a time",
		write + `{"f":"read","call":3,"process":-1}`:      "f:2: the process of a client must be a name, or",
		write + `{"f":"read","call":3,"type":"invoke"}`:   "f:2: unknown type invoke",
		write + `{"value":1,"call":3}`:                    "f:2: operation has no f",
		write + `{"f":"read","call":3,"Call":4}`:          "f:2: duplicate field call",
		`[{"ClientId":0,"Kind":false,"Value":{},"Id":0}]`: "porcupine.Event",

		dump(`{"op":"Put","key":"k","value":"a"}`, `null`):           "LINEARIZABLE",
		dump(`{"Op":0,"Key":"k"}`, `"a"`):                            "VIOLATION",
		dump(`{}`, `{}`):                                             "Input is empty: encoding/json writes only the exported",
		dump(`{"Op":0,"Key":"k"}`, `{}`):                             "Output is empty",
		dump(`{"Op":0,"Key":"k"}`, `null`):                           "the get has no Output",
		dump(`{"Op":0,"Value":1}`, `1`):                              "Input is not of a known model",
		dump(`{"Op":4,"Key":"k"}`, `null`):                           "unknown Op 4: Op 0 is get",
		dump(`{"Op":0,"Key":"k","Value":"a"}`, `""`):                 "does not understand the argument of get",
		dump(`{"Op":1,"Key":"k","Value":"a"}`, `"b"`):                "does not understand the Output of put",
		dump(`{"Op":0,"Key":"k"}`, `{"Found":true}`):                 "does not understand the field Output.Found",
		dump(`{"Op":1,"Key":"k","Version":1}`, `{"Err":"ErrNoKey"}`): "LINEARIZABLE",
	} {
		require.Contains(t, outcomeOf(text, Options{}), want, text)
	}
	require.Contains(t, outcomeOf(write, Options{Order: "file"}), "--order file does not apply")
	require.Contains(t, outcomeOf(write, Options{Order: "clock"}), `unknown order "clock"`)
}

func TestHistoryInSeveralFiles(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
		return path
	}
	writer := write("history.json", `{"f":"write","value":1,"call":1,"return":2}`)
	reader := write("other.json", "\n"+`{"f":"read","call":3,"return":4}`)
	write("idle.json", "")
	write("server.log", "started\n")

	report := checkPath(t, dir)
	require.Equal(t, linear.Violation, report.Verdict)
	require.Equal(t, reader+":2", report.Counterexample.Where)
	require.Contains(t, report.Smallest.String(), writer+":1 ")
	require.Contains(t, report.Notes, "left out: 1 file without operations: server.log")

	events := write("events.edn", "{:process 0 :type :invoke :f :read :time 1}")
	for want, paths := range map[string][]string{
		"is given twice": {writer, reader, writer}, "is a directory": {writer, dir},
		"check it alone":                  {writer, write("own.ndjson", ownHeader)},
		"the format differs from that of": {writer, events},
		"pass --order time":               {events, write("more.edn", "{:process 1 :type :invoke :f :read :time 1}")},
	} {
		_, err := ReadFiles(paths, Options{})
		require.ErrorContains(t, err, want)
	}
}

func TestDamagedFileOfDirectoryIsRejected(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "0.log"), []byte(`{"f":"read","call":1,"return":2}`), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "1.log"), []byte(`ad","call":1,"return":2}`), 0o644))
	_, err := Read(dir, Options{})
	require.ErrorContains(t, err, "1.log:1: not a history in a known format")
}

// Harnesses write their events client by client, or both events of an operation when it returns.
// The file's order must then never yield another verdict than the times.
func TestGeneratedMisorderedFilesAreNotMisjudged(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 7))
	register, withheld := objects[0], 0
	for i := range shortened(*generated) {
		g := register.generate(random)
		calls := g.shuffledCalls()
		slices.SortFunc(calls, func(a, b timedCall) int { return a.end - b.end })
		if i%2 == 0 {
			slices.SortStableFunc(calls, func(a, b timedCall) int { return a.process%3 - b.process%3 })
		}
		text := jepsenEvents(calls)
		if i%4 > 1 {
			text = ownEvents(calls)
		}

		byTime := checkText(t, text, Options{Order: "time", Partial: true})
		if byTime.Answered == 0 {
			continue
		}
		require.Equal(t, register.linearizable(g.lines), byTime.Passed(), text)
		if report := checkText(t, text, Options{Partial: true}); report.Verdict != byTime.Verdict {
			require.Equal(t, linear.Unknown, report.Verdict, text)
			require.Contains(t, report.Reason, "pass --order time")
			require.NotEqual(t, linear.Unknown, checkText(t, text, Options{Order: "file", Partial: true}).Verdict)
			withheld++
		}
	}
	require.Greater(t, withheld, 10)
}

func jepsenEvents(calls []timedCall) string {
	var b strings.Builder
	for _, c := range calls {
		const format = "{:process %d :type :%s :f :%s :value %s :time %d}\n"
		fmt.Fprintf(&b, format, c.process, "invoke", c.f, edn(c.value), c.begin)
		fmt.Fprintf(&b, format, c.process, c.outcome, c.f, edn(c.result), c.end)
	}
	return b.String()
}

func ownEvents(calls []timedCall) string {
	text := strings.Replace(ownHeader, `"initial":"0"`, `"initial":"nil"`, 1)
	for _, c := range calls {
		input, output := "read", edn(c.result)
		if c.f == "write" {
			input, output = "write "+edn(c.value), "ok"
		}
		const format = `{"event":%q,"time":%d,"client":%d,"seq":1,"node":"",%q:%q}` + "\n"
		text += fmt.Sprintf(format, "call", c.begin, c.process+1, "input", input)
		if c.outcome == "ok" {
			text += fmt.Sprintf(format, "return", c.end, c.process+1, "output", output)
		}
	}
	return text
}

func drawPage(t *testing.T, file *File, report *linear.Report) string {
	path := filepath.Join(t.TempDir(), "page.html")
	require.NoError(t, linear.Visualize(file.History, report, path))
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(page)
}

// The fault begins before the operations that are drawn.
func TestPageShowsFaultsAndNodes(t *testing.T) {
	for _, text := range []string{
		`{:process :nemesis :type :info :f :pause :value "<b>all"} {:process :nemesis :type :info :f :pause :value "<b>all"}
		 {:process 0 :type :invoke :f :enqueue :value 1 :node n1} {:process 0 :type :ok :f :enqueue}
		 {:process 1 :type :invoke :f :drain} {:process 1 :type :ok :f :drain :value [] :node n2}`,
		`{"f":"dequeue","call":4,"return":5,"node":"n2"} {"f":"enqueue","value":1,"call":2,"return":3,"node":"n1"}
		 {"process":"nemesis","f":"pause","value":"<b>all","call":1}`,
	} {
		file, report := judgeText(t, text, Options{}, linear.Options{})
		require.Equal(t, linear.Violation, report.Verdict)

		page := drawPage(t, file, report)
		require.Equal(t, 1, strings.Count(page, `"Description":"pause"`))
		require.Contains(t, page, `"n1: enqueue 1`)
		require.Contains(t, page, `"n2: dequeue`)
		// Porcupine shows the details as text, so they need only the escapes of JSON.
		require.Contains(t, page, `pause \u003cb\u003eall`)
		require.NotContains(t, page, "<b>all")
	}
}
