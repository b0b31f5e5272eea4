package oracle

import (
	"testing"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// outrunRestore has the follower restore a snapshot, while the leader truncates its log at a slot.
func (s *scene) outrunRestore(slot paxos.Slot) {
	emit(s.world.On.Restoring, s.follower.Server)
	r := s.follower.Replica()
	r.First, r.Slot = slot/2, slot/2
	s.head.Replica().First, s.world.Slot = slot, slot
	s.endTurn(s.follower)
}

func TestSupersededNodeNeedsNoLogAfterItsSnapshot(t *testing.T) {
	testExcuse(t, clauseOneSnapshot, plan.Options{}, func(s *scene, isSuperseded bool) {
		newCatchUp(s.checker, s.ledger)
		s.follower.Server.Status.Superseded = isSuperseded
		s.outrunRestore(1000)
	})
}

func TestNodeNeedsNoLogBelowASnapshotThatIsBeingExported(t *testing.T) {
	for announced, isExcused := range map[paxos.Slot]bool{999: false, 1000: true} {
		s := newScene(t, plan.Options{})
		newCatchUp(s.checker, s.ledger)
		s.send(s.head, s.follower, peermsg.Part{Message: peermsg.SnapshotPreparing{Slot: announced}})
		s.outrunRestore(1000)
		s.expect(clauseOneSnapshot, isExcused)
	}
}
