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
		stage    Stage
		sameNode bool
	}
	endsProcess := []Kind{Kill, Power, Stop}
	missing := map[pair]bool{}
	for _, stage := range plan.Stages {
		if stage != Streaming { // see TestCrashWhileStreaming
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
				if wanted := (pair{Stage(name), true}); missing[wanted] && o.Interruption.Kind == plan.ByClose {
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
	missing := map[Pair]bool{}
	want := func(a, b Stage, sameNode bool) {
		missing[Pair{First: min(a, b), Second: max(a, b), SameNode: sameNode}] = true
	}
	// What members do all the time must meet in every combination.
	routine := []Stage{Applying, Campaigning, CatchingUp, Checkpointing, Comparing, Pinned, Reading, Reconfiguring}
	for i, a := range routine {
		for _, b := range routine[:i] {
			want(a, b, true)
			want(a, b, false)
		}
	}
	// The rarer stages must meet what competes with them for the state machine or the log at their
	// own node, and an election at another.
	for _, rare := range []Stage{Flushing, Quarantined, Removing, Restoring, Transferring, Upgrading} {
		want(rare, Applying, true)
		want(rare, Reading, true)
		want(rare, Campaigning, false)
	}
	for _, rare := range []Stage{Fetching, Flushing, RefusingVotes, Removing, Restoring, Transferring, Upgrading} {
		want(rare, Checkpointing, true)
	}
	want(Removing, Transferring, true)
	for seed := uint64(0); len(missing) > 0 && seed < 1000; seed++ {
		o := Random(seed)
		promising := slices.ContainsFunc(o.Faults, func(f Fault) bool { return f.Kind == Diverge })
		for pair := range missing {
			promising = promising || pair.First != Quarantined && pair.Second != Quarantined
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
			Faults: []Fault{{Past: 100, Kind: Kill, Node: 2, For: 100 * ms, When: Streaming, Follow: atLeader}}}
		require.Positive(t, requirePasses(t, o).Overlaps[Overlap{Kind: Kill, Stage: Streaming, SameNode: atLeader}])
	}
}
