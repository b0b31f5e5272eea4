package oracle

import (
	"testing"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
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

func TestMemberMayRefuseATransferUntilAGreetingTellsTheVersion(t *testing.T) {
	testExcuse(t, clauseCause, plan.Options{Unversioned: true}, func(s *scene, hasJustStarted bool) {
		newRefusals(s.checker, s.health)
		if hasJustStarted {
			s.head.Server.StartedAt = s.world.Now
		}
		c := s.begin(s.head, "TransferLeadership", "", env.Never)
		c.Target = s.follower.ID
		s.end(c, member.ErrNoSuccessor)
	})
}
