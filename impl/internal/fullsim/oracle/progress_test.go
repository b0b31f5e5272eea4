package oracle

import (
	"testing"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

func TestClientMayWaitForTheWholePeakOnlyWithoutLoadControl(t *testing.T) {
	load := &plan.Load{For: time.Second, PerSecond: 20, Cost: time.Second}
	testExcuse(t, propertyProgress, plan.Options{Load: load, Silence: 10 * time.Second}, func(s *scene, isOff bool) {
		s.world.NoLoadControl = isOff
		newProgress(s.checker)
		s.world.Clients = []*env.Client{{Node: s.head, Waiting: true, Since: s.world.Now}}
		s.pass(20 * time.Second)
	})
}
