package oracle

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// NoHarm checks that the load control makes the service of no group of Options.Users collapse. It
// compares with Result.Uncontrolled. In the run that provides those figures, it only measures.
type NoHarm struct {
	checker
	calls     [plan.MaxUserGroups]float64
	latencies []time.Duration
	settled   [plan.MaxUserGroups][]time.Duration // the latencies for UsersResult.UpperQuartiles
	HasEnded  bool                                // all calls of the users have returned
}

// Returned is called with the result of each call.
func (o *NoHarm) Returned(group int, calledAt time.Duration, err error) {
	stats := &o.world.Stats.Users
	stats.Calls++
	o.calls[group]++

	latency := o.world.Now - calledAt
	if calledAt >= plan.UsersSettleAt(&o.world.Options) {
		if err != nil {
			latency = env.Never
		}
		o.settled[group] = append(o.settled[group], latency)
	}
	if err != nil {
		latency = cmp.Or(o.world.Users.Groups[group].Deadline, o.world.Users.For) // a quick refusal is no quick service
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
	with.Percentile90 = percentile(o.latencies, 90)
	o.world.Logf("the users have left: %v", with)

	// The two runs may have different leaders, and one may be a retransmission behind the other.
	chance := o.world.Timeout() + o.travelTime()
	for group := range o.world.Users.Groups {
		with.UpperQuartiles[group] = percentile(o.settled[group], 75)
		isComparable := !o.world.NoLoadControl && without.UpperQuartiles[group] > 0 &&
			o.enforced(clauseNoHarm, unless{without.FailedLate > 0, "calls fail without the control"})
		limit := collapseFactor*without.UpperQuartiles[group] + chance
		if isComparable && with.UpperQuartiles[group] > limit {
			o.violate(clauseNoHarm, "a quarter of the %d calls of groups[%d] fail or take over %v; without the load "+
				"control none fails, and three quarters take at most %v", len(o.settled[group]), group, limit,
				without.UpperQuartiles[group])
		}
	}
}

func percentile(latencies []time.Duration, percent int) time.Duration {
	if len(latencies) == 0 {
		return 0
	}
	slices.Sort(latencies)
	return latencies[(len(latencies)-1)*percent/100]
}
