package fullsim

import (
	"context"
	"maps"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

// interruptedRuns surveys runs, and returns their repetitions with an interruption.
func interruptedRuns(t *testing.T, surveyed ...Options) []Options {
	var all plan.Enumeration
	for _, o := range surveyed {
		o.Survey = true
		all.Add(o, requirePasses(t, o))
	}
	return all.Runs()
}

// smallRun has a fault that an early interruption drops.
var smallRun = Options{Seed: 1, Clients: 2, Commands: 40, Pause: 50 * ms,
	Faults: []Fault{{At: 2000 * ms, Kind: plan.Pause, Node: 2, For: ms}}}

func TestSurveyDoesNotChangeTheRun(t *testing.T) {
	o := smallRun
	o.Survey = true
	surveyed := requirePasses(t, o)
	require.NotEmpty(t, surveyed.Interruptions)

	surveyed.Interruptions = nil
	require.Equal(t, requirePasses(t, smallRun), surveyed)
}

// TestEachInterruptionHasItsEffect interrupts a leader that has proposals in flight.
func TestEachInterruptionHasItsEffect(t *testing.T) {
	runs := interruptedRuns(t, smallRun)
	faults := map[plan.InterruptionKind]Kind{plan.ByClose: plan.Stop, plan.ByDiskError: plan.IOError,
		plan.ByRemoval:  plan.Leave,
		plan.ByTransfer: plan.Transfer, plan.ByFailover: plan.Cut}
	for _, kind := range plan.TurnInterruptions {
		t.Run(string(kind), func(t *testing.T) {
			i := slices.IndexFunc(runs, func(o Options) bool {
				return o.Interruption.Kind == kind &&
					slices.Contains(o.Interruption.When.Names(), string(plan.Flushing))
			})
			require.GreaterOrEqual(t, i, 0)
			o, err := Parse(runs[i].String())
			require.NoError(t, err)

			result := requirePasses(t, o)
			require.True(t, result.Interrupted)
			require.Equal(t, map[Kind]int{faults[kind]: 1}, result.Did)
			require.Greater(t, result.Leaders, 1, "the leader has not changed")
		})
	}
}

// TestFileErrorsStrikeTheirCallPaths fails each file operation of a small run in turn.
func TestFileErrorsStrikeTheirCallPaths(t *testing.T) {
	operations := map[string]bool{}
	for _, o := range interruptedRuns(t, smallRun) {
		if o.Interruption.Kind != plan.ByFileError {
			continue
		}
		o, err := Parse(o.String())
		require.NoError(t, err)

		result := requirePasses(t, o)
		require.True(t, result.Interrupted, o.Interruption)
		require.Equal(t, map[Kind]int{plan.IOError: 1}, result.Did)
		operations[path.Ext(string(o.Interruption.When))] = true
		require.NotRegexp(t, `\b(sched|smallfile)[./]`, o.Interruption.When, "call paths omit the server's helpers")
	}
	require.Subset(t, slices.Collect(maps.Keys(operations)), []string{".Lock", ".Create", ".Write", ".Sync", ".Close"})
}

func TestShrinkDropsAnIrrelevantInterruption(t *testing.T) {
	o := Options{Commands: 20, Silence: 1, Interruption: Interruption{Kind: plan.ByClose, When: "fetching"}}
	_, err := Run(o)
	v := new(Violation)
	require.ErrorAs(t, err, &v)
	require.Contains(t, v.Again(), `"interruption":{"kind":"close","when":"fetching"}`)
	require.Zero(t, Shrink(t.Context(), v, 2).Options.Interruption)

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.Same(t, v, Shrink(ended, v, 2), "a signal ends the search")
}

// TestLongInterruptions interrupts the default workload. Each interruption that a survey has listed
// must strike.
func TestLongInterruptions(t *testing.T) {
	testenv.Need(t, testenv.CI)
	seeds := 4
	if testenv.AtLeast(testenv.Release) {
		seeds = 15
	}
	var surveyed []Options
	for seed := range uint64(seeds) {
		surveyed = append(surveyed, Random(seed))
	}
	runs := interruptedRuns(t, surveyed...)
	require.Greater(t, len(runs), 4*seeds)
	for _, o := range runs[:4*seeds] {
		require.True(t, requirePasses(t, o).Interrupted, "seed %d: %v", o.Seed, o.Interruption)
	}
}
