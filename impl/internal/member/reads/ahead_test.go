package reads

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

const testRoundTrip = 80 * time.Millisecond

// newDistantQueue returns a queue with the query "a" in quorum read 1.
func newDistantQueue(t *testing.T) readQueueTest {
	q := newReadQueueTest(t)
	q.SetPath(3, testRoundTrip)
	q.add("a", 0)
	require.True(t, q.startAfter(0))
	return q
}

// askAhead adds a query, waits for the queue's deadline, and reports whether a round opens then.
func (q readQueueTest) askAhead(query string) bool {
	q.add(query, 0)
	q.env.Now = q.NextDeadline(q.env.Now.Add(testRoundTrip))
	_, ok := q.AskAhead()
	return ok
}

func TestRoundAheadServesOnlyQueriesFromBeforeItsAsk(t *testing.T) {
	q := newDistantQueue(t)
	require.True(t, q.askAhead("b"))
	askedAt := q.env.Now
	q.add("c", 0)
	_, asks := q.AskAhead()
	require.False(t, asks, "rounds are spaced out")

	told := paxos.Told{Number: 2, Slot: 5}
	require.False(t, q.WithholdsResponse(paxos.Told{Number: 1}))
	require.True(t, q.WithholdsResponse(told))
	q.KeepResponse(2, told)
	q.KeepResponse(2, paxos.Told{Number: 2, Slot: 9})

	q.CompleteQuorumRead(1)
	require.Equal(t, "a", q.serve(9))
	require.True(t, q.startAfter(testRoundTrip))
	require.Equal(t, []Response{{2, told}}, q.TakeResponses())
	q.CompleteQuorumRead(2)
	require.Equal(t, "b", q.serve(9))
	require.Equal(t, askedAt, q.Stats().FreshAsOf)
}

func TestOneRoundReplacesAllThatWereLost(t *testing.T) {
	q := newDistantQueue(t)
	for range maxAhead {
		require.True(t, q.askAhead("b"))
	}
	require.False(t, q.askAhead("c"))

	q.CompleteQuorumRead(1)
	require.True(t, q.startAfter(0))
	q.CompleteQuorumRead(maxAhead + 2)
	require.Equal(t, "a"+strings.Repeat("b", maxAhead)+"c", q.serve(99))
}

func TestShortLinksHaveNoRoundAhead(t *testing.T) {
	q := newDistantQueue(t)
	q.SetPath(3, minRoundGap)
	require.False(t, q.askAhead("b"))
	q.SetPath(3, 2*minRoundGap)
	require.True(t, q.askAhead("c"))
}

func TestRoundAheadNeedsAReadInFlightAndAReader(t *testing.T) {
	q := newDistantQueue(t)
	idle := q.env.Now.Add(time.Hour)
	require.Equal(t, idle, q.NextDeadline(idle))
	require.NoError(t, q.CompleteQuorumRead(1))
	require.False(t, q.askAhead("b"))
}

func TestLateRoundAheadIsKeptOnlyIfAMajorityHasResponded(t *testing.T) {
	for responses, isKept := range map[paxos.NodeID]bool{1: false, 2: true} {
		q := newDistantQueue(t)
		require.True(t, q.askAhead("b"))
		for i := range responses {
			q.KeepResponse(1+i, paxos.Told{Number: 2})
		}
		require.NoError(t, q.CompleteQuorumRead(1))
		require.True(t, q.startAfter(time.Minute))
		require.Equal(t, isKept, q.WithholdsAsk(1, paxos.Ask{Number: 2}, testRoundTrip))
		require.Equal(t, isKept, len(q.TakeResponses()) > 0)
		require.False(t, q.WithholdsAsk(1, paxos.Ask{Number: 2}, testRoundTrip), "the node may need it again")

		require.NoError(t, q.CompleteQuorumRead(q.Stats().LastID))
		require.Equal(t, "ab", q.serve(9))
		require.False(t, q.startAfter(0), "nobody waits")
	}
}

func TestAskIsRepeatedOnlyOnceItsResponseIsOverdue(t *testing.T) {
	for age, isNeedless := range map[time.Duration]bool{0: false, testRoundTrip / 2: true, 5 * testRoundTrip: false} {
		q := newDistantQueue(t)
		q.env.Now = q.env.Now.Add(age)
		require.Equal(t, isNeedless, q.WithholdsAsk(2, paxos.Ask{Number: 1}, testRoundTrip), age)
		require.False(t, q.WithholdsAsk(2, paxos.Ask{Number: 2}, testRoundTrip), "a round ahead")
	}
}

func TestFailedMemberRespondsToTheRoundsAhead(t *testing.T) {
	q := newDistantQueue(t)
	require.True(t, q.askAhead("b"))
	require.Len(t, q.Drain().Queries, 2)
}
