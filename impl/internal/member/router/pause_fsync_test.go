package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
)

// A ping also waits for the follower's fsyncs. A pause would not shorten those, and would only
// delay commands while the links are empty.
func TestLeaderDoesNotPauseForAPingThatWaitedForFsyncs(t *testing.T) {
	pauses := func(fsync time.Duration) bool {
		r := newCluster(t, 1)
		r.execute(1, 100)
		r.load(2, longQueue)
		r.load(3, shortQueue)
		r.ObservePeers(r.members, fsync)
		return !r.MayPropose(false, 0, [call.NumTracks]int{})
	}
	require.True(t, pauses(time.Millisecond), "only a full link explains the lag")
	require.False(t, pauses(longQueue), "one fsync of a slow disk explains the lag")
	require.False(t, pauses(longQueue/3), "the fsyncs of a checkpoint explain the lag")
}
