package whole

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLongStagesMeetFaults checks that the default workload ends a process in every stage, and disturbs
// another node in each. It runs only the seeds that aim at a missing combination.
func TestLongStagesMeetFaults(t *testing.T) {
	type pair struct {
		stage    Stage
		sameNode bool
	}
	endsProcess := []Kind{Kill, Power, Stop}
	missing := map[pair]bool{}
	for _, stage := range stages {
		missing[pair{stage, true}], missing[pair{stage, false}] = true, true
	}
	for seed := uint64(0); len(missing) > 0 && seed < 10_000; seed++ {
		o := Random(seed)
		if !slices.ContainsFunc(o.Faults, func(f Fault) bool {
			return missing[pair{f.When, false}] || missing[pair{f.When, true}] && slices.Contains(endsProcess, f.Kind)
		}) {
			continue
		}
		for overlap := range requirePasses(t, o).Overlaps {
			if !overlap.SameNode || slices.Contains(endsProcess, overlap.Kind) {
				delete(missing, pair{overlap.Stage, overlap.SameNode})
			}
		}
	}
	require.Empty(t, missing)
}
