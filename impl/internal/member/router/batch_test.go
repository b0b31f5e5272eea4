package router

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
)

func TestBatchEndsAtItsLimit(t *testing.T) {
	for _, test := range []struct {
		sizes []int
		n     int
		full  bool
	}{
		{[]int{30_000, 30_000, 30_000}, 3, false},
		{[]int{30_000, 30_000, 30_000, 30_000, 30_000}, 4, true},
		{[]int{100, base.LargeMessage, 100}, 3, false},
	} {
		r := newRouterTest(1, 5)
		for _, size := range test.sizes {
			r.queued = append(r.queued, &call.Call{Command: batch.Command{Input: strings.Repeat("x", size)}})
		}
		n, full := r.NextBatch(100_000)
		require.Equal(t, []any{test.n, test.full}, []any{n, full}, test.sizes)
	}
}

func TestLargeCommandTravelsAloneUnlessLanesAreScarce(t *testing.T) {
	for _, test := range []struct{ size, spareLanes, n int }{
		{base.LargeMessage, 3, 1}, {base.LargeMessage, 2, 3}, {base.LargeMessage / 2, 3, 3},
	} {
		r := newRouterTest(1, 5)
		for range 3 {
			r.queued = append(r.queued, &call.Call{Command: batch.Command{Input: strings.Repeat("x", test.size)}})
		}
		n, _ := r.NextBatch(r.BatchLimit(1<<20, test.spareLanes))
		require.Equal(t, test.n, n, "%+v", test)
	}
}

// A proposed command cannot be taken back, however costly it turns out to be.
func TestBurstOfUnknownCostIsNotProposedAtOnce(t *testing.T) {
	const commands = 2000
	r := newCluster(t, 1)
	for range commands {
		r.submit(1, 0)
	}
	var inFlight [call.NumTracks]int
	for i := 0; i < commands && r.MayPropose(false, 0, inFlight); i++ {
		inFlight[call.InOrder] += len(r.TakeBatch(nil, math.MaxInt))
	}
	require.True(t, r.HasQueued())
}

// The responses of a batch leave only at its end.
func TestCommandThatTakesLongHasABatchOfItsOwn(t *testing.T) {
	r := newCluster(t, 1)
	r.Window().ObserveApplied(1, time.Minute)
	r.submit(1, 0)
	r.submit(1, 0)
	require.Len(t, r.TakeBatch(nil, math.MaxInt), 1)
}

func TestUrgencyUnderAnEarlierLeaderDoesNotSplitABatch(t *testing.T) {
	r := newCluster(t, 1)
	r.submit(1, time.Second)
	r.submit(1, 0)
	r.admitAfter(time.Second - time.Millisecond)
	r.Redirect(2)
	r.ForwardQueued()
	r.Redirect(1)
	require.Len(t, r.TakeBatch(nil, math.MaxInt), 2)
}
