package command

// This file writes the inputs of the table in exits_test.go. Each has one fault.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/twoversions"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/replay"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/servicetest"
	"multipaxos/fuzz/zoo/score"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/spec"
)

// writeBadRuns moves to a new directory, and writes the inputs. Those named good have no fault.
func writeBadRuns(t *testing.T) {
	stuck := projectFile(t, "fuzz/runs/testdata/outbid.txt")
	behavior := projectFile(t, "checker/tlc/replay/testdata/flaws/S2.ndjson")
	lock := projectFile(t, "checker/internal/coreproof/testdata/lock.proof")
	planted := projectFile(t, "histories/S2.txtar")
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())     // The report of a violation keeps its temporary files.
	t.Setenv(tracetlc.JavaVariable, "") // restores the variable, which the commands set

	writeSpecs(t)
	writeSimulatedRuns(t)
	writeJournals(t)
	writeStuckRuns(t, stuck)
	writeMeasurements(t)
	putFile(t, "good.txt", runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}.String())
	putFile(t, "choices.txt",
		"choices 2\nmachine kv\nnodes 1\nclients 1\noperations 1\ncheckpoint 0\nwindow 0\nfaults none\nend\n")
	putFile(t, "input", "go test fuzz v1\n[]byte(\"abc\")\n")
	putFile(t, "soak-input", "go test fuzz v1\n[]byte(\"SOAKabc\")\n")
	putFile(t, "planted.txtar", planted)
	behavior = replaceOnce(t, behavior, `multipaxos replay \d+`, replay.Format) // An older one would get no verdict.
	putFile(t, "behavior.ndjson", replaceOnce(t, behavior, `active \|-> FALSE`, "active |-> TRUE"))
	putFile(t, "good-scenario.txt", "# True.\n\n"+addition+"\n----\n")
	putFile(t, "scenario.txt", "# False.\n\n"+addition+"\nexpect N1 no Replica\n----\n")
	putFile(t, "misspelled.txt", "# Wrong.\ncluster 3\nbotstrap\n----\n")
	putFile(t, "unwritable.txt", "# Binary.\n\n"+strings.Replace(addition, "zebra", `\xff`, 1)+"\n----\n")
	putFile(t, "bad-input", "go test fuzz v1\nstring(\"abc\")\n")
	putFile(t, "wrong.proof", replaceOnce(t, lock, `set \(free\) false`, "set (free) free"))
	putFile(t, "node.sh", `while read -r line; do case $line in
		*'"init"'*) log= ;;
		*'"order"'*) log="{\"data\":\"a${log:+b}\"}" ;;
		*) echo '{"src":"n1","dest":"c0","body":{"type":"status_ok","commit":1,"log":['"$log"']}}' ;;
	esac; done`)
	putFile(t, "nodes.json",
		`[{"name": "changes", "size": 1, "once": true, "command": ["sh", "node.sh"], "may": ["N1 go", "N1 go"]}]`)
	for name, formula := range map[string]string{
		"False": "crashes < 0", "Valueless": "crashes[1] = 0", "Live": "<>TRUE",
		"Few":      "Cardinality(msgs) < 12\nFine == crashes >= 0",
		"Replayed": `TLCGet("level") >= 0`, // The evaluator leaves this one to the replay.
	} {
		const module = "---- MODULE %s ----\nEXTENDS MultiPaxos, TLC\nIs%[1]s == %s\n====\n"
		putFile(t, name+".tla", fmt.Sprintf(module, name, formula))
	}
}

// replaceOnce replaces the first match of a pattern, which must exist.
func replaceOnce(t *testing.T, text, pattern, replacement string) string {
	expression := regexp.MustCompile(pattern)
	at := expression.FindStringSubmatchIndex(text)
	require.NotNil(t, at, pattern)
	return text[:at[0]] + string(expression.ExpandString(nil, replacement, text, at)) + text[at[1]:]
}

// copyRun copies a directory, and writes one file in the copy.
func copyRun(t *testing.T, from, to, file, text string) {
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
	putFile(t, filepath.Join(to, file), text)
}

