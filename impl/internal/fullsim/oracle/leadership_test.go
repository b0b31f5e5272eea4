package oracle

import (
	"testing"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

func TestStatusNeedNotShowATransferIfItsMemberHasStopped(t *testing.T) {
	testExcuse(t, clauseTransfer, plan.Options{}, func(s *scene, hasStopped bool) {
		server := s.head.Server
		if hasStopped {
			server.Stop()
			s.runUntil(server.IsDone)
		}
		newLeadership(s.checker, nil)
		s.follower.LedAt = s.world.Now
		s.end(&env.Call{Server: server, Method: "TransferLeadership", Target: s.follower.ID}, nil)
	})
}
