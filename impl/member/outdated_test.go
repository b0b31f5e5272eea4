package member

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/testutil/memnet"
)

func TestPeerThatIsTooOldIsRefusedUntilItIsUpgraded(t *testing.T) {
	const learner = 4 // The member pings it for no other reason.
	for name, showAge := range map[string]func(*script){
		"no stamp":     func(s *script) { s.receive[2](learner, wire.AppendMessage(frameOf(nil), paxos.Stalled{})) },
		"no deadlines": func(s *script) { s.send(learner, peermsg.PongCondition{}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			refusals := &lineCounter{text: "stop all nodes, and start them with the new binary"}
			s := newScript(t, refusals.attach)
			s.mu.Lock()
			s.receive[learner] = func(paxos.NodeID, []byte) {}
			s.mu.Unlock()
			greeting := peermsg.Greeting{Nonce: 1, Disk: 9, Flags: peermsg.Learner, LeaderTimeout: DefaultLeaderTimeout}

			showAge(s)
			showAge(s)
			s.send(learner, greeting)
			require.Empty(t, s.member.Status().Learners, name)
			require.EqualValues(t, 1, refusals.lines.Load(), name)

			s.repeat(2, learner, greeting) // It now responds to pings as a current node does.
			require.Equal(t, []paxos.NodeID{learner}, s.member.Status().Learners, name)
		})
	}
}

// A node of c3de2df7 takes a peer without these marks for an old one. It would give that peer no
// leadership, send its reads through the log, and limit the commands that it forwards.
func TestMemberShowsItsPeersThatItIsNotOld(t *testing.T) {
	t.Run("condition", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			condition := newScript(t, nil).probe()
			assert.True(t, condition.JudgesProgress, "JudgesProgress")
			assert.True(t, condition.KnowsDeadlines, "KnowsDeadlines")
		})
	})
	t.Run("handshake", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := hostedCluster{t, memnet.New(), t.TempDir()}
			n1, _, _ := c.bootstrap(map[paxos.NodeID]int{1: 1, 2: 2, 3: 3})
			assert.Equal(t, FrameVersion, n1.core.network.(VersionedNetwork).Understands(2))
		})
	})
}
