package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEarlierDisksReturn runs clusters whose nodes alternate between their disks.
func TestEarlierDisksReturn(t *testing.T) {
	returned := 0
	for seed := range uint64(24) {
		o := options(3+2*int(seed%2), 600, AllFaults())
		o.Checkpoint, o.Window = 4, 4
		o.Faults.Return, o.Faults.Members = true, seed%3 == 0
		r, err := Run(o, Seeded(seed))
		require.NoError(t, err)
		require.Nil(t, r.Violation, "seed %d", seed)
		returned += r.Returned
	}
	require.Greater(t, returned, 24)
}
