package search

import (
	"context"
	"flag"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

func mustSearch(t *testing.T, o Options) Result {
	t.Helper()
	r, err := Search(context.Background(), o)
	require.NoError(t, err)
	return r
}

var searchRuns = flag.Int("runs", 40, "number of runs for each method in TestSearchFindsNothingInCorrectProtocol")

// With each method the protocol passes, and the runs inject faults and still decide slots.
func TestSearchFindsNothingInCorrectProtocol(t *testing.T) {
	count := *searchRuns
	if !testenv.AtLeast(testenv.Release) {
		count = 20
	}
	for _, method := range Methods {
		var total sim.Stats
		r := mustSearch(t, Options{Method: method, Seed: 1, Runs: count, Progress: func(r Result) {
			total.Crashes += r.last.Crashes
			total.Slots += r.last.Slots
			total.Elections += r.last.Elections
		}})
		if r.Failure != nil {
			require.Fail(t, r.Failure.Failure(), "%s\n%v", method, r.Schedule)
		}
		assert.Equal(t, count, r.Runs)
		assert.Greater(t, total.Slots, 10*r.Runs, method)
		assert.Greater(t, total.Elections, r.Runs, method)
		assert.Positive(t, total.Crashes, method)
	}
}

// The method uniform injects so many faults that a cluster can hardly ever spare a disk.
func TestSearchReturnsEarlierDisks(t *testing.T) {
	for _, method := range []string{"pct", "pos", "guided"} {
		ctx, stop := context.WithCancel(t.Context())
		r, err := Search(ctx, Options{Method: method, Seed: 1, Runs: 500, ValidateSteps: true,
			Small: runs.Cluster{Machine: "kv", Nodes: 5, Operations: 60}, Progress: func(r Result) {
				if r.last.Returned > 0 {
					stop()
				}
			}})
		stop()
		require.NoError(t, err)
		require.Nil(t, r.Failure, method)
		assert.Positive(t, r.last.Returned, method)
		t.Logf("%s: after %d runs", method, r.Runs)
	}
}

func forgetfulRoles() paxos.Constructors { return faultyroles.Plants["forgetful"] }

// Every method finds the mutant, and its schedule fails in the same way after a round trip through
// the text form.
func TestSearchFindsAcceptorThatSkipsWrites(t *testing.T) {
	for _, method := range Methods {
		r := mustSearch(t, Options{Method: method, Seed: 1, Runs: 5000, Roles: forgetfulRoles()})
		require.NotNil(t, r.Failure, method)
		t.Logf("%s: %d runs, %d acts: %s", method, r.Runs, r.Schedule.Size(), r.Failure.Failure())
		s, err := runs.ParseSchedule(method, r.Schedule.String())
		require.NoError(t, err)
		s.Roles, s.SkipValidation = forgetfulRoles(), true
		again, err := s.Do(nil)
		require.NoError(t, err)
		assert.Equal(t, r.Failure.Failure(), again.Failure(), method)
	}
}

// A failure of a large cluster is shrunk on a small one, and keeps its property.
func TestLongShrinkOnSmallerClusters(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := mustSearch(t, Options{Method: "pos", Seed: 2, Runs: 5000, Roles: forgetfulRoles(),
		Small: runs.Cluster{Nodes: 5}})
	require.NotNil(t, r.Failure)
	require.Equal(t, 5, r.Failure.Nodes)
	o := shrink.Options{Budget: 1_000_000, Property: r.Failure.Property()}
	small, err := Shrink(t.Context(), r.Failure, o)
	require.NoError(t, err)
	assert.Equal(t, r.Schedule.Size(), small.Before)
	bySearch := &shrinker{options: o}
	substitutes, err := bySearch.search(t.Context(), r.Schedule, smallClusters, o.Budget/2)
	require.NoError(t, err)
	for _, run := range substitutes {
		require.NoError(t, bySearch.shrink(run, o.Budget))
	}
	random := bySearch.best
	for _, small := range []shrink.Result{small, random} {
		t.Log(small, small.Outcome.Failure())
		assert.LessOrEqual(t, small.Outcome.Nodes, 3)
		assert.LessOrEqual(t, small.Run.Size(), 30)
		assert.Equal(t, r.Failure.Property(), small.Outcome.Property())
	}
	assert.LessOrEqual(t, small.Weight, random.Weight, "breadth-first search must do no worse than random search")

	reported := 0
	goal := shrink.Options{Property: "Liveness", Progress: func(r shrink.Result) { reported = r.Spent }}
	inVain := &shrinker{options: goal, spent: 7}
	substitutes, err = inVain.search(t.Context(), r.Schedule, smallClusters, 10_000)
	require.NoError(t, err)
	assert.Empty(t, substitutes)
	assert.Greater(t, inVain.spent, 10_007)
	assert.Equal(t, inVain.spent, reported, "a search without success shows progress, too")
}

// A run that violates an invariant still counts as a failure of refinement if it has a wrong step.
func TestSearchReportsWrongStep(t *testing.T) {
	r := mustSearch(t, Options{Method: "pos", Seed: 11, Runs: 500, Roles: faultyroles.Plants["pliant"], ValidateSteps: true,
		Properties: []string{"PromisesNeverFall"}})
	require.NotNil(t, r.Failure)
	assert.Equal(t, "PromisesNeverFall", r.Failure.Property())

	var again Result
	again.add(r.Failure, Options{Properties: []string{runs.Refinement}})
	assert.NotNil(t, again.Failure)
}

// From any random failure, shrinking comes to the shortest run to a decreasing promise.
func TestLongShrinkToTheShortest(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for seed := uint64(1); seed <= 3; seed++ {
		r := mustSearch(t, Options{Method: "pos", Seed: seed, Runs: 5000, Roles: faultyroles.Plants["pliant"], ValidateSteps: true,
			Small: runs.Cluster{Nodes: 3}})
		require.NotNil(t, r.Failure)
		small, err := Shrink(t.Context(), r.Failure, shrink.Options{Property: runs.Refinement})
		require.NoError(t, err)
		assert.LessOrEqual(t, small.Outcome.WrongStep().Seq, uint64(9), small)
		assert.Less(t, small.Spent, shrink.Budget/4)
	}
}

// All stages share one budget, in which a validated step costs more.
func TestLongShrinkRespectsBudget(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := mustSearch(t, Options{Method: "pos", Seed: 2, Runs: 5000, Roles: forgetfulRoles(),
		Small: runs.Cluster{Nodes: 5}})
	require.NotNil(t, r.Failure)
	const budget = 300_000
	small, err := Shrink(t.Context(), r.Failure, shrink.Options{Budget: budget})
	require.NoError(t, err)
	assert.Equal(t, budget, small.Budget)
	assert.Greater(t, small.Spent, budget/2)
	assert.Less(t, small.Spent, budget*11/10+shrink.Cost(batchRuns, 300*batchRuns, false),
		"the budget may be exceeded by one batch of the search and the last run of each stage")
	assert.Equal(t, 10*40+3*1000, shrink.Cost(10, 1000, true))
	assert.Equal(t, 10*40+2*1000, shrink.Cost(10, 1000, false))
}

func TestSearchLimitsClusterSize(t *testing.T) {
	most := runs.Cluster{Nodes: 2, Clients: 2, Operations: 3}
	for _, method := range Methods {
		mustSearch(t, Options{Method: method, Seed: 1, Runs: 20, Small: most, Progress: func(r Result) {
			assert.LessOrEqual(t, r.last.Calls, 3+2, "three operations, and a final read at each node")
		}})
	}
}

// The seed determines the search.
func TestSearchIsDeterministic(t *testing.T) {
	for _, method := range Methods {
		// The method guided begins to mutate schedules after plainRuns runs.
		o := Options{Method: method, Seed: 3, Runs: 2 * plainRuns, Small: runs.Cluster{Operations: 8}}
		a, b := mustSearch(t, o), mustSearch(t, o)
		o.Seed++
		other := mustSearch(t, o)
		assert.Equal(t, a.Steps, b.Steps, method)
		assert.Equal(t, a.States, b.States, method)
		assert.NotEqual(t, a.Steps, other.Steps, method)
	}
}

func TestSearchStopsAtLimit(t *testing.T) {
	r := mustSearch(t, Options{Method: Methods[0], Limit: time.Nanosecond})
	assert.LessOrEqual(t, r.Runs, 1)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	r, err := Search(ctx, Options{Method: Methods[0]})
	require.NoError(t, err)
	assert.Zero(t, r.Runs)
	_, err = Search(context.Background(), Options{Method: "luck"})
	assert.ErrorContains(t, err, `unknown method "luck"`)
}

// stateHasher records the abstract states of one run, in order.
type stateHasher struct {
	sim.Scheduler
	projection projection
	list       []uint64
}

func (h *stateHasher) Next(v sim.View) (sim.Act, bool) {
	h.list = append(h.list, h.projection.project(v))
	return h.Scheduler.Next(v)
}

func hashesOf(t *testing.T, s runs.Run, scheduler sim.Scheduler) []uint64 {
	h := &stateHasher{Scheduler: scheduler}
	_, err := s.Trial(h, runs.Budget).Do(nil)
	require.NoError(t, err)
	return h.list
}

// Abstract states ignore time and the operations of the seed.
func TestStatesAreAbstract(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 20, Checkpoint: 2, Window: 2}
	calm := func() sim.Scheduler { return &weighted{random: rand.New(rand.NewPCG(1, 0)), left: 400, zeroShare: 1} }
	first := hashesOf(t, s, calm())
	s.Seed = 99
	assert.Equal(t, first, hashesOf(t, s, calm()))
	distinct := map[uint64]bool{}
	for _, h := range first {
		distinct[h] = true
	}
	assert.Greater(t, len(distinct), 20, "of %d", len(first))
	assert.Less(t, len(distinct), len(first)*2/3, "one operation after another goes through the same states")
	rough := hashesOf(t, s, newUniform(rand.New(rand.NewPCG(1, 0)), 400))
	assert.NotEqual(t, first, rough)
}

