package checkpoint

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// A peer's requests for the log may be lost while it fetches a snapshot. If its pin expired
// meanwhile, it would need a second snapshot.
func TestLogStaysPinnedWhileAPeerAsksForChunks(t *testing.T) {
	env := membertest.Env()
	p := NewPins(env, nil)
	p.HandleRequest(2, 10)
	for range 100 {
		p.ObserveWelcome(2, 50)
		env.Now = env.Now.Add(paxos.LeaderTimeout)
		require.EqualValues(t, 10, p.Lowest(1))
	}

	env.Now = env.Now.Add(time.Minute)
	require.Equal(t, base.NoSlot, p.Lowest(1), "the peer has gone")
}
