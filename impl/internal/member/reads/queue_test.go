package reads

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

type readQueueTest struct {
	*Queue
	t *testing.T
}

func newReadQueueTest(t *testing.T) readQueueTest {
	return readQueueTest{NewQueue(membertest.Env(), 0), t}
}

func (q readQueueTest) add(query string, age time.Duration) *call.Call {
	c := &call.Call{Command: batch.Command{Input: query}, Query: true, MaxStaleness: age}
	require.NoError(q.t, q.AddQuery(c))
	return c
}

// startAfter lets time pass, and reports whether a quorum read starts then.
func (q readQueueTest) startAfter(d time.Duration) bool {
	q.env.Now = q.env.Now.Add(d)
	return q.StartQuorumRead(func(overdue bool) bool { return overdue }, func(uint64) bool { return true })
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

func TestOverdueQuorumReadFallsBackToTheNextBatch(t *testing.T) {
	q := newReadQueueTest(t)
	q.add("a", 0)
	require.True(t, q.startAfter(0))
	q.add("b", 0)
	require.False(t, q.startAfter(paxos.LeaderTimeout+1))
	require.False(t, q.Stats().Reading)
	q.add("c", 0)
	require.False(t, q.StartQuorumRead(func(overdue bool) bool { return overdue }, func(uint64) bool { return false }))

	for lane := range 2 {
		require.True(t, q.NeedsBatch())
		q.AttachToBatch(lane)
		require.False(t, q.NeedsBatch())
		q.DetachFromBatch(0) // The first batch is abandoned.
	}
	q.CompleteBatch(0, time.Time{})
	require.Empty(t, q.serve(9))
	q.CompleteBatch(1, q.env.Now)
	q.add("d", 1)
	require.Equal(t, "abcd", q.serve(9))
}

func TestCanceledReadersAreDroppedAtEveryStage(t *testing.T) {
	q := newReadQueueTest(t)
	var queries []*call.Call
	var backups []*apply.BackupRequest
	toFallback := func() { q.StartQuorumRead(func(bool) bool { return true }, nil) }
	for _, advance := range []func(){
		func() { q.startAfter(0); q.CompleteQuorumRead(q.lastID) },
		func() { toFallback(); q.AttachToBatch(3) },
		toFallback,
		func() { q.startAfter(0) },
		func() {},
	} {
		queries, backups = append(queries, q.add("a", 0)), append(backups, &apply.BackupRequest{})
		q.AddBackup(backups[len(backups)-1])
		advance()
	}
	held := q.ready.Len() + len(q.readyBackups)
	q.forEachGroup(func(r *group) { held += len(r.queries) + len(r.backups) })
	require.Equal(t, 10, held)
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
