package oracle

import (
	"cmp"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// catchUp checks that a member which needs a snapshot soon gets one, and needs no second one.
type catchUp struct {
	checker
	load   *load
	states *sameState
	ledger *ledger

	restores   perServer[restore]       // zero once the member has caught up
	needsSince perServer[time.Duration] // when it began to wait for a snapshot, or 0
	highest    paxos.Slot               // the furthest slot of any replica
	urgentAt   time.Duration            // when a change of the voters or of a version last made checkpoints urgent
}

// A restore is the installation of a peer's snapshot.
type restore struct {
	at      time.Duration
	leaders int        // Result.Leaders then
	first   paxos.Slot // where the leader's log began then
	bytes   int        // load.commandBytes then
	before  paxos.Slot // where the member's own log began then
	slot    paxos.Slot // the snapshot's slot, once it is installed
}

func newCatchUp(c checker, load *load, states *sameState, ledger *ledger) {
	o := &catchUp{checker: c, load: load, states: states, ledger: ledger}
	c.On.NewCluster.Do(func() { o.highest = 0 })
	c.On.Restoring.Do(o.checkRestore)
	c.On.Sampled.Do(o.checkOffered)
	c.onReplica(o.turnEnded)
}

func (o *catchUp) turnEnded(s *env.Server, r *paxos.Replica) {
	if r.Slot > o.highest {
		o.highest = r.Slot
		if o.Maintenance || s.Status.Version != o.states.slots[s.Status.Checkpoint].version {
			o.urgentAt = o.Now
		}
	}

	last := o.restores.of(s)
	if last.at == 0 || r.First == last.before {
		return
	}
	last.slot = cmp.Or(last.slot, r.First)
	const near = 32 // slots; the decisions of some are in flight
	if r.Slot+near >= o.highest {
		*last = restore{}
	}
}

// leader returns the latest leader if it still claims to lead, or nil.
func (c checker) leader() *env.Node {
	if n := c.Node(c.Ballot.Leader); n != nil && n.Up() && n.Server.Member.Status().Leads {
		return n
	}
	return nil
}

// checkRestore checks that the member's last snapshot was not in vain.
func (o *catchUp) checkRestore(s *env.Server) {
	current := o.restores.of(s)
	last := *current
	*current = restore{}
	r, leader := s.Node.Replica(), o.leader()
	if r == nil || leader == nil {
		return
	}

	first := leader.Replica().First
	*current = restore{at: o.Now, leaders: o.Stats.Leaders, first: first, bytes: o.load.commandBytes, before: r.First}
	if o.Strict {
		o.checkWindow(s, leader.Replica().Slot)
	}
	truncated := last.at != 0 && last.first <= last.slot && r.Slot < first
	written := o.load.commandBytes - last.bytes

	// The leader may drop its log if that is too long, for an urgent checkpoint, or if a fault keeps
	// the member from asking for it.
	urgent := o.Maintenance || o.urgentAt > last.at-2*o.Timeout()
	disturbed := last.leaders != o.Stats.Leaders || !o.CalmSince(last.at)
	excused := 2*written > o.Limits().PinnedLog || urgent || disturbed
	if truncated && !excused {
		o.violate(propertyCatchUp, "%v restores a second snapshot %v after the first, although only %d bytes were "+
			"written meanwhile. %s", s.Node, o.Now-last.at, written, o.Describe())
	}
}

// checkWindow checks that a member which needs a snapshot has missed more than Options.Window
// slots, or large ones.
func (o *catchUp) checkWindow(s *env.Server, leaderSlot paxos.Slot) {
	from, to := s.Node.Replica().Slot, min(leaderSlot, o.ledger.firstOpen())
	if s.Node.InMaintenance || from >= to {
		return
	}
	size := o.ledger.bytesBelow(to) - o.ledger.bytesBelow(from)
	if to-from < cmp.Or(o.Window, member.DefaultWindow) && size < o.checkpointBytes()/2 {
		o.violate(propertyCatchUp, "%v needs a snapshot, although it has missed only %d slots with %d bytes", s.Node,
			to-from, size)
	}
}

// checkOffered checks that a member which lags beyond the leader's log soon gets a snapshot. The
// bound on the whole run would not notice a wait for an offer to expire.
func (o *catchUp) checkOffered(s *env.Server) {
	n, leader := s.Node, o.leader()
	bothHealthy := leader != nil && leader.Healthy() && n.Healthy()
	needsSnapshot := bothHealthy && n.Replica().Slot < leader.Replica().First
	busy := s.Stages.Has(plan.Fetching) || s.Stages.Has(plan.Restoring) || s.Stages.Has(plan.Applying)

	switch since := o.needsSince.of(s); {
	case !needsSnapshot || busy:
		*since = 0
	case *since == 0 || !o.CalmSince(*since):
		*since = o.Now
	case o.Now-*since > o.Silence:
		o.violate(propertyCatchUp, "%v has needed a snapshot for %v, but fetches none. %s", n, o.Now-*since,
			o.Describe())
	}
}
