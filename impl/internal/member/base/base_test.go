package base

import (
	"context"
	"io"
	"strings"
	"testing"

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

// Otherwise a shutdown would wait for a whole snapshot.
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
	require.Zero(t, CurrentMembers(new(paxos.Node)))
	require.False(t, IsLeading(new(paxos.Node)))
}

func TestSnapshotInMemoryCountsWithItsLength(t *testing.T) {
	require.Equal(t, 5, SnapshotSize("state"))
}
