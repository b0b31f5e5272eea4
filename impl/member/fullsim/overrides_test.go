package fullsim

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/internal/testutil/testenv"
)

// Only the simulator checks that the cluster makes progress despite an override. One that never
// applies here is either unchecked or dead. So each must apply in some run, unless a test of
// impl/member/overrides_test.go names it.
func TestEachOverrideApplies(t *testing.T) {
	testenv.Need(t, testenv.Release)
	ownTests, err := os.ReadFile("../overrides_test.go")
	require.NoError(t, err)
	missing := slices.DeleteFunc(slices.Clone(simhook.Overrides), func(name string) bool {
		return strings.Contains(string(ownTests), strconv.Quote(name)+": func(")
	})
	require.NotEmpty(t, missing)

	counts := map[string]int{}
	add := func(r Result) {
		for name, count := range r.Overrides {
			counts[name] += count
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return counts[name] > 0 })
	}

	// Few seeds have these situations.
	catchUp := onBusyLinks(70, plan.Kill, 7*time.Second)
	catchUp.Load.For = 25 * time.Second
	add(requirePasses(t, catchUp))
	for _, kind := range []Kind{plan.Foreign, plan.Diverge} {
		add(requirePasses(t, Options{Commands: 300, Pause: 100 * ms, CompareEvery: 500 * ms,
			Faults: []Fault{{At: time.Second, Kind: kind, Node: 1, For: 2 * time.Second}}}))
	}
	for seed := uint64(0); len(missing) > 0 && seed < 500; seed++ {
		add(requireSeedPasses(t, seed))
	}

	for _, name := range simhook.Overrides {
		t.Logf("%-24s %9d", name, counts[name])
	}
	require.Empty(t, missing, "these overrides never apply: delete them, or add a run or a test")
}
