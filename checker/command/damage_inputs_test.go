package command

// This file has the failing inputs that damage_test.go damages. Most contain a read of 777, which
// nobody wrote, so that no change of one value can make them right.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/tlc/replay"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
)

// A failingInput makes check verify exit with 1.
type failingInput struct {
	name string
	kind filekind.Kind
	// write fills the directory "in", and returns the files to damage. For a kind of file, the only
	// such file is the input.
	write func(t *testing.T) (files []string)
	// isWhole reports whether a damaged file is an input of its own, which may pass. It may be nil.
	isWhole func(damage string, before, after []byte) bool
}

// failingInputs must be called in the project's tree.
func failingInputs(t *testing.T) []failingInput {
	stuckSchedule := projectFile(t, "fuzz/runs/testdata/outbid.txt")
	flawedBehavior := projectFile(t, "checker/tlc/replay/testdata/flaws/S2.ndjson")
	return []failingInput{
		{"edn", filekind.OtherHistory, oneFile("; first part\n" + events(ednEvent, rightValues) + "; second part\n" +
			events(ednEvent, wrongValues)), isWholeEDN},
		{"json", filekind.OtherHistory, oneFile(timedWriter + timedReader), isCutAtLineEnd},
		{"text", filekind.OtherHistory, oneFile(events(textEvent, rightValues) + ":nemesis\t:info\t:start\tnil\n" +
			events(textEvent, wrongValues)), isWholeLog},
		{"log", filekind.OtherHistory, oneFile(events(logPrefix+textEvent, rightValues) + logPrefix + "Waiting\n" +
			events(logPrefix+textEvent, wrongValues)), isWholeLog},
		{"history", filekind.History, writeWrongResponse, isCutAtLineEnd},

		{"clients", filekind.HistoryFolder,
			besideWriter("client-1.json", timedWriter, "client-2.json", timedReader), isCutAtLineEnd},
		{"client directories", filekind.HistoryFolder, besideWriter("client-1/operations.json", timedWriter,
			"client-2/operations.json", timedReader), isCutAtLineEnd},
		{"etcd", filekind.HistoryFolder, besideWriter("client-1/operations.json", etcdPut+etcdGet(1, 3, "1"),
			"client-2/operations.json", etcdGet(2, 5, "777")), isCutAtLineEnd},
		{"store", filekind.Histories, writeStore, isWholeEDN},

		{"trace", filekind.Trace, func(t *testing.T) []string {
			playInto(t, 0, addition)
			return []string{putFile(t, "in/trace.ndjson", dropPromiseWrite(t, textOf(t, "in/trace.ndjson")))}
		}, nil},
		{"run with a wrong response", filekind.Run, writeWrongResponse, isCutAtLineEnd},
		{"run with a failed verdict", filekind.Run, func(t *testing.T) []string {
			playInto(t, 1, addition+"\nexpect no chosen slot=2")
			return []string{"in/verdict.json", "in/trace.ndjson"}
		}, nil},
		{"run without a trace", filekind.HistoryFolder, func(t *testing.T) []string {
			playInto(t, 1, addition+"\ninject N3->N2 Stalled\nleave all\nexpect no chosen slot=2")
			return []string{"in/summary.txt", "in/history.ndjson"}
		}, nil},
		{"journal of one node", filekind.Journals, staleJournals(1), isTornJournal},
		{"journals of three nodes", filekind.Journals, staleJournals(3), isTornJournal},

		{"scenario", filekind.Scenario, oneFile("# Two blocks.\n\ncluster 3\nquietly bootstrap\n----\n\n# A call.\n" +
			"invoke N1 c1#1 \"add x 5\"\nquietly settle\n# Its response.\nexpect answer c1#1 \"x=777\"\n----\n"),
			isWholeScenario},
		{"schedule", filekind.Schedule, oneFile(stuckSchedule), differsOnlyInAmounts},
		{"saved run", filekind.SavedRun, func(t *testing.T) []string {
			writeStuckRuns(t, stuckSchedule)
			return oneFile(textOf(t, "stuck.txtar"))(t)
		}, nil},
		{"behavior", filekind.Behaviour, func(t *testing.T) []string {
			text := replaceOnce(t, flawedBehavior, `multipaxos replay \d+`, replay.Format)
			return oneFile(replaceOnce(t, text, `active \|-> FALSE`, "active |-> TRUE"))(t)
		}, nil},
		{"fuzz input", filekind.FuzzInput, func(t *testing.T) []string {
			failRuns(t, always)
			return oneFile("go test fuzz v1\n[]byte(\"abc\")\n")(t)
		}, nil},
	}
}

// The formats of an event take its process, its type, its function and its value.
const (
	ednEvent  = "{:process %d, :type :%s, :f :%s, :value %v}\n"
	textEvent = "%d\t:%s\t:%s\t%v\n"
	logPrefix = "2026-01-05 11:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "
)

// Each pair is a value that is written, and the value that is read next.
var (
	rightValues = [][2]int{{1, 1}, {2, 2}}
	wrongValues = [][2]int{{3, 777}, {4, 4}}
)

func events(format string, values [][2]int) (text string) {
	for _, v := range values {
		text += fmt.Sprintf(format, 0, "invoke", "write", v[0]) + fmt.Sprintf(format, 0, "ok", "write", v[0]) +
			fmt.Sprintf(format, 1, "invoke", "read", "nil") + fmt.Sprintf(format, 1, "ok", "read", v[1])
	}
	return text
}

