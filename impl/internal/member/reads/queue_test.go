package reads

import (
	"math"
	"runtime"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

type readQueueTest struct {
	*Queue
	env *base.Env
	t   *testing.T
}

func newReadQueueTest(t *testing.T) readQueueTest {
	env := membertest.Env()
	return readQueueTest{NewQueue(env, 0), env, t}
}

func (q readQueueTest) add(query string, age time.Duration) *call.Call {
	c := &call.Call{Command: batch.Command{Input: query}, Query: true, MaxStaleness: age}
	require.NoError(q.t, q.AddQuery(c))
	return c
}

// startAfter lets time pass, and reports whether a quorum read starts then.
func (q readQueueTest) startAfter(d time.Duration) bool {
	q.env.Now = q.env.Now.Add(d)
	_, ok := q.StartQuorumRead()
	return ok
}

// read runs a quorum read that takes some time.
func (q readQueueTest) read(d time.Duration) {
	require.True(q.t, q.startAfter(0))
	q.env.Now = q.env.Now.Add(d)
	require.NoError(q.t, q.CompleteQuorumRead(q.Stats().LastID))
}

// serve runs up to n ready queries, and returns those whose clients get a response.
func (q readQueueTest) serve(n int) (queries string) {
	responses := call.NewResponseQueue(func(c *call.Call, _ call.Response) { queries += c.Command.Input })
	q.FinishServing(make([]call.Response, min(n, len(q.TakeReady().Queries))), responses)
	responses.Flush()
	return queries
}

// The test plays a bug that lets a query join the read in flight, within the same instant.
func TestQuorumReadRefusesToServeALaterQuery(t *testing.T) {
	q := newReadQueueTest(t)
	q.add("a", 0)
	require.True(t, q.startAfter(0))
	q.add("b", 0)
	q.current.moveFrom(&q.waiting)
	require.EqualError(t, q.CompleteQuorumRead(q.lastID), "read 1 would serve a query that arrived after it began")
	require.Empty(t, q.serve(9))
}

func TestQuorumReadServesOnlyQueriesFromBeforeItsStart(t *testing.T) {
	q := newReadQueueTest(t)
	require.False(t, q.startAfter(0))
	q.add("a", 0)
	q.add("b", time.Hour)
	require.True(t, q.startAfter(0))
	q.add("c", 0)
	require.False(t, q.startAfter(paxos.LeaderTimeout), "one is in flight")
	q.CompleteQuorumRead(q.lastID - 1)
	require.Empty(t, q.serve(9))
	q.CompleteQuorumRead(q.lastID)
	q.add("d", paxos.LeaderTimeout)
	q.add("e", paxos.LeaderTimeout-1)
	require.Equal(t, "a", q.serve(1))
	require.Equal(t, "bd", q.serve(9)+q.serve(9))
	require.True(t, q.startAfter(0))
	q.CompleteQuorumRead(q.lastID)
	require.Equal(t, "ce", q.serve(9))
	require.Zero(t, q.pending)
}

// advanceClocks returns the time after the two clocks have advanced by different amounts. Package
// time has no function for that, so the result is checked.
func advanceClocks(t *testing.T, now time.Time, wall, monotonic time.Duration) time.Time {
	later := now.Add(wall)
	(*struct {
		_         uint64
		monotonic time.Duration
	})(unsafe.Pointer(&later)).monotonic += monotonic - wall
	require.Equal(t, monotonic, later.Sub(now))
	require.Equal(t, wall, later.Round(0).Sub(now))
	return later
}

func TestStaleReadGoesByTheClockThatShowsMore(t *testing.T) {
	for name, passed := range map[string]struct{ wall, monotonic time.Duration }{
		"the machine sleeps":         {time.Hour, time.Second},
		"the wall clock is set back": {-time.Hour, time.Hour},
	} {
		q := newReadQueueTest(t)
		q.env.Now = time.Now()
		q.add("a", 0)
		q.read(0)
		require.Equal(t, "a", q.serve(9))

		q.env.Now = advanceClocks(t, q.env.Now, passed.wall, passed.monotonic)
		q.add("b", time.Hour-1)
		q.add("c", time.Hour)
		require.Equal(t, "c", q.serve(9), name)
	}
}

func TestAppliedBatchShowsThatTheStateIsFresh(t *testing.T) {
	q := newReadQueueTest(t)
	q.ObserveFreshness(q.env.Now)
	q.ObserveFreshness(q.env.Now.Add(-time.Hour))
	q.add("a", 1)
	q.add("b", 0)
	require.Equal(t, "a", q.serve(9))
}

func TestCanceledReadersAreDroppedAtEveryStage(t *testing.T) {
	q := newReadQueueTest(t)
	var queries []*call.Call
	var backups []*apply.BackupRequest
	for _, advance := range []func(){
		func() { q.startAfter(0); q.CompleteQuorumRead(q.lastID) },
		func() { q.startAfter(0) },
		func() {},
	} {
		queries, backups = append(queries, q.add("a", 0)), append(backups, &apply.BackupRequest{})
		q.AddBackup(backups[len(backups)-1])
		advance()
	}
	held := q.ready.Len() + len(q.readyBackups)
	q.forEachGroup(func(r *group) { held += len(r.queries) + len(r.backups) })
	require.Equal(t, 6, held)
	for i, c := range queries {
		q.Cancel(c)
		q.CancelBackup(backups[i])
		require.Empty(t, c.Command.Input)
	}
	require.Zero(t, q.pending)
	require.Zero(t, q.Len())
}

func TestDrainReturnsEachWantedQueryOnce(t *testing.T) {
	q := newReadQueueTest(t)
	q.freshAsOf = q.env.Now
	serving := q.add("a", 1)
	q.TakeReady()
	waiting := q.add("b", 0)
	q.Cancel(q.add("c", 0))
	require.Equal(t, []*call.Call{waiting, serving}, q.Drain().Queries)
	require.Empty(t, q.Drain().Queries)
}

func TestJobsTakeABoundedNumberOfQueries(t *testing.T) {
	q := newReadQueueTest(t)
	q.freshAsOf = q.env.Now
	for range maxJobQueries + 1 {
		q.add("a", 1)
	}
	require.Len(t, q.serve(2*maxJobQueries), maxJobQueries)
	require.Equal(t, "a", q.serve(9))
}

func TestLinearizableQueryNeedsItsOwnReadEvenIfNoTimeHasPassed(t *testing.T) {
	q := newReadQueueTest(t)
	q.add("a", math.MaxInt64)
	require.Empty(t, q.serve(9), "the age of the state is unknown")
	q.read(0)
	q.add("b", 0)
	require.Equal(t, "a", q.serve(9))
}

func TestBarrierIsPassedByTheFirstReadThatBeginsAfterIt(t *testing.T) {
	q := newReadQueueTest(t)
	var first, second Barrier
	require.False(t, q.CatchUp(&first))
	require.True(t, q.startAfter(0))
	require.False(t, q.CatchUp(&second))
	require.NoError(t, q.CompleteQuorumRead(q.Stats().LastID))
	require.True(t, q.CatchUp(&first))
	require.False(t, q.CatchUp(&second))

	q.Drain() // a quarantine, which is then lifted
	q.read(0)
	require.True(t, q.CatchUp(&second))
	require.False(t, q.startAfter(0), "nobody waits")
}

func TestBackupIsServedOnceAndWaitsForAReadUnlessItIsLocal(t *testing.T) {
	q := newReadQueueTest(t)
	local, current := &apply.BackupRequest{Local: true}, &apply.BackupRequest{}
	q.AddBackup(local)
	q.AddBackup(current)
	require.Equal(t, 2, q.Len())
	require.Equal(t, []*apply.BackupRequest{local}, q.TakeReady().Backups)
	q.FinishServing(nil, call.NewResponseQueue(nil))
	q.read(0)
	require.Equal(t, []*apply.BackupRequest{current}, q.Drain().Backups)
	require.Empty(t, q.TakeReady().Backups)
}

// Readiness and the metrics rest on the queue's Stats.
func TestStatsShowWhetherQueriesAreServed(t *testing.T) {
	q := newReadQueueTest(t)
	arrivedAt := q.env.Now
	q.add("a", 0)
	q.add("b", 0)
	require.NoError(t, q.AddQuery(&call.Call{Query: true, Barrier: true}))
	q.read(time.Second)
	q.Cancel(q.add("c", 0))
	require.Equal(t, arrivedAt, q.Stats().WaitingSince)
	q.serve(1)
	require.Equal(t, q.env.Now, q.Stats().WaitingSince)
	require.Equal(t, arrivedAt, q.Stats().QueuedSince)
	q.serve(1)
	q.serve(1)
	s := q.Stats()
	require.Zero(t, s.WaitingSince)
	require.Equal(t, []uint64{2, 3, 1}, []uint64{s.Served, s.Completed, s.Canceled})
}

func TestIdleMemberRetainsNoQuery(t *testing.T) {
	q := newReadQueueTest(t)
	retained := weak.Make(q.add("a", 0))
	q.read(0)
	q.serve(1)
	runtime.GC()
	require.Nil(t, retained.Value())
	runtime.KeepAlive(q)
}
