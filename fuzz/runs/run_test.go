package runs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

// All runs pass, and together they cover disk loss, torn steps, no-ops and snapshot transfers.
func TestSoakPasses(t *testing.T) {
	seeds := 60
	if !testenv.AtLeast(testenv.Release) {
		seeds = 10 // a run takes fourteen times as long under the race detector
	}
	result, err := Soak(context.Background(),
		SoakOptions{Simulation: SoakSimulation, First: 1, Last: uint64(seeds), Workers: 2})
	require.NoError(t, err)
	if result.Failure != nil {
		require.Fail(t, result.Failure.Failure(), result.Failure.Command())
	}
	assert.Equal(t, seeds, result.Runs)
	if !testenv.AtLeast(testenv.Release) {
		return
	}
	total := result.Total
	for name, count := range map[string]int{
		"crashes": total.Crashes, "torn steps": total.TornSteps, "lost disks": total.Wiped, "no-ops": total.Noops,
		"elections": total.Elections - result.Runs, "welcomes": total.Welcomes - 4*result.Runs,
		"partitions": total.Partitions,
	} {
		assert.Positive(t, count, name)
	}
}

// Users keep seeds in bug reports and corpora. The sum is that of the last release.
func TestSoakSeedsKeepTheirSimulations(t *testing.T) {
	testenv.Compatibility(t)
	sum := sha256.New()
	for seed := range uint64(1000) {
		fmt.Fprintln(sum, SoakSimulation(seed).Command())
	}
	require.Equal(t, "485e39d281b65f5a", fmt.Sprintf("%x", sum.Sum(nil)[:8]))
}

// No seed of the soak has learners, so this adds them to the seeds in which nodes join.
func TestSoakPassesWithLearners(t *testing.T) {
	withLearners := func(n uint64) Run {
		joining := []uint64{1, 5, 6, 9, 14, 19}
		s := SoakSimulation(60 + n/6*20 + joining[n%6])
		s.Faults.Learners = true
		return s
	}
	result, err := Soak(t.Context(), SoakOptions{Simulation: withLearners, Last: 17, Workers: 2})
	require.NoError(t, err)
	require.Empty(t, result.Failures)
	assert.Positive(t, result.Total.Deferred)
	assert.Positive(t, result.Total.Copied)
}

// No seed of the soak loses a node's messages to itself, so this adds that to its runs with loss.
func TestSoakPassesWithLoopbackLoss(t *testing.T) {
	repeated := 0
	for seed := range uint64(12) {
		s := SoakSimulation(10 * seed)
		s.Faults.Loopback, s.Swarm, s.Operations = true, false, 60
		var recorded bytes.Buffer
		outcome, err := s.Do(&recorded)
		require.NoError(t, err)
		require.Empty(t, outcome.Failure(), "seed %d", s.Seed)
		repeated += strings.Count(recorded.String(), `"action":"LeaderRepeatDecisions"`)
	}
	require.Positive(t, repeated)
}

// A bug in a role stops the soak, and running the failed seed again gives the same failure.
func TestSoakFindsAcceptorThatSkipsWrites(t *testing.T) {
	withBug := func(seed uint64) Run {
		s := SoakSimulation(seed)
		s.Roles = faultyroles.Plants["forgetful"]
		return s
	}
	result, err := Soak(context.Background(), SoakOptions{Simulation: withBug, First: 1, Last: 200, Workers: 2})
	require.NoError(t, err)
	require.NotNil(t, result.Failure, "none of 200 seeds exposed the bug")
	t.Logf("seed %d: %s", result.Failure.Seed, result.Failure.Failure())

	again, files, err := withBug(result.Failure.Seed).Save(t.TempDir(), "")
	require.NoError(t, err)
	assert.Equal(t, result.Failure.Failure(), again.Failure())
	assert.FileExists(t, files.Trace)
	assert.FileExists(t, files.Ladder)
}

// A seed fails if only its extra run does, and the statistics leave that run out.
func TestSoakReportsFailingExtraRun(t *testing.T) {
	const first = 1 << 20
	options := SoakOptions{First: first, Last: first + 2, Workers: 1, KeepGoing: true}
	options.Simulation = func(seed uint64) Run {
		return Run{Source: FromSeed, Machine: "kv", Nodes: 1, Clients: 1, Operations: 2, Seed: seed}
	}
	without, err := Soak(t.Context(), options)
	require.NoError(t, err)

	options.Extra = func(s Run) (*Outcome, error) {
		extra := s.WithoutActs()
		if s.Seed > first {
			extra.Roles = faultyroles.Plants["forgetful"]
		}
		return extra.Do(nil)
	}
	with, err := Soak(t.Context(), options)
	require.NoError(t, err)
	assert.Equal(t, map[string]int{Refinement: 2}, with.Failures)
	assert.Equal(t, uint64(first+1), with.FailedSeed)
	assert.Equal(t, without.Runs, with.Runs)
	assert.Equal(t, without.Total, with.Total)
}

