package upgrade

import (
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// SessionUpgrader starts session protocol 2 in a cluster whose stored state still has protocol 1. A
// session protocol is the set of rules by which package batch executes a client's command only
// once. All replicas must switch at one slot, so the switch goes through the log. Only the first
// such entry has an effect, so every member may propose one.
//
// It need not wait for the other members, because a node that lacks protocol 2 is refused.
type SessionUpgrader struct {
	Env     *base.Env
	Seed    uint64 // becomes the cluster's random seed, if this member's entry is the first
	Propose func(batch.Command)

	proposedAt time.Time
}

// switchInterval is the time after which the entry is proposed again, in case it was dropped.
const switchInterval = 50 * paxos.LeaderTimeout

// Tick is called only while the state machine has session protocol 1.
func (u *SessionUpgrader) Tick() {
	if u.Env.Since(u.proposedAt) > u.Env.Scaled(switchInterval) {
		u.proposedAt = u.Env.Now
		u.Propose(batch.UpgradeSessions(u.Seed))
	}
}
