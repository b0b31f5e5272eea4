package plan

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

func randomPlan(seed uint64) Plan { return Decode(faultyroles.RandomBytes(seed, 4*16)) }

// adversarialPlan returns a short plan that goes on after a violated invariant, as those of the
// search for harm do.
func adversarialPlan(seed uint64) Plan {
	p := Decode(faultyroles.RandomBytes(seed, 4*(2+int(seed%5))))
	p.Challenge, p.SkipRecovery, p.Cluster.KeepGoing = uint32(1+seed), true, true
	return p
}

func TestAdversaryCannotHarmCorrectProtocol(t *testing.T) {
	plans := 800
	if !testenv.AtLeast(testenv.Release) {
		plans = 200
	}
	for seed := range uint64(plans) {
		p := adversarialPlan(seed)
		p.SkipRecovery = seed%8 != 0
		p.Cluster.SkipLinearizability = p.SkipRecovery
		r, err := p.Run()
		require.NoError(t, err)
		require.Empty(t, r.Failure(), "%v", r.Run)
	}
}

// The adversary exists because ordinary plans of the same length seldom get this far.
func TestAdversaryShowsLostWritesToClients(t *testing.T) {
	countAnomalies := func(adversarial bool) (n int) {
		for seed := range uint64(200) {
			p := adversarialPlan(seed)
			p.Cluster.Roles = faultyroles.Plants["forgetful"]
			p.Cluster.SkipLinearizability, p.Cluster.SkipValidation = true, true
			if !adversarial {
				p.Challenge = 0
			}
			r, err := p.Run()
			require.NoError(t, err)
			if r.WrongResponse() != nil {
				n++
			}
		}
		return n
	}
	with, without := countAnomalies(true), countAnomalies(false)
	assert.Greater(t, with, 3*without+10)
}

// The correct protocol passes these plans without seeming unsafe, and they use each fault.
func TestPlansPass(t *testing.T) {
	plans := 600
	if !testenv.AtLeast(testenv.Release) {
		plans = 100
	}
	used := map[sim.ActKind]bool{}
	var elections, removed, returned int
	for seed := range uint64(plans) {
		r, err := randomPlan(seed).Run()
		require.NoError(t, err)
		require.Empty(t, r.Failure(), "%v", r.Run)
		for _, end := range r.Ends {
			require.False(t, slices.ContainsFunc(end.Slots, SlotState.Unsafe), "plan %d: %+v", seed, end)
		}
		for _, a := range r.Run.Acts {
			used[a.Kind] = true
		}
		elections, removed, returned = elections+r.Elections, removed+r.Removed, returned+r.Returned
	}
	for _, kind := range []sim.ActKind{
		sim.CrashBeforeWrites, sim.CrashAfterWrites, sim.Drop, sim.Duplicate, sim.Kill, sim.Wipe, sim.Retry,
		sim.Abandon, sim.Campaign,
	} {
		assert.True(t, used[kind], "no plan has the act %v", kind)
	}
	assert.Greater(t, elections, 4*plans)
	assert.Positive(t, removed)
	assert.Positive(t, returned)
}

// A run is saved and shrunk as a schedule, so the text of that schedule must repeat it.
func TestScheduleRepeatsPlan(t *testing.T) {
	for seed := range uint64(20) {
		r, err := randomPlan(seed).Run()
		require.NoError(t, err)
		s, err := runs.ParseSchedule("plan", r.Run.String())
		require.NoError(t, err)
		again, err := s.Do(nil)
		require.NoError(t, err)
		require.Equal(t, r.Stats, again.Stats)
		require.Equal(t, r.History.Events, again.History.Events)
	}
}

func TestMutationKeepsEarlierEpisodes(t *testing.T) {
	p := randomPlan(1)
	before, err := p.Run()
	require.NoError(t, err)
	after, err := p.Mutate(rand.New(rand.NewPCG(1, 1)), 4).Run()
	require.NoError(t, err)
	assert.Equal(t, before.Ends[:4], after.Ends[:4])
	assert.NotEqual(t, before.Ends, after.Ends)
	assert.Equal(t, randomPlan(1), p)
}

func TestLostWritesAreUnsafe(t *testing.T) {
	for seed := range uint64(100) {
		p := randomPlan(seed)
		p.Cluster.Roles = faultyroles.Plants["forgetful"]
		p.Cluster.KeepGoing, p.Cluster.SkipLinearizability = true, true
		r, err := p.Run()
		require.NoError(t, err)
		for _, end := range r.Ends {
			if slices.ContainsFunc(end.Slots, SlotState.Unsafe) {
				return
			}
		}
	}
	t.Fatal("no plan reached an unsafe state with Acceptors that write nothing")
}

func TestDecodeAcceptsAnyLength(t *testing.T) {
	for length, episodes := range map[int]int{0: 0, 3: 0, 5: 1, 12: 2, 10_000: maxEpisodes} {
		assert.Len(t, Decode(make([]byte, length)).Episodes, episodes)
	}
}
