package member

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
	"multipaxos/internal/member/router"
)

func TestWindowFollowsThroughput(t *testing.T) {
	w := proposalWindow{env: &base.Env{Scale: 1, Limits: defaultLimits, Now: time.Unix(1e9, 0)}}
	// run completes bytes in each of three leader timeouts, in ten parts.
	run := func(bytes int) {
		for range 30 {
			w.env.Now = w.env.Now.Add(paxos.LeaderTimeout / 10)
			w.recordCompleted(bytes / 10)
		}
	}
	require.Equal(t, 1<<20, w.bytes())
	run(2_000_000)
	require.Equal(t, 2_000_000, w.bytes())
	run(50_000_000)
	require.Equal(t, 4<<20, w.bytes())
	require.Equal(t, 128<<10, w.batchBytes())
	run(100_000)
	require.Equal(t, 1<<20, w.bytes(), "after the link has become slow")
	run(50_000_000)
	w.env.Now = w.env.Now.Add(2 * paxos.LeaderTimeout)
	require.Equal(t, 1<<20, w.bytes(), "after a pause")
}

func TestBatchEndsAtItsLimitOrALargeCommand(t *testing.T) {
	for _, test := range []struct {
		sizes []int
		n     int
		full  bool
	}{
		{[]int{30_000, 30_000, 30_000}, 3, false},
		{[]int{30_000, 30_000, 30_000, 30_000, 30_000}, 4, true},
		{[]int{100, base.LargeMessage, 100}, 2, true},
	} {
		var r router.Router
		for _, size := range test.sizes {
			r.queued = append(r.queued, &call.Call{Command: batch.Command{Input: strings.Repeat("x", size)}})
		}
		n, full := r.NextBatch(100_000)
		require.Equal(t, []any{test.n, test.full}, []any{n, full}, test.sizes)
	}
}
