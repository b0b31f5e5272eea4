package proposer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestWindowFollowsThroughput(t *testing.T) {
	w := proposalWindow{env: membertest.Env()}
	// run completes bytes in each of three leader timeouts, in ten parts.
	run := func(bytes int) {
		for range 30 {
			w.env.Now = w.env.Now.Add(paxos.LeaderTimeout / 10)
			w.recordCompleted(bytes / 10)
		}
	}
	require.Equal(t, 1<<20, w.bytes())
	run(2_000_000)
	require.Equal(t, 2_000_000, w.bytes())
	run(50_000_000)
	require.Equal(t, 4<<20, w.bytes())
	require.Equal(t, 128<<10, w.batchBytes())
	run(100_000)
	require.Equal(t, 1<<20, w.bytes(), "after the link has become slow")
	run(50_000_000)
	w.env.Now = w.env.Now.Add(2 * paxos.LeaderTimeout)
	require.Equal(t, 1<<20, w.bytes(), "after a pause")
}
