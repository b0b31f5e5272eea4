package refine

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/trace"
)

func TestAskAheadNeedsAReplicaAndANewNumber(t *testing.T) {
	h, events := recordTrace(t, 1, 40)
	for field, precedes := range map[string]func(trace.Event) bool{
		"role": func(e trace.Event) bool { return e.Action == trace.Start && e.State.Replica == nil },
		"read": func(e trace.Event) bool { return e.Action == trace.BeginRead },
	} {
		i := slices.IndexFunc(events, precedes)
		last := events[i]
		ask := trace.Event{Seq: last.Seq + 1, Time: last.Time, Node: last.Node, Action: trace.AskAhead,
			Read: max(last.Read, 1), State: last.State}

		verdict := validate(t, h, append(slices.Clone(events[:i+1]), ask))
		require.NotNil(t, verdict, field)
		require.Equal(t, Guard, verdict.Conjunct)
		require.Equal(t, field, verdict.Field)
	}
}

func TestResumedReadBeginsWithItsFirstAsk(t *testing.T) {
	r := reads{used: []span{{1, 3}}, queued: []queuedRead{{1, 10}, {2, 20}, {3, 30}}}
	require.True(t, r.makeCurrent(2, 99))
	require.Equal(t, 20, r.minSlot)
	require.False(t, r.makeCurrent(1, 99), "it was passed over")
}
