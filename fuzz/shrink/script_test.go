package shrink

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// courseOf describes the steps of a trace, without the operations and sessions, which a schedule
// chooses itself. It stops before the first event for which ends is true, and also returns the
// number of the last event that it has read.
func courseOf(t *testing.T, recorded []byte, ends func(*trace.Event) bool) (steps []string, last uint64) {
	r, err := trace.Read(bytes.NewReader(recorded), "trace")
	require.NoError(t, err)
	for {
		e, err := r.Next()
		if err == io.EOF || err == nil && ends(&e) {
			return steps, last
		}
		require.NoError(t, err)
		last = e.Seq
		// A schedule starts all nodes at once, and a client that gives up always cancels its call.
		if !e.IsStep() || e.Action == trace.Start && e.Time == 0 || e.Action == trace.Cancel {
			continue
		}
		step := fmt.Sprint(e.Node, " ", e.Action)
		if e.Message != nil {
			step += fmt.Sprintf(" from %v, slot %d", e.Message.From, slotOf(e.Message.Message))
		}
		for _, m := range e.Sent {
			step += fmt.Sprintf("; %T to %v, slot %d", m.Message, m.To, slotOf(m.Message))
		}
		steps = append(steps, step)
	}
}

// endOfFaults returns the time at which a run has ended its faults.
func endOfFaults(o *runs.Outcome) time.Duration {
	events := o.History.Events
	return events[slices.IndexFunc(events, func(e linear.Event) bool { return e.Text == sim.FaultsEnd })].Time
}

// requireScriptRepeats checks that the script of a simulation's run takes the same steps until the
// faults end. After that the run adds clients, whose sessions a script cannot number alike.
func requireScriptRepeats(t *testing.T, s runs.Run) *scripted {
	s.SkipLinearizability, s.SkipValidation = true, true
	var original bytes.Buffer
	o, err := s.Do(&original)
	require.NoError(t, err)
	end := endOfFaults(o)
	want, last := courseOf(t, original.Bytes(), func(e *trace.Event) bool {
		// No act erases a disk before the cluster exists.
		return e.Time >= end || s.Faults.Founding && e.Action == trace.Wipe
	})
	require.NotEmpty(t, want)
	script, _, err := scriptOf(s)
	require.NoError(t, err)
	script = upTo(script, last)

	clusters := goal{}.clustersFor(o.Run, script)
	cluster := clusters[0]
	if s.Reads {
		cluster = clusters[len(clusters)-1]
	}
	return requireCourse(t, want, cluster, script)
}

// requireCourse checks that a script takes the given steps on the cluster.
func requireCourse(t *testing.T, want []string, cluster runs.Run, script []event) *scripted {
	var repeated bytes.Buffer
	cluster.SkipLinearizability = true
	again := newScripted(script, replay{matching: bySender, mayPromote: true, atEnd: sim.View.Stop})
	_, err := cluster.Trial(again, runs.Budget).Do(&repeated)
	require.NoError(t, err)
	got, _ := courseOf(t, repeated.Bytes(), func(*trace.Event) bool { return false })
	for i := range min(len(want), len(got)) {
		require.Equal(t, want[i], got[i], "step %d of %d", i+1, len(want))
	}
	require.Equal(t, len(want), len(got), "the number of steps")
	return again
}

// A failure can be shrunk only if the script takes the course of its run. Twenty seeds have every
// kind of simulation.
func TestScriptRepeatsShortRun(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := runs.SoakSimulation(seed)
			s.Operations = 20
			requireScriptRepeats(t, s)
		})
	}
}

func TestLongScriptRepeatsSoakRun(t *testing.T) {
	testenv.Need(t, testenv.CI)
	isPromotion := func(a sim.Act) bool { return a.Kind == promote }
	promoted := 0
	for seed := uint64(1); seed <= 40; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			again := requireScriptRepeats(t, runs.SoakSimulation(seed))
			promoted += toInt(slices.ContainsFunc(again.acts, isPromotion))
		})
	}
	assert.Positive(t, promoted, "no run had more messages in flight than an act reaches")
}

// A walk has coincidences that a simulation lacks, such as a client that gives up just before a
// disk is lost. Most of the fuzzer's rare failures are walks.
func TestLongScriptRepeatsWalk(t *testing.T) {
	testenv.Need(t, testenv.CI)
	unchecked := func(s runs.Run) runs.Run {
		s.SkipLinearizability, s.SkipValidation = true, true
		return s
	}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o, err := episode.Walk{Seed: seed, Adapt: unchecked}.AsRun().Do(nil)
			require.NoError(t, err)
			var recorded bytes.Buffer
			walk := withoutRecovery{Scheduler: runs.Follow(o.Acts)}
			o, err = o.Trial(walk, runs.Budget).Do(&recorded)
			require.NoError(t, err)
			want, last := courseOf(t, recorded.Bytes(), func(e *trace.Event) bool { return e.Action == trace.End })
			script, _, err := scriptOf(o.Run)
			require.NoError(t, err)
			requireCourse(t, want, o.Run, upTo(script, last))
		})
	}
}

// withoutRecovery ends a run with its last act.
type withoutRecovery struct{ sim.Scheduler }

func (s withoutRecovery) Next(v sim.View) (sim.Act, bool) {
	a, ok := s.Scheduler.Next(v)
	if !ok {
		v.Stop()
	}
	return a, ok
}