func TestStateSet(t *testing.T) {
	s := newStateSet()
	assert.True(t, s.add(1<<60))
	assert.False(t, s.add(1<<60))
	assert.True(t, s.add(1<<61))
	assert.Equal(t, 2, s.count)
}

// Mutations keep a schedule valid.
func TestMutatedSchedulesAreValid(t *testing.T) {
	g := newGuided(rand.New(rand.NewPCG(1, 0)))
	s := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1}
	g.corpus = []entry{{s, 1}}
	changed := 0
	for range 2000 {
		before := s.Canonical()
		s.Acts = g.mutate(s.Acts)
		require.NoError(t, s.Validate())
		if len(before.Acts) != len(s.Canonical().Acts) {
			changed++
		}
		if g.random.IntN(20) == 0 {
			g.corpus = append(g.corpus, entry{s, 1})
		}
		s.Acts = s.Acts[:min(len(s.Acts), 50)]
	}
	assert.Greater(t, changed, 500)
}

// A sharedCounter is a state machine with a bug: all its replicas count in one variable.
type sharedCounter struct{ n *int }

func (c sharedCounter) Apply(string) string { *c.n++; return strconv.Itoa(*c.n) }
func (sharedCounter) Snapshot() string      { return "" }
func (sharedCounter) Restore(string) error  { return nil }

func TestSearchChecksRegisteredMachine(t *testing.T) {
	runs.Register("shared counter", func() workload.Workload {
		counter := sharedCounter{new(int)}
		return workload.Workload{
			NewMachine: func() paxos.Machine { return counter },
			Next:       func(sim.Chooser, int) string { return "count" },
			Read:       "count",
		}
	})
	found, err := Search(t.Context(),
		Options{Method: "pos", Seed: 1, Runs: 20, Small: runs.Cluster{Machine: "shared counter"}})
	require.NoError(t, err)
	require.NotNil(t, found.Failure)
	require.Equal(t, runs.Linearizability, found.Failure.Property())
	require.ErrorContains(t, found.Failure.CheckMachine(), "Apply must depend only on the state and its input")
}
