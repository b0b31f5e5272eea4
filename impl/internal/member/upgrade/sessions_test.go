package upgrade

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
)

// The entry may be dropped, and a cluster that stays in protocol 1 does not notice a reused key.
func TestSwitchIsProposedAtOnceAndThenRarely(t *testing.T) {
	var proposed []batch.Command
	propose := func(c batch.Command) { proposed = append(proposed, c) }
	u := SessionUpgrader{Env: membertest.Env(), Seed: 7, Propose: propose}
	entry := batch.UpgradeSessions(7)

	u.Tick()
	require.Equal(t, []batch.Command{entry}, proposed)

	u.Env.Now = u.Env.Now.Add(switchInterval)
	u.Tick()
	require.Len(t, proposed, 1)

	u.Env.Now = u.Env.Now.Add(time.Millisecond)
	u.Tick()
	require.Equal(t, []batch.Command{entry, entry}, proposed)
}
