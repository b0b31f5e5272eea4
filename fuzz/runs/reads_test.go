package runs

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim"
)

var readSeeds = flag.Int("readseeds", 20, "number of seeds for TestReadsDuringEveryFault")

// Clients use quorum reads in the scenarios of a soak. In every second one, members also leave and
// join.
func TestReadsDuringEveryFault(t *testing.T) {
	total := sim.Stats{}
	for seed := range uint64(*readSeeds) {
		s := SoakScenario(seed)
		s.Reads = true
		if seed%2 == 0 {
			s.Faults, s.Swarm = sim.AllFaults(), false
			s.Faults.Members = true
		}
		o, err := s.Run(nil, nil)
		require.NoError(t, err)
		require.Empty(t, o.Failure(), s.Command())
		total.Reads += o.Stats.Reads
		total.Removed += o.Removed
		total.Wiped += o.Wiped
		total.Answered += o.Answered
	}
	require.Positive(t, total.Removed*total.Wiped)
	require.Greater(t, total.Reads, total.Answered/10)
	t.Logf("%d of %d responses from quorum reads; %d members removed, %d disks lost", total.Reads, total.Answered,
		total.Removed, total.Wiped)
}
