package fullsim

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/internal/testutil/testenv"
)

var pairs = flag.Int("pairs", 0, "how many runs TestPairsOfSteps makes: a sample by default, and all with -1")

// TestPairsOfSteps checks that maintenance does not stop a healthy majority. Another -seed gives
// another sample, and other jitter.
func TestPairsOfSteps(t *testing.T) {
	runs := plan.EnumerateSteps(*seed)
	switch {
	case *pairs > 0:
		runs = runs[:min(*pairs, len(runs))]
	case *pairs == 0 && !testenv.AtLeast(testenv.CI):
		runs = runs[:3]
	case *pairs == 0 && !testenv.AtLeast(testenv.Release):
		runs = runs[:25]
	case *pairs == 0:
		runs = runs[:100]
	}
	for _, o := range runs {
		t.Run(fmt.Sprintf("%d,%v", o.Nodes, o.Steps), func(t *testing.T) {
			t.Parallel()
			result := requirePasses(t, o)
			require.Positive(t, result.Outage, "no outage was measured")
			t.Logf("longest outage: %v", result.Outage.Round(ms))
		})
	}
}
