package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// Progress checks that a healthy majority serves its clients, and that every run ends.
type Progress struct {
	checker
	healthy     paxos.Addresses
	silentSince time.Duration // since when they have served nobody
	respondedAt time.Duration // when any command last succeeded, also one of a burst
	milestone   time.Duration // when the run last came closer to its end
}

func newProgress(c checker) *Progress {
	o := &Progress{checker: c}
	for _, f := range c.world.Faults {
		o.milestone = max(o.milestone, f.At)
	}
	c.world.On.Tick.Do(o.checkServed, o.checkEnds)
	c.world.On.Sampled.Do(o.checkTimers)
	c.world.On.CallEnded.Do(func(call *env.Call) {
		if call.IsCommand() && call.Err == nil {
			o.respondedAt = c.world.Now
		}
	})
	c.world.On.Livelock.Do(func(what string) {
		c.violate(propertyProgress, "livelock: %s. %s", what, c.world.Describe())
	})
	c.world.On.CallBlocked.Do(func(call *env.Call) {
		if call.Expired && call.Method != "WhileLeading" { // that waits for its task
			c.violate(propertyResponses, "%s at %v blocks although its context has ended", call.Method, call.Node)
		}
	})
	return o
}

// Milestone is called when the run has come closer to its end.
func (o *Progress) Milestone() { o.milestone = max(o.milestone, o.world.Now) }

// Served is called when a client has got a response.
func (o *Progress) Served(c *env.Client) {
	o.world.Stats.Answers++
	o.world.Stats.Slowest = max(o.world.Stats.Slowest, o.world.Now-c.Since)
	o.world.Stats.Silence = max(o.world.Stats.Silence, o.world.Now-o.silentSince)
	o.silentSince = o.world.Now
}

func (o *Progress) checkServed() {
	current := o.connectivity()
	healthy := current.healthy()
	if healthy != o.healthy {
		o.healthy = healthy
		o.silentSince = o.world.Now
	}

	oldest := o.world.Now
	for _, c := range o.world.Clients {
		if c.Waiting && healthy.Has(c.Node.ID) {
			oldest = min(oldest, c.Since)
		}
	}
	o.silentSince = max(o.silentSince, oldest)

	allowed := o.world.Silence
	if l := o.world.Load; l != nil && o.world.NoLoadControl { // the whole peak may be ahead of all who still wait
		allowed += plan.MeanDemand(&o.world.Options, l.PerSecond*l.For.Seconds()).Work(&o.world.Options, 0)
	}
	if o.world.Now-max(o.silentSince, o.respondedAt) > allowed {
		o.violate(propertyProgress, "no client got a response for %v, although %v were healthy. %s",
			o.world.Now-o.silentSince, healthy, o.world.Describe())
	}
}

// checkTimers checks that a member has lost none of its periodic timers. The damage may show only
// much later, when a restart has long repaired it.
func (o *Progress) checkTimers(s *env.Server) {
	for _, kind := range []paxos.TimerKind{paxos.FollowTimeout, paxos.CatchupTimeout, paxos.CheckpointTimeout} {
		if s.BetweenTurns && !s.Stopping && !s.Probe.HasTimer(kind) {
			o.violate(propertyProgress, "%v has lost its %v", s.Node, kind)
		}
	}
}

func (o *Progress) checkEnds() {
	if o.world.ActiveFaults+o.world.Holds > 0 {
		o.Milestone()
	}
	if o.world.Now-o.milestone > 6*o.world.Silence+o.world.Away+10*o.world.Pause+2*o.world.Sustain {
		o.violate(propertyProgress, "%v after the last fault, the cluster has not finished its work, or has not "+
			"converged on one slot with the membership, a recent checkpoint and a recent comparison. %s",
			o.world.Now-o.milestone, o.world.Describe())
	}
}
