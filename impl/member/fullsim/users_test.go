package fullsim

import (
	"errors"
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

var workloads = flag.Int("workloads", 0, "how many seeds TestNoHarm runs, if not its fixed sample")

// TestNoHarm runs only workloads of ordinary users, and lists the figures of each.
func TestNoHarm(t *testing.T) {
	count := *workloads
	if count == 0 && !testenv.AtLeast(testenv.CI) {
		count = 3
	} else if count == 0 {
		count = 30
	}

	broken, checked := map[string]int{}, 0
	for i := range uint64(count) {
		o := plan.WithUsers(*seed + i)
		result, err := Run(o)
		t.Logf("seed %d: %d nodes, %v\nwith the control: %v\nwithout it:       %v", o.Seed, o.Nodes, o.Faults,
			result.Users, result.Uncontrolled)
		checked += result.Excuses[plan.Excuse{Clause: "NoHarm/collapse"}]
		if v, ok := errors.AsType[*Violation](err); ok {
			broken[v.Clause]++
			t.Errorf("seed %d: %s: %.300s\n%s", o.Seed, v.Clause, v.Detail, v.Again())
		} else {
			require.NoError(t, err)
		}
	}

	t.Logf("in %d workloads, %d groups were compared; broken: %v", count, checked, broken)
	assert.True(t, checked > 0 || *workloads > 0, "the sample compares nothing")
}
