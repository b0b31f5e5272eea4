package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// A removal takes effect before the operator learns of it. Upgrade then ignores the node, which
// rightly stops if its binary is old.
func TestNodeMayMissAnUpgradeDuringItsRemoval(t *testing.T) {
	hasStopped := false
	for seed := uint64(0); !hasStopped && seed < 500; seed++ {
		o := Options{Seed: seed, Commands: 10, Versions: 2, Cancel: 2, Patience: 8 * time.Second, Faults: []Fault{
			{At: time.Second, Kind: plan.Leave, Node: 3},
			{At: time.Second, Kind: plan.Upgrade, Node: 3, When: plan.Reconfiguring},
		}}
		_, err := run(o, func(w *env.World) {
			w.On.Failed.Do(func(s *env.Server) {
				hasStopped = hasStopped || s.Node.Removals > 0 && !s.Node.MayBeOutdated && s.Binary == 1
			})
		})
		require.NoError(t, err, "%v", o)
	}
	require.True(t, hasStopped, "no node has missed an upgrade")
}
