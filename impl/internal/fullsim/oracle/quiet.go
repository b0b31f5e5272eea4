package oracle

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// quiet checks that no event loop spins, and that a quiet cluster agrees on its leader, and keeps it
// unless a member has reported a stall. It also tells Health when the cluster is still recovering.
type quiet struct {
	checker
	health *Health
}

// maxIdleTurns is how many iterations without an input an event loop may have between two periodic
// checks. Each batch leaves a few timers behind; a loop that does not sleep has thousands.
const maxIdleTurns = 3000

func newQuiet(c checker, health *Health) {
	o := quiet{c, health}
	c.world.On.Tick.Do(o.checkLeader, o.checkSleeps)
	c.onMessage(func(n *env.Node, message paxos.Message) {
		if n.Removed {
			return
		}
		switch m := message.(type) {
		case paxos.Prepare:
			o.unsettle("%v campaigns with ballot %v", n, m.BallotNum)
		case paxos.Stalled:
			o.health.unsettledAt = o.world.Now
		}
	})
	c.world.On.Sent.Do(o.observeRelay)
	c.world.On.TurnEnded.Do(func(s *env.Server) {
		if s.Status.Quarantined && s.Stages.Has(plan.Campaigning) {
			o.health.unsettledAt = o.world.Now // its Prepare leaves when the quarantine ends
		}
	})
}

// relayTimeouts is for how many leader timeouts after a fault commands may stay with a relay.
const relayTimeouts = 10

// observeRelay notes that a cluster has not recovered yet while a member relays its commands.
func (o quiet) observeRelay(f env.Frame) {
	leader := o.world.Ballot.Leader
	avoidsLeader := f.To != leader && f.From.Status.Leader == leader
	if !avoidsLeader || o.world.CalmSince(o.world.Now-relayTimeouts*o.world.Timeout()) {
		return
	}
	for i := range f.Parts {
		if _, ok := f.Parts[i].Message.(*peermsg.Command); ok {
			o.health.unsettledAt = o.world.Now
		}
	}
}

// checkSleeps checks that no event loop spins, whether or not its node has joined.
func (o quiet) checkSleeps() {
	for _, n := range o.world.Nodes {
		if s := n.Server; s != nil && s.IdleTurns > maxIdleTurns {
			o.violate(propertyQuiet, "the event loop of %v has woken %d times without an input within %v", n,
				s.IdleTurns, env.TickEvery)
		}
	}
}

// unsettle records an event that a recovering cluster may have, but not a quiet one.
func (o quiet) unsettle(format string, args ...any) {
	if o.health.IsQuiet() {
		o.violate(propertyQuiet, format, args...)
	}
	o.health.unsettledAt = o.world.Now
}

// checkLeader checks that the nodes of a quiet cluster agree on the leader.
func (o quiet) checkLeader() {
	changing := func(n *env.Node) bool { return n.InMaintenance && !n.Removed }
	if o.health.troubledAt == o.world.Now || o.world.AnyNode(changing) {
		o.health.unsettledAt = o.world.Now
		return
	}
	for _, n := range o.world.Nodes {
		if n.Removed {
			continue
		}
		if s := &n.Server.Status; s.Leader != o.world.Ballot.Leader || s.Leads != (n.ID == s.Leader) {
			o.unsettle("%v leads, but %v reports the leader %v and Leads=%t", o.world.Ballot.Leader, n, s.Leader,
				s.Leads)
		}
	}
}