const (
	timedWriter = `{"process": 0, "f": "write", "value": 1, "call": 1, "return": 2}
{"process": 0, "f": "read", "result": 1, "call": 3, "return": 4}
`
	timedReader = `{"process": 1, "f": "read", "result": 1, "call": 5, "return": 6}
{"process": 1, "f": "read", "result": 777, "call": 7, "return": 8}
`
	etcdPut = `{"ClientId": 1, "Input": {"Type": "txn", "Txn": {"OperationsOnSuccess": [{"Type": "put-operation", ` +
		`"Put": {"Key": "k", "Value": {"Value": "1"}}}]}}, "Call": 1, ` +
		`"Output": {"Txn": {"Results": [{}]}, "Revision": 2}, "Return": 2}` + "\n"
)

func etcdGet(client, call int, value string) string {
	return fmt.Sprintf(`{"ClientId": %d, "Input": {"Type": "range", "Range": {"Start": "k"}}, "Call": %d, `+
		`"Output": {"Revision": 2, "Range": {"KVs": [{"Key": "k", "Value": {"Value": %q}, "ModRevision": 2, `+
		`"Version": 1}], "Count": 1}}, "Return": %d}`+"\n", client, call, value, call+1)
}

// putBelow writes a file, and creates its directories.
func putBelow(t *testing.T, path, text string) string {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	return putFile(t, path, text)
}

func oneFile(text string) func(*testing.T) []string {
	return func(t *testing.T) []string { return []string{putBelow(t, "in/input", text)} }
}

// besideWriter writes the files of two clients. The writer's file passes alone.
func besideWriter(writer, writes, reader, reads string) func(*testing.T) []string {
	return func(t *testing.T) []string {
		putBelow(t, "in/"+writer, writes)
		return []string{putBelow(t, "in/"+reader, reads)}
	}
}

func writeStore(t *testing.T) []string {
	putBelow(t, "in/test/1/results.edn", "{}\n")
	putBelow(t, "in/test/2/results.edn", "{}\n")
	putFile(t, "in/test/1/history.edn", events(ednEvent, rightValues))
	return []string{putFile(t, "in/test/2/history.edn", events(ednEvent, rightValues)+events(ednEvent, wrongValues))}
}

// playInto plays a scenario, and keeps the files of its run that a check reads.
func playInto(t *testing.T, code int, commands string) {
	expect(t, code, "play --out in "+putFile(t, "scenario.txt", "# A run.\n\n"+commands+"\n----\n"))
	for _, page := range []string{"in/page.html", "in/history.html", "in/ladder.txt"} {
		require.NoError(t, os.RemoveAll(page))
	}
}

func writeWrongResponse(t *testing.T) []string {
	playInto(t, 0, addition)
	return []string{putFile(t, "in/history.ndjson", replaceOnce(t, textOf(t, "in/history.ndjson"), "=5", "=777"))}
}

// staleJournals records a cluster with a stale read, in a directory for each node. An earlier check
// has left a trace that passes.
func staleJournals(nodes int) func(*testing.T) []string {
	return func(t *testing.T) (files []string) {
		runs.Register("counter-of-damage", func() workload.Workload {
			return workload.Workload{NewMachine: func() paxos.Machine { return new(counter) }}
		})
		recordJournals(t, "recorded", "counter-of-damage", nodes,
			func() paxos.Machine { return &counter{readsStale: true} })
		for _, name := range namesIn(t, "recorded") {
			node, _, _ := strings.Cut(name, "-")
			files = append(files, putBelow(t, "in/"+node+"/"+name, textOf(t, "recorded/"+name)))
		}
		expect(t, 0, "merge in")
		return files
	}
}

// isCutAtLineEnd is the excuse of a format that has no end mark.
func isCutAtLineEnd(_ string, before, after []byte) bool {
	rest, isCut := bytes.CutPrefix(before, after)
	return isCut && (len(after) == 0 || rest[0] == '\n' || after[len(after)-1] == '\n')
}

func count(text []byte, part string) int { return bytes.Count(text, []byte(part)) }

func isWholeEDN(damage string, before, after []byte) bool {
	hasLongerComments := count(after, ";") > count(before, ";") || count(after, "part\n") < count(before, "part\n")
	return len(after) > 0 && isCutAtLineEnd(damage, before, after) || byteDamage[damage] != nil && hasLongerComments
}

// isWholeLog excuses a log that ends early.
func isWholeLog(damage string, _, _ []byte) bool {
	return damage == "cut" || damage == "zeros to the end"
}

// isWholeScenario excuses a scenario that ends early, or in which commands have become a comment.
func isWholeScenario(damage string, before, after []byte) bool {
	return byteDamage[damage] != nil && damage != "zeros to the end" &&
		(count(after, "\n") < count(before, "\n") || count(after, "#") > count(before, "#"))
}

var amount = regexp.MustCompile(`[0-9]+(m?s)?`)

// differsOnlyInAmounts excuses a schedule with other numbers, which is another run.
func differsOnlyInAmounts(_ string, before, after []byte) bool {
	return bytes.Equal(amount.ReplaceAll(before, nil), amount.ReplaceAll(after, nil))
}

// isTornJournal excuses what a kill can leave: a journal that ends early, or an incomplete last
// block.
func isTornJournal(damage string, before, after []byte) bool {
	last := 0
	for at := bytes.IndexByte(before, '\n') + 1; at < len(before); {
		last, at = at, at+8+int(binary.LittleEndian.Uint32(before[at:]))
	}
	return damage == "cut" || damage == "dropped byte" && bytes.HasPrefix(after, before[:last])
}
