package member

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

func TestPeerThatIsTooOldIsRefusedUntilItIsUpgraded(t *testing.T) {
	const learner = 4 // The member pings it for no other reason.
	for name, showAge := range map[string]func(*script){
		"no stamp":     func(s *script) { s.receive[2](learner, wire.AppendMessage(frameOf(nil), paxos.Stalled{})) },
		"version 3":    func(s *script) { s.receive[2](learner, s.stamp.Append([]byte{3})) },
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
			// Release 16 greets and answers urgent pings in frames of the current version.
			s.send(learner, peermsg.PongCondition{Condition: s.condition})
			s.repeat(2, learner, greeting)
			require.Empty(t, s.member.Status().Learners, name)
			require.EqualValues(t, 1, refusals.lines.Load(), name)

			pings, to := sentOf[peermsg.Ping](s)
			for i, ping := range pings { // It now responds to bulk pings as a current node does.
				if to[i] == learner && ping.Number&peermsg.UrgentPing == 0 {
					s.send(learner, peermsg.PongHeld{Number: ping.Number})
				}
			}
			s.repeat(2, learner, greeting)
			require.Equal(t, []paxos.NodeID{learner}, s.member.Status().Learners, name)
		})
	}
}

// A node of ab68976c refuses a peer without this mark.
func TestMemberShowsItsPeersThatItIsNotOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { require.True(t, newScript(t, nil).probe().KnowsDeadlines) })
}
