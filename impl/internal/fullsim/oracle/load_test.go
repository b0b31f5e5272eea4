package oracle

import (
	"context"
	"slices"
	"testing"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func TestPeakMayGoUnservedOnlyOnSlowHardware(t *testing.T) {
	for name, test := range map[string]struct {
		rate           float64
		peak, deadline time.Duration
		isExcused      bool
	}{
		"promised links":                   {plan.PromisedRate, 2 * time.Second, time.Second, false},
		"slow links with time to adapt":    {200e3, time.Hour, time.Minute, false},
		"first windows outlast the peak":   {200e3, 2 * time.Second, time.Minute, true},
		"any window outlasts the deadline": {200e3, time.Hour, time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			for clause, leaderServes := range map[string]bool{clauseGoodput: false, clauseNoStarvation: true} {
				load := &plan.Load{For: test.peak, Size: 1000, Deadline: test.deadline}
				s := newScene(t, plan.Options{Rate: test.rate, Load: load})
				o := newLoad(s.checker, s.health, s.ledger)
				o.Begin()
				s.world.Now += test.peak * 3 / 4
				for range 100 {
					o.Arrived(s.follower, false, false)(context.DeadlineExceeded)
					if leaderServes {
						o.Arrived(s.head, false, false)(nil)
					}
				}
				o.EndPeak()
				s.expect(clause, test.isExcused)
			}
		})
	}
}

func TestPatientCallMayWaitOnlyForTheFirstWindowsOfSlowLinks(t *testing.T) {
	const slow, promised, few, many = plan.PromisedRate / 2, plan.PromisedRate, 10, 100_000
	for name, test := range map[string]struct {
		rate           float64
		calls, percent int // The call is late by this share of the time that the first windows take.
		isExcused      bool
	}{
		"full windows on slow links":     {slow, many, 90, true},
		"longer than the windows take":   {slow, many, 110, false},
		"too few calls to fill a window": {slow, few, 90, false},
		"promised links":                 {promised, many, 90, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, plan.Options{Rate: test.rate, Load: &plan.Load{For: time.Hour, Size: 100}})
			o := newLoad(s.checker, s.health, s.ledger)
			o.Begin()
			o.Arrived(s.follower, false, true)
			s.world.Stats.Load.Calls = test.calls
			s.world.Now += callTimeouts*s.world.Timeout() + o.normalCall()
			s.world.Now += s.world.TimeOnLink(o.firstWindows() * test.percent / 100)
			s.pass(env.TickEvery)
			s.expect(clausePatient, test.isExcused)
		})
	}
}

func TestLoadMayCauseADetourOnlyOnSlowDisks(t *testing.T) {
	for rate, isExcused := range map[float64]bool{plan.PromisedDiskRate: false, plan.PromisedDiskRate / 10: true} {
		s := newScene(t, plan.Options{DiskRate: rate, Load: &plan.Load{}})
		newLoad(s.checker, s.health, s.ledger).Begin()
		s.send(s.follower, s.world.NodeAfter(s.follower), peermsg.Part{Message: &peermsg.Command{}})
		s.expect(clauseNoDetour, isExcused)
	}
}

func TestLeaderMayHandOverIfItLaggedBehindQueriesWhenItBegan(t *testing.T) {
	testExcuse(t, clauseNoElection, plan.Options{Load: &plan.Load{Reads: 50}}, func(s *scene, lags bool) {
		newLoad(s.checker, s.health, s.ledger).Begin()
		if lags {
			s.follower.Machine().Count++
		}
		s.head.Server.Stages |= 1 << slices.Index(plan.Stages, plan.Transferring)
		s.endTurn(s.head)

		s.head.Machine().Count = s.follower.Machine().Count
		s.send(s.head, s.follower, peermsg.Part{Message: peermsg.LeadRequest{Target: s.follower.ID}})
		ballot := paxos.Ballot{N: s.world.Ballot.N + 1, Leader: s.follower.ID}
		s.send(s.follower, s.head, peermsg.Part{Paxos: paxos.Prepare{BallotNum: ballot}})
	})
}

func TestClientMayWaitForTheWholePeakOnlyWithoutLoadControl(t *testing.T) {
	load := &plan.Load{For: time.Second, PerSecond: 20, Cost: time.Second}
	testExcuse(t, propertyProgress, plan.Options{Load: load, Silence: 10 * time.Second}, func(s *scene, isOff bool) {
		s.world.NoLoadControl = isOff
		newProgress(s.checker)
		s.world.Clients = []*env.Client{{Node: s.head, Waiting: true, Since: s.world.Now}}
		s.pass(20 * time.Second)
	})
}

// After a fault, a member may be blocked for long while it syncs all that it has missed.
func TestServingMemberMayBeUnreadyOnlyAfterAFault(t *testing.T) {
	testExcuse(t, clauseReady, plan.Options{Load: &plan.Load{}}, func(s *scene, hadFault bool) {
		o := newLoad(s.checker, s.health, s.ledger)
		o.Begin()
		if hadFault {
			s.world.DisturbedAt = s.world.Now
		}
		n := s.follower
		n.Cut++
		s.invoke(n)
		s.runUntil(func() bool { return n.Server.Status.Stalled > readinessTimeouts*s.world.Timeout() })
		n.Cut--

		o.Arrived(n, true, false)(nil)
		emit(s.world.On.Sampled, n.Server)
	})
}
