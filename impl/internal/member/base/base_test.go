package base

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestQueueFillsUpToEitherLimitAndEmptiesAgain(t *testing.T) {
	for _, limit := range []Usage{{Calls: 3, Bytes: 1000}, {Calls: 1000, Bytes: 30}} {
		var u Usage
		for range 3 {
			require.True(t, u.Fits(10, limit))
			u.Add(10)
		}
		require.False(t, u.Fits(10, limit))
		u.Remove(10)
		require.True(t, u.Fits(10, limit))
	}
}

// A shutdown must not wait for a whole snapshot.
func TestInterruptedWriterStopsAtItsNextWrite(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	var written strings.Builder
	err := Interruptible(ctx, func(w io.Writer) error {
		_, err := io.WriteString(w, "before")
		require.NoError(t, err)
		cancel(ErrRemoved)
		_, err = io.WriteString(w, "after")
		return err
	})(&written)
	require.ErrorIs(t, err, ErrRemoved)
	require.Equal(t, "before", written.String())
}

func TestNodeThatHasNotJoinedKnowsNoMembersAndDoesNotLead(t *testing.T) {
	require.Zero(t, CurrentMembers(new(Node)))
	require.False(t, IsLeading(new(Node)))
}

func TestSnapshotInMemoryCountsWithItsLength(t *testing.T) {
	require.Equal(t, 5, SnapshotSize("state"))
}

func TestCandidateDoesNotLead(t *testing.T) {
	require.False(t, IsLeading(&Node{Leader: new(paxos.Leader)}))
}

func TestFilterKeepsTheNodesThatMeetTheCondition(t *testing.T) {
	isOdd := func(a paxos.NodeID) bool { return a%2 == 1 }
	require.Equal(t, paxos.AddressesOf(1, 5), Filter(paxos.AddressesOf(1, 2, 5), isOdd))
}

func TestEarliestAndLatestTakeTimesInEitherOrder(t *testing.T) {
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	for a, b := range map[time.Time]time.Time{early: late, late: early} {
		require.Equal(t, early, Earliest(a, b))
		require.Equal(t, late, Latest(a, b))
	}
}
