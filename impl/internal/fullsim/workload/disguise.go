package workload

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// watchDisguise stops reporting N1 and N2 as release 2 when that blocks a read of theirs. They run
// the current code, but peers send no Told to a node of release 2. Each falls back to the log only
// while the other is a member that runs.
func (o *operator) watchDisguise() {
	var unblockedAt time.Duration
	o.world.On.Tick.Do(func() {
		if !o.world.AnyNode(o.isBlockedByDisguise) {
			unblockedAt = o.world.Now
		} else if o.world.Now-unblockedAt > 2*o.world.Timeout() {
			o.world.ConvertedAt = min(o.world.ConvertedAt, o.world.Now)
		}
	})
}

func (o *operator) isBlockedByDisguise(n *env.Node) bool {
	isDisguised := func(n *env.Node) bool { return n.Up() && o.world.Now < o.world.OldReleaseUntil(n.ID) }
	r := n.Replica()
	if r == nil || !isDisguised(n) || !n.Server.Stages.Has(plan.Reading) {
		return false
	}
	return !o.world.AnyNode(func(other *env.Node) bool {
		return other != n && isDisguised(other) && r.Voters.Members(r.Slot).Has(other.ID)
	})
}
