package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// comparisonBurst is how many checksums may follow each other if several members ask at once.
const comparisonBurst = 4

// comparisonShare checks that comparisons take at most a tenth of a member's time, and one burst.
type comparisonShare struct {
	checker
	servers perServer[struct{ beganAt, total time.Duration }]
}

func newComparisonShare(c checker) {
	o := &comparisonShare{checker: c}
	c.world.On.TurnEnded.Do(o.turnEnded)
}

func (o *comparisonShare) turnEnded(s *env.Server) {
	switch spent := o.servers.of(s); {
	case s.Left().Has(plan.Comparing):
		spent.total += min(s.TurnAt-spent.beganAt, o.world.StateTime) // any more is due to a fault
	case s.Entered().Has(plan.Comparing):
		spent.beganAt = o.world.Now
		if uptime := o.world.Now - s.StartedAt; spent.total > uptime/10+comparisonBurst*o.world.StateTime {
			o.violate(propertyBounded, "%v compares states again, after %v of that within %v", s.Node, spent.total, uptime)
		}
	}
}
