package plan

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// Sequels are also a test of the protocol, with all checks. They must bring slots into dispute, or
// they would test little.
func TestSequelsDisputeSlotsAndPass(t *testing.T) {
	count := 60
	if testenv.AtLeast(testenv.Release) {
		count = 600
	}
	disputed := 0
	for seed := range count {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		p := New(r.Uint32()).Extend(r, 0, 4)
		p.Sequel, p.SkipRecovery, p.Challenge, p.Cluster.SkipLinearizability = true, true, 1|r.Uint32(), true
		run, err := p.Run()
		require.NoError(t, err)
		require.NoError(t, run.CheckSkippedHistory())
		require.Empty(t, run.Failure(), "seed %d", seed)
		if slices.ContainsFunc(run.Ends, func(e End) bool { return slices.ContainsFunc(e.Slots, SlotState.Disputed) }) {
			disputed++
		}
	}
	assert.Greater(t, disputed, count/8)
}