// writeSpecs writes the specification, a copy with a false invariant, one that accepts a wrong
// state, and one with a disabled action and a wrong pinned result.
func writeSpecs(t *testing.T) {
	for _, dir := range []string{"spec", "strict", "lenient", "edited"} {
		require.NoError(t, os.CopyFS(dir, spec.Files))
	}
	putFile(t, "strict/Invariants.tla",
		replaceOnce(t, textOf(t, "spec/Invariants.tla"), `\nAgreement == .*`, "\nAgreement == Decided = {}"))
	putFile(t, "lenient/Trace.tla",
		replaceOnce(t, textOf(t, "spec/Trace.tla"), `\nReport\(.*\) ==`, `${0} IF TRUE THEN TRUE ELSE`))
	text := replaceOnce(t, textOf(t, "spec/MultiPaxos.tla"), `\nReceivePromise\(n\) +==`, `${0} FALSE /\`)
	putFile(t, "edited/MultiPaxos.tla", text)
	path := filepath.Join("edited", tlc.ModelsFile)
	entries, err := tlc.ReadModels(path)
	require.NoError(t, err)
	entries[slices.IndexFunc(entries, func(e tlc.Entry) bool { return e.Name == "cancel" })].Distinct++
	require.NoError(t, tlc.WriteModels(path, entries))
}

func writeSimulatedRuns(t *testing.T) {
	expect(t, 0, "run --nodes 3 --clients 1 --ops 4 --faults none --out good")
	trace, history := textOf(t, "good/trace.ndjson"), textOf(t, "good/history.ndjson")
	copyRun(t, "good", "step", "trace.ndjson", dropPromiseWrite(t, trace))
	putFile(t, "state.ndjson", replaceOnce(t, trace, `"next_slot":2`, `"next_slot":9`))
	copyRun(t, "good", "response", "history.ndjson", corruptResponse(t, history))
	copyRun(t, "good", "unanswered", "history.ndjson", history[:strings.Index(history, `{"event":"decided"`)])
	_, _, err := panickingRun().Save("panic", "")
	require.NoError(t, err)

	cut := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
		Acts: []sim.Act{{Kind: sim.Partition, Which: 1}}}
	_, _, err = cut.Save("good-partition", "")
	require.NoError(t, err)
	trace = textOf(t, "good-partition/trace.ndjson")
	partition := regexp.MustCompile(`"cut":\[\[".*\]\]`).FindString(trace)
	putFile(t, "crossed.ndjson", replaceOnce(t, trace, `"cut":\[\]`, partition)) // It never ends.
}

// writeStuckRuns writes a schedule that leaves a call stuck, in each form that a run can have.
func writeStuckRuns(t *testing.T, schedule string) {
	r, err := runs.ReadRun(putFile(t, "stuck.txt", schedule))
	require.NoError(t, err)
	_, _, err = r.Save("stuck", "")
	require.NoError(t, err)
	f, err := savedrun.New("a stuck call", "", "", r)
	require.NoError(t, err)
	putFile(t, "stuck.txtar", f.String())
	f.Bug = "S1"
	putFile(t, "stuck-anyway.txtar", f.String())
}

// writeMeasurements writes a table in which a hunt has missed a bug.
func writeMeasurements(t *testing.T) {
	missed := score.Table{}
	missed.Enter("S1", []string{"refine"}, nil)
	require.NoError(t, missed.Write("missed.csv", []string{"S1"}))
	putFile(t, "missed.md", "<!-- kills -->\n<!-- end of kills -->\n")
}

// A counter is the state machine of the journals. Its fields select faults.
type counter struct {
	dispenser
	readsStale bool
	addition   string // to each response of a command
	secret     string // a part of the state that no response shows
}

func (c *counter) Apply(input string) string {
	if input == "get" {
		return c.Read(input)
	}
	return c.dispenser.Apply(input) + c.addition
}

func (c *counter) Read(string) string {
	if c.readsStale {
		return "0"
	}
	return strconv.Itoa(c.taken)
}

func (c *counter) Snapshot() string {
	if c.taken == 0 {
		return "0"
	}
	return c.dispenser.Snapshot() + c.secret
}

// recordJournals records a cluster that executes a command and a query, and returns its leader.
// The checker replays it with the state machine that is registered under the name.
func recordJournals(t *testing.T, dir, name string, nodes int, newMachine func() paxos.Machine) (leader paxos.NodeID) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servicetest.StartCluster(t, nodes, func(o *member.Options) {
			o.Machine, o.MachineName, o.Journal, o.CompareEvery = newMachine, name, dir, -1
		})
		_, err := cluster.Member(1).Invoke(t.Context(), "take")
		require.NoError(t, err)
		_, err = cluster.Member(1).Read(t.Context(), "get")
		require.NoError(t, err)
		time.Sleep(time.Second) // of virtual time, in which all nodes execute the command
		leader = cluster.Member(1).Status().Leader
	})
	return leader
}

func writeJournals(t *testing.T) {
	like := func(c counter) func() paxos.Machine {
		return func() paxos.Machine { copied := c; return &copied }
	}
	register := func(name string, newMachine func() paxos.Machine) {
		runs.Register(name, func() workload.Workload { return workload.Workload{NewMachine: newMachine} })
	}
	register("counter-of-exits", like(counter{}))
	recordJournals(t, "good-journals", "counter-of-exits", 2, like(counter{}))
	recordJournals(t, "journals-stale", "counter-of-exits", 1, like(counter{readsStale: true}))
	leader := recordJournals(t, "journals-step", "counter-of-exits", 2, like(counter{addition: "!"}))
	var machines atomic.Int32
	register("diverging", func() paxos.Machine { return &counter{secret: strings.Repeat(" ", int(machines.Add(1)))} })
	recordJournals(t, "journals-diverged", "diverging", 2, like(counter{}))

	right, wrong := textOf(t, "good/history.ndjson"), textOf(t, "response/history.ndjson")
	copyRun(t, "good-journals", "good-journals-and-history", "history.ndjson", right)
	copyRun(t, "good-journals", "journals-response", "history.ndjson", wrong)
	copyRun(t, "journals-stale", "journals-stale-and-history", "history.ndjson", right)
	unanswered := textOf(t, "unanswered/history.ndjson")
	copyRun(t, "journals-stale", "journals-stale-and-unanswered", "history.ndjson", unanswered)
	copyRun(t, "good-journals", "mixed-response", "history.ndjson", wrong)
	copyRun(t, "journals-step", "mixed-step", "history.ndjson", right)
	for _, dir := range []string{"mixed-response", "mixed-step"} {
		// One node seems to have run a later release. Only the leader's steps have the wrong
		// response.
		journals, err := filepath.Glob(fmt.Sprintf("%s/%v-*.journal", dir, leader))
		require.NoError(t, err)
		require.NoError(t, os.Mkdir(filepath.Join(dir, twoversions.Later), 0o755))
		require.NoError(t, os.Rename(journals[0], filepath.Join(dir, twoversions.Later, "node.journal")))
	}
}
