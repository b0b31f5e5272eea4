package fullsim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

// TestLongStagesMeetFaults checks that the default workload or its interruptions end a process in
// every stage, and disturb another node in each. It runs only the seeds that aim at a missing
// combination, and then interrupts others for the rest.
func TestLongStagesMeetFaults(t *testing.T) {
	testenv.Need(t, testenv.CI)
	type pair struct {
		stage    plan.Stage
		sameNode bool
	}
	endsProcess := []Kind{plan.Kill, plan.Power, plan.Stop}
	missing := map[pair]bool{}
	for _, stage := range plan.Stages {
		if stage != plan.Streaming { // see TestCrashWhileStreaming
			missing[pair{stage, true}], missing[pair{stage, false}] = true, true
		}
	}
	for seed := uint64(0); len(missing) > 0 && seed < 10_000; seed++ {
		o := Random(seed)
		if !slices.ContainsFunc(o.Faults, func(f Fault) bool {
			return missing[pair{f.When, f.Follow}] && (!f.Follow || slices.Contains(endsProcess, f.Kind))
		}) {
			continue
		}
		t.Logf("seed %d, missing %v", seed, missing)
		for overlap := range requireSeedPasses(t, seed).Overlaps {
			if !overlap.SameNode || slices.Contains(endsProcess, overlap.Kind) {
				delete(missing, pair{overlap.Stage, overlap.SameNode})
			}
		}
	}

	for seed := uint64(0); len(missing) > 0 && seed < 200; seed++ {
		for _, o := range interruptedRuns(t, Random(seed)) {
			for _, name := range o.Interruption.When.Names() {
				if wanted := (pair{plan.Stage(name), true}); missing[wanted] && o.Interruption.Kind == plan.ByClose {
					require.True(t, requirePasses(t, o).Interrupted)
					delete(missing, wanted)
				}
			}
		}
	}
	require.Empty(t, missing)
}

// TestLongStagesMeetEachOther checks that the default workload has the pairs of stages that matter.
func TestLongStagesMeetEachOther(t *testing.T) {
	testenv.Need(t, testenv.CI)
	missing := map[plan.Pair]bool{}
	want := func(a, b plan.Stage, sameNode bool) {
		missing[plan.Pair{First: min(a, b), Second: max(a, b), SameNode: sameNode}] = true
	}
	// What members do all the time must meet in every combination.
	routine := []plan.Stage{plan.Applying, plan.Campaigning, plan.CatchingUp, plan.Checkpointing, plan.Comparing,
		plan.Pinned, plan.Reading, plan.Reconfiguring}
	for i, a := range routine {
		for _, b := range routine[:i] {
			want(a, b, true)
			want(a, b, false)
		}
	}
	// The rarer stages must meet what competes with them for the state machine or the log at their
	// own node, and an election at another.
	for _, rare := range []plan.Stage{plan.Flushing, plan.Quarantined, plan.Removing, plan.Restoring,
		plan.Transferring, plan.Upgrading} {
		want(rare, plan.Applying, true)
		want(rare, plan.Reading, true)
		want(rare, plan.Campaigning, false)
	}
	for _, rare := range []plan.Stage{plan.Fetching, plan.Flushing, plan.RefusingVotes, plan.Removing, plan.Restoring,
		plan.Transferring, plan.Upgrading} {
		want(rare, plan.Checkpointing, true)
	}
	want(plan.Removing, plan.Transferring, true)
	for seed := uint64(0); len(missing) > 0 && seed < 1000; seed++ {
		o := Random(seed)
		promising := slices.ContainsFunc(o.Faults, func(f Fault) bool { return f.Kind == plan.Diverge })
		for pair := range missing {
			promising = promising || pair.First != plan.Quarantined && pair.Second != plan.Quarantined
		}
		if !promising {
			continue
		}

		t.Logf("seed %d, missing %v", seed, missing)
		for pair := range requireSeedPasses(t, seed).Pairs {
			delete(missing, pair)
		}
	}
	require.Empty(t, missing)
}

// Random seeds stream only in short bursts, which a waiting fault seldom meets.
func TestCrashWhileStreaming(t *testing.T) {
	for _, atLeader := range []bool{true, false} {
		o := Options{Seed: 1, Clients: 60, Commands: 600, Largest: 5000, Seldom: 1, LowLimits: true,
			Faults: []Fault{{Past: 100, Kind: plan.Kill, Node: 2, For: 100 * ms, When: plan.Streaming,
				Follow: atLeader}}}
		overlap := plan.Overlap{Kind: plan.Kill, Stage: plan.Streaming, SameNode: atLeader}
		require.Positive(t, requirePasses(t, o).Overlaps[overlap])
	}
}
