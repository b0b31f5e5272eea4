package trace

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/system/usage"
)

// TestRunsAreValid records runs with every fault and validates them.
func TestRunsAreValid(t *testing.T) {
	total := map[string]int{}
	sum, votes := Summary{}, map[string]bool{}
	for seed := range uint64(6) {
		for _, n := range []int{1, 2, 3, 5} {
			text := recordedRun(t, n, seed, 2000, true)
			r, err := Read(strings.NewReader(text), "run")
			require.NoError(t, err)
			s, err := ValidateEach(r, func(e *Event) {
				if e.State.Replica != nil {
					for _, v := range e.State.Replica.Voters {
						votes[fmt.Sprintf("later %v: votes %v", v.From > 0, v.Disk > 0)] = true
					}
				}
			})
			require.NoError(t, err, "seed %d, %d nodes", seed, n)
			for action, count := range s.Actions {
				total[action] += count
			}
			require.Equal(t, s.Sent+s.Duplicated, s.Delivered+s.Lost+s.InFlight, "a copy is unaccounted for")
			sum.Unsent, sum.Lost, sum.Answered = sum.Unsent+s.Unsent, sum.Lost+s.Lost, sum.Answered+s.Answered
		}
	}
	require.Equal(t, slices.Sorted(maps.Keys(causes)), slices.Sorted(maps.Keys(total)), "every action happened")
	require.Len(t, votes, 4, "the runs lack a pending, initial, removed or added voter: %v", votes)
	require.Positive(t, sum.Unsent)
	require.Positive(t, sum.Lost)
	require.Positive(t, sum.Answered)
}

// TestReaderRestoresStates compares the state that the Reader restores with the node's,
// after every step.
func TestReaderRestoresStates(t *testing.T) {
	for seed := range uint64(2 * *scale) {
		var states []State
		var b bytes.Buffer
		c := newCluster(&b, 3, seed)
		c.faults = true
		c.after = func(n *paxos.Node) { states = append(states, Of(n).clone()) }
		c.run(t, 1500)
		compared := 0
		for _, e := range readAll(t, b.String()) {
			if !e.IsStep() || e.Action == Cancel {
				continue
			}
			require.Empty(t, Diff(states[compared], e.State), "event %d", e.Seq)
			compared++
		}
		require.Equal(t, len(states), compared)
	}
}

// TestEqualRunsHaveEqualTraces also checks that different runs have different traces.
func TestEqualRunsHaveEqualTraces(t *testing.T) {
	require.Equal(t, recordedRun(t, 3, 1, 3000, true), recordedRun(t, 3, 1, 3000, true))
	require.NotEqual(t, recordedRun(t, 3, 1, 3000, true), recordedRun(t, 3, 2, 3000, true))
}

// TestRoundTrip writes the events of a trace again, and compares the two traces.
func TestRoundTrip(t *testing.T) {
	text := recordedRun(t, 3, 3, 2000, true)
	lines := strings.SplitAfter(text, "\n")
	c := codec{header: testHeader(3)}
	for i, e := range readAll(t, text) {
		again, err := c.encode(&e)
		require.NoError(t, err)
		require.Equal(t, lines[i+1], string(again))
	}
}

// BenchmarkRecord measures a run without and with a Recorder, and the validation of its trace, with
// tables of default size.
func BenchmarkRecord(b *testing.B) {
	text := benchmarkRun(b, true)
	measure(b, "run", text, func() { benchmarkRun(b, false) })
	measure(b, "record", text, func() { benchmarkRun(b, true) })
	measure(b, "validate", text, func() { require.NoError(b, validate(text)) })
}

// BenchmarkRead measures the Reader.
func BenchmarkRead(b *testing.B) {
	text := benchmarkRun(b, true)
	measure(b, "read", text, func() {
		r, err := Read(strings.NewReader(text), "run")
		for err == nil {
			_, err = r.Next()
		}
		require.Equal(b, io.EOF, err)
	})
}

// benchmarkRun returns the trace of a run, or runs it without one.
func benchmarkRun(b *testing.B, record bool) string {
	var file bytes.Buffer
	c := newCluster(&file, 3, 1)
	c.faults, c.cfg.CheckpointEvery, c.cfg.Window = true, 64, 64
	if !record {
		c.rec.err = io.EOF // the Recorder writes nothing after an error
	}
	c.runQuiet(20000)
	if record {
		require.NoError(b, c.end())
	}
	return file.String()
}

// measure reports the cost of f for each event of a trace.
func measure(b *testing.B, name, text string, f func()) {
	b.Run(name, func(b *testing.B) {
		events := strings.Count(text, "\n") - 1
		b.ReportAllocs()
		start := usage.Self().CPU
		for b.Loop() {
			f()
		}
		used := (usage.Self().CPU - start).Seconds()
		b.ReportMetric(float64(events)*float64(b.N)/used, "events/cpu-s")
		b.ReportMetric(float64(len(text))*float64(b.N)/used/1e6, "MB/cpu-s")
		b.ReportMetric(float64(len(text))/float64(events), "bytes/event")
	})
}

// The Reader accepts traces of older versions, and adds the fields that they lack.
func TestOldVersionsAreRead(t *testing.T) {
	for version, events := range map[string]int{"v1": 37, "v2": 40, "v3": 40, "v4": 40, "v5": 40} {
		text, err := os.ReadFile("testdata/tiny." + version + ".ndjson")
		require.NoError(t, err)
		r, err := Read(strings.NewReader(string(text)), version)
		require.NoError(t, err)
		reasons, disks, c := map[string]int{}, map[paxos.DiskID]bool{}, codec{header: r.Header()}
		summary, err := ValidateEach(r, func(e *Event) {
			if e.Action == Lose {
				reasons[e.Text]++
			}
			if e.Message != nil {
				if disk, votes := diskOf(e.Message.Message); votes {
					disks[disk] = true
				}
			}
			if x := e.State.Replica; x != nil {
				require.Equal(t, paxos.AddressesOf(1, 2, 3), x.Voters.Members(1))
			}
			line, err := c.encode(e)
			require.NoError(t, err)
			require.Equal(t, strings.SplitAfter(string(text), "\n")[e.Seq], string(line))
		})
		require.NoError(t, err)
		require.Equal(t, events, summary.Events)
		require.Equal(t, map[string]int{Lost: 1}, reasons)
		require.Equal(t, map[paxos.DiskID]bool{1: true, 3: true}, disks)
	}
}