// Every description of a failure begins with the first step that the specification forbids.
func TestFailureStartsWithWrongStep(t *testing.T) {
	for seed := range uint64(200) {
		s := Run{Source: FromSeed, Machine: "kv", Nodes: 3, Clients: 3, Operations: 30, Faults: sim.AllFaults(),
			Seed:  seed,
			Roles: faultyroles.Plants["pliant"]}
		o, err := s.Do(nil)
		require.NoError(t, err)
		if o.Violation() == nil || o.WrongStep() == nil {
			continue
		}
		assert.Equal(t, "Refinement: "+o.WrongStep().Error()+"; then "+o.Violation().Error(), o.Failure())
		assert.Equal(t, []string{Refinement, o.Violation().Property}, []string{o.Cause(), o.Property()})
		assert.Regexp(t, "(?s)^verdicts\n  FAILED  refinement .*\n  FAILED  "+o.Violation().Property, o.Verdict())
		return
	}
	require.Fail(t, "no seed had both a wrong step and a violated invariant")
}

// The same simulation writes the same files. The HTML is not compared, because Porcupine orders
// parts of it at random.
func TestSavedRunsAreDeterministic(t *testing.T) {
	t.Run("small", func(t *testing.T) { checkSavedTwice(t, 32) })
	if testenv.AtLeast(testenv.CI) { // the part "determinism" runs this test twice under the race detector
		t.Run("large", func(t *testing.T) { checkSavedTwice(t, 200) })
	}
}

func checkSavedTwice(t *testing.T, operations int) {
	s := Run{Source: FromSeed, Machine: "bank", Nodes: 5, Clients: 10, Operations: operations, Faults: sim.AllFaults(),
		Seed: 3}
	sum := func() map[string][32]byte {
		progress := 0.0
		s.Progress = func(done float64) { progress = done }
		outcome, files, err := s.Save(filepath.Join(t.TempDir(), "run"), "")
		require.NoError(t, err)
		require.Empty(t, outcome.Failure())
		assert.Greater(t, progress, 0.9)
		sums := map[string][32]byte{}
		for name, path := range map[string]string{
			"trace": files.Trace, "history": files.History, "ladder": files.Ladder,
		} {
			content, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NotEmpty(t, content)
			sums[name] = sha256.Sum256(bytes.ReplaceAll(content, []byte(files.Dir), []byte("DIR")))
		}
		return sums
	}
	assert.Equal(t, sum(), sum())
}

// A rejected simulation leaves the previous files in place, the directory is locked during a run,
// and leftovers of a killed run are removed.
func TestSaveReplacesFilesAtomically(t *testing.T) {
	dir, s := t.TempDir(), Run{Source: FromSeed, Machine: "kv", Nodes: 1, Clients: 1, Operations: 2}
	_, files, err := s.Save(dir, "")
	require.NoError(t, err)
	before, err := os.ReadFile(files.Trace)
	require.NoError(t, err)

	_, _, err = Run{Source: FromSeed, Machine: "kv"}.Save(dir, "")
	require.EqualError(t, err, "nodes must be between 1 and 63, not 0")
	after, err := os.ReadFile(files.Trace)
	require.NoError(t, err)
	assert.Equal(t, string(before), string(after))

	unlock, err := lockDir(dir)
	require.NoError(t, err)
	_, _, err = s.Save(dir, "")
	require.ErrorContains(t, err, dir+": another run is writing to this directory")
	unlock()

	left := files.Trace + ".1.partial"
	require.NoError(t, os.WriteFile(left, nil, 0o644))
	_, _, err = s.Save(dir, "")
	require.NoError(t, err)
	assert.NoFileExists(t, left)
}

func TestRunRejectsInvalidSimulations(t *testing.T) {
	for want, s := range map[string]Run{
		`unknown state machine "stack": the built-in ones are bank and kv`: {Machine: "stack", Nodes: 3, Clients: 1,
			Operations: 1},
		"nodes must be between 1 and 63, not 0":            {Machine: "kv", Clients: 1, Operations: 1},
		"clients must be between 1 and 100000, not 100001": {Machine: "kv", Nodes: 3, Clients: 100001, Operations: 1},
		"checkpoint and window must be between 0 and 1073741824, not 9223372036854775807 and 0": {
			Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Checkpoint: math.MaxInt64},
		"alpha must be between 0 and 1073741824, not -1": {Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
			Alpha: -1},
		"faults: loss must be a probability from 0 to 1, not 2": {Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
			Faults: sim.Faults{Loss: 2}},
	} {
		s.Source = FromSeed
		_, err := s.Do(nil)
		assert.ErrorContains(t, err, want)
	}
}
