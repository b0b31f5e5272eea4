package member

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/proposer"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/internal/member/router"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestStatusReportsAHungDisk(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.start(1)
	_, err := m.Invoke(await.Context(t), "anne")
	require.NoError(t, err)
	c.await(1, "an idle loop", func(s Status) bool { return s.Turn == 0 && s.Stalled == 0 })
	answered := make(chan error)
	c.disks[1].set(func() { // it holds the disk
		go func() {
			_, err := m.Invoke(await.Context(t), "anne")
			answered <- err
		}()
		c.await(1, "a turn that hangs", func(s Status) bool {
			return s.Turn > 20*time.Millisecond && s.Stalled >= 20*time.Millisecond
		})
	})
	require.NoError(t, await.Receive(t, "a response", answered))
	c.await(1, "an idle loop", func(s Status) bool { return s.Turn == 0 && s.Stalled == 0 })
}

func TestStallTracker(t *testing.T) {
	p, began := stallTracker{}, time.Unix(100, 0)
	for second, now := range []struct {
		slot, next paxos.Slot
		stalled    int // since this second; -1: not at all
	}{
		{3, 3, -1},
		{3, 9, 1}, // the node is behind, and learns nothing
		{3, 9, 1},
		{4, 9, 3},
		{9, 9, -1},
	} {
		p.update(began.Add(time.Duration(second)*time.Second), &paxos.Replica{Slot: now.slot, NextSlot: now.next})
		want := time.Time{}
		if now.stalled >= 0 {
			want = began.Add(time.Duration(now.stalled) * time.Second)
		}
		require.Equal(t, want, p.since, "second %d", second)
	}
}

func TestStatusCoversDeliveredResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		var responses atomic.Uint64
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				for range 100 {
					_, err := m.Invoke(t.Context(), "panic")
					delivered := responses.Add(1)
					if !assert.ErrorIs(t, err, ErrPanicked) || !assert.GreaterOrEqual(t, m.Status().Panics, delivered) {
						return
					}
				}
			})
		}
		clients.Wait()
	})
}

func TestReadsStallUntilOneIsServed(t *testing.T) {
	env := membertest.Env()
	q := reads.NewQueue(env, 0)
	m := &core{env: env, reads: q, proposer: proposer.New(env, 7, 0, 0), router: router.New(env, router.Config{})}
	addQuery := func() { require.NoError(t, q.AddQuery(&call.Call{Query: true})) }
	startRead := func() {
		q.StartQuorumRead()
	}
	stalledSince := func(commands time.Time) time.Time {
		var s Status
		m.stall.since = commands
		m.fillRequestStatus(&s)
		return s.stalledSince
	}

	start, none := env.Now, time.Time{}
	addQuery()
	require.Equal(t, start, stalledSince(none))
	env.Now = env.Now.Add(time.Second)
	startRead()
	addQuery()
	require.Equal(t, start, stalledSince(env.Now))
	require.Equal(t, start.Add(-1), stalledSince(start.Add(-1)))

	serve := func() {
		results := make([]call.Response, len(q.TakeReady().Queries))
		q.FinishServing(results, call.NewResponseQueue(nil))
	}
	q.CompleteQuorumRead(q.Stats().LastID)
	require.Equal(t, start, stalledSince(none), "the first query waits for the state machine")
	serve()
	require.Equal(t, env.Now, stalledSince(none))
	startRead()
	q.CompleteQuorumRead(q.Stats().LastID)
	serve()
	require.Zero(t, stalledSince(none))
}
