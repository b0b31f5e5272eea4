package oracle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
)

// A command has waited for a second, and its member executes a slot. That counts as progress
// only if the member has led in that turn, whichever route its Replica is trying.
func TestOnlyALeadersMovingQueueIsNoStall(t *testing.T) {
	for name, test := range map[string]struct{ ledBefore, leads, isExcused bool }{
		"follower":                {},
		"leader on another route": {ledBefore: true, leads: true, isExcused: true},
		"deposed within the turn": {ledBefore: true, isExcused: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, plan.Options{})
			n, server := s.head, s.head.Server
			n.Cut++
			s.invoke(n)
			s.runUntil(func() bool { return server.Status.Waiting > 0 })

			newStatus(s.checker, s.health, nil)
			n.Replica().Leader = s.follower.ID
			executeSlot := func(at time.Duration, leads bool) {
				s.world.Now, server.TurnAt = at, at
				server.Probe.Node().Leader.Active, server.Status.Leads = leads, leads
				server.PreviousStatus.Slot = server.Status.Slot - 1
				server.Turns++
				s.endTurn(n)
			}
			now := s.world.Now
			server.Callers[0].Call.TakenAt = now - time.Second
			executeSlot(now-time.Second, test.ledBefore)
			executeSlot(now, test.leads)
			require.Nil(t, s.verdict.Violation)

			emit(s.world.On.Sampled, server)
			s.expect(propertyStatus, test.isExcused)
		})
	}
}
