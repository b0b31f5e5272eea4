package admission

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
)

// A member must not stay throttled long after its commands have become cheap. Nor may a single
// costly command throttle it.
func TestBatchSizeFollowsTheRecentCostOfCommands(t *testing.T) {
	sizeAfter := func(costs ...[]time.Duration) int {
		w := NewWindow(membertest.Env())
		w.SetPath(3, 0, 0, 0)
		for _, cost := range slices.Concat(costs...) {
			w.ObserveApplied(1, cost)
		}
		return w.batchCommands()
	}
	cheap, dear := slices.Repeat([]time.Duration{ms / 4}, 50_000), slices.Repeat([]time.Duration{4 * ms}, 50_000)
	require.Less(t, sizeAfter(cheap, dear), sizeAfter(cheap)/4)
	require.InEpsilon(t, sizeAfter(cheap), sizeAfter(dear, cheap), 0.25)
	require.InEpsilon(t, sizeAfter(cheap), sizeAfter(cheap, dear[:1]), 0.25)
}

// If batches shrank too slowly, each would take longer than the last, until all responses are late.
func TestBatchesShrinkSoonerWhileCostsKeepRising(t *testing.T) {
	batchAfter := func(first, second time.Duration) int {
		w := NewWindow(membertest.Env())
		w.ObserveApplied(100, ms)
		w.ObserveApplied(1, first)
		w.ObserveApplied(1, second)
		return w.batchCommands()
	}
	require.Less(t, batchAfter(50*ms, 100*ms), batchAfter(100*ms, 50*ms))
}
