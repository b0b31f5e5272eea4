package tracetlc

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/refine"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario/registers"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// shown defines what the replay and the evaluator both print. Step shows each change of each
// element of vars, and the whole state until the first node has joined.
const shown = `---- MODULE Shown ----
EXTENDS MultiPaxos, TLC
Change(old, new) == IF old = new THEN <<>> ELSE <<old, new>>
Changes(i) == CASE i <= 10 -> [n \in Nodes |-> Change(vars[i][n], vars'[i][n])]
                [] i <= 12 -> <<vars[i] \ vars'[i], vars'[i] \ vars[i]>>
                [] OTHER -> <<vars[i], vars'[i]>>
Limits == <<Nodes, Callers, Candidates, Removable, Learners, FirstMembers, Founder, Alpha, CheckpointEvery, Window,
            MaxSessions, DisksReturn, BallotOwner(2000000)>>
Counts == <<Cardinality(Commands), Reads, MaxDisks, Windows>>
Shown(id, counts) == vars' = vars \/ PrintT(ToString(<<"shown", id, [i \in DOMAIN vars |-> Changes(i)],
                                                       IF Members = {} THEN vars ELSE <<>>, Limits, counts>>))
Whole(id) == PrintT(ToString(<<"shown", id, vars>>))
====
`

// If the evaluator's state differed from the specification's, a false property could hold.
func TestLongStreamedStatesEqualThoseOfTheReplay(t *testing.T) {
	testenv.Need(t, testenv.CI)
	needsTLC(t)
	refine.Register("registers", func() paxos.Machine { return registers.Registers{} })
	unseen := map[string]bool{}
	text, err := os.ReadFile(testenv.Path("spec/Trace.tla"))
	require.NoError(t, err)
	lists := regexp.MustCompile(`(?s)\nReceives ==.*?\nArrived|\nAllowed\(e\) ==.*?OTHER`)
	actions := lists.FindAllString(string(text), -1)
	for _, m := range regexp.MustCompile(`"([A-Z]\w+)"`).FindAllStringSubmatch(strings.Join(actions, ""), -1) {
		unseen[m[1]] = true
	}
	for _, name := range []string{"Receive", "Decision", "Active"} { // parts of names
		delete(unseen, name)
	}
	require.Greater(t, len(unseen), 30)

	var tight []Source
	for _, s := range recordCluster(t, tightCluster) {
		tight = append(tight, firstEvents(t, s, DefaultSegment))
	}
	for name, sources := range map[string][]Source{
		"scenarios and walks": tight,
		"sparse node IDs":     {sparseRun(t)},
		"wide numbers": {recordScenario(t, "wide", []string{defaultCluster, "bootstrap", `invoke N1 c900#7 "add x 1"`,
			"settle", `invoke N2 c5#4294967297 "add x 1"`, "settle", `invoke N2 c900#8589934594 "add x 1"`, "settle",
			`invoke N3 c6#1 "add x 1"`, "abandon N3 c6#1", "settle", `invoke N1 c7#1 "add x 1"`, "deliver Propose",
			"deliver Accept", "deliver Accepted", "drop Decision", "2 times fire N1 Leader Heartbeat",
			"fire N1 Leader Retransmit"})},
		"a clean start": {cleanRun(t)},
		"version 3":     {firstEvents(t, compressedTrace(t, testenv.Path("impl/trace/testdata/kv.v3.ndjson.gz")), 150)},
	} {
		t.Run(name, func(t *testing.T) {
			counts := "0" // The replay takes the largest counts of all its traces.
			if len(sources) == 1 {
				counts = property.Prefix + "!Counts"
			}
			requireSameStates(t, sources, true, "!Shown(%s, "+counts+")", evaluator.Span{From: 1, To: 1 << 20})
		})
		for _, s := range sources {
			for _, e := range eventsOf(t, s) {
				delete(unseen, e.Action)
			}
		}
	}
	require.Empty(t, slices.Sorted(maps.Keys(unseen)), "no run has these events")

	t.Run("a segment with the whole past", func(t *testing.T) {
		s := sparseRun(t)
		s.From, s.To, s.Whole = 550, 550, true
		requireSameStates(t, []Source{s}, false, "!Whole(%s)", evaluator.Span{From: 550, To: 550})
	})
}

