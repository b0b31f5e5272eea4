package call

import (
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
)

func TestClientGetsOneResponseAndNoUnsyncedResult(t *testing.T) {
	got := map[uint64][]Response{}
	q := NewResponseQueue(func(c *Call, r Response) { got[c.ID] = append(got[c.ID], r) })
	result, busy := Response{Answer: batch.Answer{Output: "x"}}, Response{Err: base.ErrBusy}
	synced := &Call{ID: 1}
	q.Add(synced, result)
	q.Add(&Call{ID: 2, Internal: true}, result)
	require.Empty(t, got)
	q.Flush()
	require.Zero(t, q.Len())

	q.SendNow(synced, busy)
	q.Add(&Call{ID: 3}, result)
	q.Add(&Call{ID: 4}, busy)
	q.FailAll(base.ErrDisk)
	require.Equal(t, map[uint64][]Response{1: {result}, 3: {{Err: base.OutcomeUnknown(base.ErrDisk)}}, 4: {busy}}, got)
}

func TestIdleMemberRetainsNoResponse(t *testing.T) {
	q, c := NewResponseQueue(func(*Call, Response) {}), &Call{}
	retained := weak.Make(c)
	q.Add(c, Response{})
	q.Flush()
	runtime.GC()
	require.Nil(t, retained.Value())
	runtime.KeepAlive(q)
}
