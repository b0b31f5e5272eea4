package runs

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim"
)

var leftSeeds = flag.Int("leftseeds", 1, "number of seeds for TestRejoinAfterAllKnownMembersLeft, starting at 376")

// Members leave and join while nodes lose their disks. With seed 376, a node gets its snapshot from
// one that knows only removed members. Both must discover the current ones.
func TestRejoinAfterAllKnownMembersLeft(t *testing.T) {
	scenario := func(seed uint64) Scenario {
		s := Scenario{Machine: "bank", Nodes: 3, Clients: 6, Operations: 200, Faults: sim.AllFaults(), Checkpoint: 15,
			Reads: true, Seed: seed}
		s.Faults.Members = true
		return s
	}
	first, begun := uint64(376), time.Now()
	r, err := Soak(t.Context(), SoakOptions{Scenario: scenario, First: first,
		Last: first + uint64(*leftSeeds) - 1, Workers: 1})
	require.NoError(t, err)
	if r.Failure != nil {
		require.Empty(t, r.Failure.Failure(), r.Failure.Scenario.Command())
	}
	require.Positive(t, r.Total.Removed*r.Total.Wiped)
	t.Log(r.Summary(time.Since(begun)))
}
