package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/plan"
)

// NoHarm checks that the load control serves Options.Users as well as a cluster without it, whose
// figures are in Result.Uncontrolled. In the run that provides those, it only measures.
type NoHarm struct {
	checker
	calls     [plan.MaxUserGroups]float64
	latencies []time.Duration
	HasEnded  bool // all calls of the users have returned
}

// The figures of docs/library/guarantees.md.
const (
	lightLoad   = 0.5 // of the capacity
	maxSlowdown = 1.5
)

// Returned is called with the result of each call.
func (o *NoHarm) Returned(group int, calledAt time.Duration, err error) {
	stats := &o.world.Stats.Users
	stats.Calls++
	o.calls[group]++

	latency := o.world.Now - calledAt
	if err != nil {
		latency = o.world.Users.Groups[group].Deadline // a quick refusal is no quick service
		stats.Failed++
		if o.world.Now >= plan.UsersRecoverAt(&o.world.Options) {
			stats.FailedLate++
		}
	}
	o.latencies = append(o.latencies, latency)
}

// End is called when all calls have returned.
func (o *NoHarm) End() {
	o.HasEnded = true
	with, without := &o.world.Stats.Users, o.world.Stats.Uncontrolled
	with.Utilization = float64(plan.UsersWork(&o.world.Options, o.calls[:])) / float64(o.world.Users.For)
	if slices.Sort(o.latencies); len(o.latencies) > 0 {
		with.Percentile90 = o.latencies[len(o.latencies)*9/10]
	}
	o.world.Logf("the users have left: %v", with)
	if o.world.NoLoadControl {
		return
	}

	hangUps := unless{o.world.KnownDeadlines < 100, "some callers only hang up"}
	canBeServed := o.enforced(clauseNoFailure, hangUps, unless{without.FailedLate > 0, "calls fail without the control"})
	if canBeServed && with.FailedLate > 0 {
		o.violate(clauseNoFailure, "%d of the users' %d calls fail from %v on, but none does without the load control",
			with.FailedLate, with.Calls, max(o.world.Users.At, plan.UsersRecoverAt(&o.world.Options)))
	}

	isLight := o.enforced(clauseLatency, hangUps, unless{without.Utilization >= lightLoad, "half of the capacity"})
	roundTrip := 2 * o.world.Delay
	if isLight && with.Percentile90 > time.Duration(maxSlowdown*float64(without.Percentile90))+roundTrip {
		o.violate(clauseLatency, "at %.0f %% of the capacity, the 90th percentile is %v, but %v without the load control",
			100*without.Utilization, with.Percentile90, without.Percentile90)
	}
}
