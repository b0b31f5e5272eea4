package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

var allStores = []paxos.Address{1, 2, 3}

// TestLongStorePhasesMeetFaults checks that a crash, an error and a full disk each strike all
// phases of a store's work. A run draws the phase, and only a large state has all four.
func TestLongStorePhasesMeetFaults(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, kind := range []Kind{plan.StoreCrash, plan.StoreError, plan.StoreFull} {
		missing := map[env.Phase]bool{
			env.CommitPhase: true, env.ExportPhase: true, env.TransferPhase: true, env.RestorePhase: true,
		}
		for seed := uint64(0); len(missing) > 0 && seed < 100; seed++ {
			o := Options{Seed: seed, Commands: 50, Pause: 50 * ms, State: plan.LargeState, Stores: allStores,
				Faults: []Fault{{At: time.Second, Kind: kind, Node: 1, For: 500 * ms}}}
			_, err := run(o, func(w *env.World) {
				w.On.PhaseStruck.Do(func(f env.PhaseFault) { delete(missing, f.Phase) })
			})
			require.NoError(t, err, "%v", o)
		}
		require.Empty(t, missing, kind)
	}
}

// TestSlowCommitsKeepTheLeader has commits that take up to five leader timeouts.
func TestSlowCommitsKeepTheLeader(t *testing.T) {
	o := Options{Seed: 1, Commands: 300, Pause: 50 * ms, CheckpointBytes: 10_000, Stores: allStores,
		CommitTime: time.Second}
	result := requirePasses(t, o)
	require.Greater(t, result.Slowest, 500*ms, "no client has waited for a slow commit")
	require.Equal(t, 1, result.Leaders)
}
