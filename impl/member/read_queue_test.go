package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

type readQueueTest struct {
	*readQueue
	t *testing.T
}

func newReadQueueTest(t *testing.T) readQueueTest {
	return readQueueTest{&readQueue{nodeContext: testContext()}, t}
}

func (q readQueueTest) add(query string, age time.Duration) *call {
	c := &call{command: batch.Command{Input: query}, query: true, maxStaleness: age}
	require.NoError(q.t, q.addQuery(c))
	return c
}

// startAfter lets time pass, and reports whether a quorum read starts then.
func (q readQueueTest) startAfter(d time.Duration) bool {
	q.now = q.now.Add(d)
	return q.startQuorumRead(func() bool { return true }, func(uint64) bool { return true })
}

// serve runs up to n ready queries, and returns those whose clients get a response.
func (q readQueueTest) serve(n int) (queries string) {
	responses := &responseQueue{deliver: func(c *call, _ response) { queries += c.command.Input }}
	q.finishServing(make([]response, min(n, len(q.takeReady().queries))), responses)
	responses.flush()
	return queries
}

func TestQuorumReadServesOnlyQueriesFromBeforeItsStart(t *testing.T) {
	q := newReadQueueTest(t)
	require.False(t, q.startAfter(0))
	q.add("a", 0)
	q.add("b", time.Hour)
	require.True(t, q.startAfter(0))
	q.add("c", 0)
	require.False(t, q.startAfter(paxos.LeaderTimeout), "one is in flight")
	q.completeQuorumRead(q.id - 1)
	require.Empty(t, q.serve(9))
	q.completeQuorumRead(q.id)
	q.add("d", paxos.LeaderTimeout)
	q.add("e", paxos.LeaderTimeout-1)
	require.Equal(t, "a", q.serve(1))
	require.Equal(t, "bd", q.serve(9))
	require.True(t, q.startAfter(0))
	q.completeQuorumRead(q.id)
	require.Equal(t, "ce", q.serve(9))
	require.Zero(t, q.pending)
}

func TestOverdueQuorumReadFallsBackToTheNextBatch(t *testing.T) {
	q := newReadQueueTest(t)
	q.add("a", 0)
	require.True(t, q.startAfter(0))
	q.add("b", 0)
	require.False(t, q.startAfter(paxos.LeaderTimeout+1))
	require.False(t, q.hasQuorumRead())
	q.add("c", 0)
	require.False(t, q.startQuorumRead(func() bool { return true }, func(uint64) bool { return false }))

	for lane := range 2 {
		require.True(t, q.needsBatch())
		q.attachToBatch(lane)
		require.False(t, q.needsBatch())
		q.detachFromBatch(0) // The first batch is abandoned.
	}
	q.completeBatch(0, time.Time{})
	require.Empty(t, q.serve(9))
	q.completeBatch(1, q.now)
	q.add("d", 1)
	require.Equal(t, "abcd", q.serve(9))
}

func TestCanceledReadersAreDroppedAtEveryStage(t *testing.T) {
	q := newReadQueueTest(t)
	var queries []*call
	var backups []*backupRequest
	toFallback := func() { q.startQuorumRead(func() bool { return false }, nil) }
	for _, advance := range []func(){
		func() { q.startAfter(0); q.completeQuorumRead(q.id) },
		func() { toFallback(); q.attachToBatch(3) },
		toFallback,
		func() { q.startAfter(0) },
		func() {},
	} {
		queries, backups = append(queries, q.add("a", 0)), append(backups, &backupRequest{})
		q.addBackup(backups[len(backups)-1])
		advance()
	}
	held := 0
	q.forEachGroup(func(r *readers) { held += len(r.queries) + len(r.backups) })
	require.Equal(t, 10, held)
	for i, c := range queries {
		q.cancel(c)
		q.cancelBackup(backups[i])
		require.Empty(t, c.command.Input)
	}
	require.Zero(t, q.pending)
	for _, r := range append(q.batches[:], q.ready, q.fallback, q.inFlight, q.waiting) {
		require.True(t, r.isEmpty())
	}
}

func TestDrainReturnsEachWantedQueryOnce(t *testing.T) {
	q := newReadQueueTest(t)
	q.freshAsOf = q.now
	serving := q.add("a", 1)
	q.takeReady()
	waiting := q.add("b", 0)
	q.cancel(q.add("c", 0))
	require.Equal(t, []*call{waiting, serving}, q.drain().queries)
	require.Empty(t, q.drain().queries)
}

func TestJobsTakeABoundedNumberOfQueries(t *testing.T) {
	q := newReadQueueTest(t)
	q.freshAsOf = q.now
	for range maxJobQueries + 1 {
		q.add("a", 1)
	}
	require.Len(t, q.serve(2*maxJobQueries), maxJobQueries)
	require.Equal(t, "a", q.serve(9))
}

func TestReadsStallFromTheLastProgress(t *testing.T) {
	q := newReadQueueTest(t)
	stalledSince := func(commands time.Time) time.Time {
		s := Status{stalledSince: commands}
		q.updateStall()
		q.fillStatus(&s)
		return s.stalledSince
	}
	start, none := q.now, time.Time{}
	q.add("a", 0)
	require.Equal(t, start, stalledSince(none))
	q.startAfter(time.Second)
	q.add("b", 0)
	require.Equal(t, start, stalledSince(q.now))
	require.Equal(t, start.Add(-1), stalledSince(start.Add(-1)))
	q.completeQuorumRead(q.id)
	require.Equal(t, q.now, stalledSince(none))
	q.startAfter(0)
	q.completeQuorumRead(q.id)
	require.Zero(t, stalledSince(none), "they wait only for the state machine")
}
