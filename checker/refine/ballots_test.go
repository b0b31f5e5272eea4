package refine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestSharedBallotIsDetected(t *testing.T) {
	_, events := recordTrace(t, 2, 40)
	users := ballotUsers{first: map[paxos.Ballot]paxos.DiskID{}}
	for i := range events {
		require.False(t, users.reusesBallot(&events[i]))
	}
	for _, e := range events {
		if e.IsStep() && e.State.Scout != nil {
			e.Durable = &paxos.Durable{Disk: users.first[e.State.Scout.BallotNum] + 1}
			require.True(t, users.reusesBallot(&e))
			return
		}
	}
	t.Fatal("the run has no phase 1")
}
