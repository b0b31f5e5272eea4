package fullsim

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

var crashLoops = flag.Uint64("crash-loops", 30, "number of seeds for TestLongMajorityServesBesideACrashLoop")

func TestLongMajorityServesBesideACrashLoop(t *testing.T) {
	testenv.Need(t, testenv.CI)
	count := *crashLoops
	if !testenv.AtLeast(testenv.Release) {
		count = 8
	}
	for seed := range count {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			result := requirePasses(t, plan.CrashLoop(sim.Seeded(seed), seed))
			assert.Greater(t, result.Crashes, 2)
		})
	}
}