// requireSameStates compares what a formula prints in the replay and in the evaluator. The formula
// has a place for the number of the trace.
func requireSameStates(t *testing.T, sources []Source, step bool, formula string, span evaluator.Span) {
	added := property.Set{Module: filepath.Join(t.TempDir(), "Shown.tla")}
	require.NoError(t, os.WriteFile(added.Module, []byte(shown), 0o644))
	added.Properties = []property.Property{{Name: "Shown", Step: step,
		Formula: property.Prefix + fmt.Sprintf(formula, "segment")}}
	o := Options{Dir: testOptions.Dir, Added: &added, Segment: 1 << 20}.withDefaults()
	var segments []*segment
	for i, s := range sources {
		cut, err := o.splitSource(s, i, func(uint64) int { return o.Segment })
		require.NoError(t, err)
		segments = append(segments, cut...)
	}
	require.Len(t, segments, len(sources))
	want := map[string][]string{}
	for _, group := range groupByShape(segments) {
		var lines []string
		model, err := o.writeModel(t.TempDir(), group)
		require.NoError(t, err)
		model.Output = func(line string) { lines = append(lines, line) }
		_, err = tlc.Run(t.Context(), model)
		require.NoError(t, err)
		for id, values := range printed(t, lines) {
			want[group[id-1].splitter.name] = values
		}
	}

	var prints bytes.Buffer
	added.Properties[0].Formula = property.Prefix + fmt.Sprintf(formula, "1")
	added.Properties = append(added.Properties, property.Property{Name: "Mark", Formula: `PrintT("next run")`})
	x, err := evaluator.Start(t.Context(), evaluator.Options{Dir: o.Dir, Added: added,
		Overrides: overrides(sources[0].Header), Prints: &prints})
	require.NoError(t, err)
	defer x.Close()
	span.Allowance = 1 << 30
	for _, s := range sources {
		run := evaluator.NewRun(s.Header)
		validator, err := refine.New(s.Header)
		require.NoError(t, err)
		validator.Watcher = run
		for _, e := range eventsOf(t, s) {
			require.Nil(t, validator.Step(&e), s.Name)
		}
		for _, spans := range []map[string]evaluator.Span{{"Mark": {From: 1, To: 1}}, {"Shown": span}} {
			results, err := x.Evaluate(run, spans)
			require.NoError(t, err)
			require.Zero(t, results["Shown"].Seq, s.Name)
		}
	}
	x.Close()
	for i, text := range strings.Split(prints.String(), "next run")[1:] {
		name, got := sources[i].Name, printed(t, strings.Split(text, "\n"))[1]
		require.NotEmpty(t, want[name], name)
		for j := range min(len(got), len(want[name])) {
			require.Equal(t, want[name][j], got[j], "%s: change %d", name, j+1)
		}
		require.Equal(t, len(want[name]), len(got), "%s: number of changes", name)
		delete(want, name)
	}
	require.Empty(t, want)
}

// printed returns the values that the module Shown has printed, by their id.
func printed(t *testing.T, lines []string) map[int][]string {
	values := map[int][]string{}
	for _, line := range lines {
		if text, err := strconv.Unquote(line); err == nil && strings.HasPrefix(text, `<<"shown"`) {
			v, err := tlavalue.Parse(text)
			require.NoError(t, err)
			id, _ := strconv.Atoi(v.Items[1].Atom)
			v.Items = v.Items[2:]
			values[id] = append(values[id], v.Canonical())
		}
	}
	return values
}

// sparseRun returns a run with all faults, reads and changes of members, whose last node is N9.
func sparseRun(t *testing.T) Source {
	s := runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 4, Clients: 3, Operations: 40, Checkpoint: 2, Window: 2, Reads: true,
		Faults: sim.AllFaults(), Seed: 3, StopAfterEvent: 600, SkipLinearizability: true}
	s.Faults.Members, s.Faults.Learners, s.Faults.Return = true, true, true
	var text bytes.Buffer
	_, err := s.Do(&text)
	require.NoError(t, err)
	h, events := readTrace(t, strings.NewReader(strings.ReplaceAll(text.String(), `"N4"`, `"N9"`)))
	return Events("sparse", h, events)
}

func compressedTrace(t *testing.T, path string) Source {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	text, err := gzip.NewReader(bytes.NewReader(data))
	require.NoError(t, err)
	h, events := readTrace(t, text)
	return Events(path, h, events)
}

// firstEvents cuts a trace. The replay then rejects its missing End, but only after all other
// events.
func firstEvents(t *testing.T, s Source, n int) Source {
	events := eventsOf(t, s)
	return Events(s.Name, s.Header, events[:min(n, len(events))])
}

func eventsOf(t *testing.T, s Source) (events []trace.Event) {
	next, err := s.Open()
	require.NoError(t, err)
	for e, err := next(); err != io.EOF; e, err = next() {
		require.NoError(t, err)
		events = append(events, e)
	}
	return events
}
