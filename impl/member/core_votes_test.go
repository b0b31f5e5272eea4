package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestOnlyWhatDependsOnAnAcceptStaysBehindIt(t *testing.T) {
	for _, test := range []struct {
		part  peermsg.Part
		waits bool
	}{
		{peermsg.Part{Paxos: paxos.Decision{Slot: 4}}, false},
		{peermsg.Part{Paxos: paxos.Decision{Slot: 5}}, true},
		{peermsg.Part{Message: peermsg.VoteDecided{Slot: 4}}, false},
		{peermsg.Part{Message: peermsg.VoteDecided{Slot: 5}}, true},
		{peermsg.Part{Message: peermsg.VoteDecided{Slot: 8}}, true}, // it would show a gap
		{peermsg.Part{Message: peermsg.Ping{Number: peermsg.UrgentPing}}, false},
		{peermsg.Part{Message: peermsg.Ping{}}, true},
		{peermsg.Part{Message: peermsg.LeadRequest{}}, true},
		{peermsg.Part{Message: &peermsg.Response{}}, false},
		{peermsg.Part{Paxos: paxos.Ask{}}, false},
	} {
		var q voteQueue
		require.False(t, q.withholds(&test.part), "%+v", test)
		for _, slot := range []paxos.Slot{6, 5, 7} {
			require.True(t, q.withholds(&peermsg.Part{Paxos: paxos.Accept{Slot: slot}}))
		}
		require.Equal(t, test.waits, q.withholds(&test.part), "%+v", test)
		require.False(t, q.withholds(&peermsg.Part{Paxos: paxos.Decision{Slot: 4}}), "after %+v", test)
	}
}
