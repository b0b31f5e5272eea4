package oracle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// A member that could have answered a copy stays within the guarantee, so that a lost request fails
// the run. A member that is still replaying its log cannot answer.
func TestSilentMemberIsExcusedOnlyWhileItReplaysItsLog(t *testing.T) {
	for _, isReplaying := range []bool{false, true} {
		s := newScene(t, plan.Options{Nodes: 3})
		o := &copies{checker: s.checker, ledger: s.ledger, health: s.health}
		c := &oldCopy{disk: s.follower.Disk, beganAt: s.world.Now, known: paxos.AddressesOf(s.head.ID),
			peers: map[paxos.Address]*env.Server{}}
		s.head.Server.Status.Joined = !isReplaying
		assert.True(t, o.meetsConditions(c, s.head))
		s.world.Now += 2 * o.shortestWait()
		assert.Equal(t, !isReplaying, o.meetsConditions(c, s.head))
	}
}
