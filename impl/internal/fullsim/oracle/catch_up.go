package oracle

import (
	"cmp"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// catchUp checks that a member which has got a snapshot needs no second one.
type catchUp struct {
	checker
	ledger *ledger

	restores perServer[restore]    // zero once the member has caught up
	offered  perServer[paxos.Slot] // the latest snapshot that a peer has sent or announced to it
}

// A restore is the installation of a peer's snapshot.
type restore struct {
	at     time.Duration
	first  paxos.Slot // where the leader's log began then
	before paxos.Slot // where the member's own log began then
	slot   paxos.Slot // the snapshot's slot, once it is installed
}

func newCatchUp(c checker, ledger *ledger) {
	o := &catchUp{checker: c, ledger: ledger}
	c.world.On.Restoring.Do(o.restoring)
	c.world.On.Sent.Do(o.sent)
	c.onReplica(func(s *env.Server, r *paxos.Replica) {
		if s.Stages.Has(plan.Restoring) { // a checkpoint of its own may move its log meanwhile
			o.restores.of(s).before = r.First
		}
		o.check(s, r)
	})
}

// check checks that the member's last snapshot was not in vain.
func (o *catchUp) check(s *env.Server, r *paxos.Replica) {
	last := o.restores.of(s)
	if last.at == 0 || r.First == last.before {
		return
	}
	last.slot = cmp.Or(last.slot, r.First)
	const near = 32                                          // slots; the decisions of some are in flight
	if r.Slot+near >= o.world.Slot || isRemoved(&s.Status) { // it needs no log
		*last = restore{}
		return
	}

	leader := o.leader()
	if leader == nil || last.first > last.slot {
		return // it never had the decisions after the snapshot
	}
	written := o.ledger.bytesFrom(last.slot)
	enforced := o.enforced(clauseOneSnapshot,
		unless{2*written > o.world.Limits().PinnedLog, "long log"},
		unless{max(o.world.ElectedAt, o.world.EchoesUntil) >= last.at || !o.world.CalmSince(last.at),
			"fault or new leader"},
		unless{*o.offered.of(s) >= max(leader.Replica().First, r.Slot+1), "a later snapshot was already in flight"})
	if enforced && r.Slot < leader.Replica().First {
		o.violate(clauseOneSnapshot, "%v needs a second snapshot %v after the first, although only %d bytes were "+
			"written meanwhile. %s", s.Node, o.world.Now-last.at, written, o.world.Describe())
	}
}

func (o *catchUp) sent(f env.Frame) {
	to := o.world.Node(f.To)
	if to == nil || to.Server == nil {
		return
	}

	latest := o.offered.of(to.Server)
	for i := range f.Parts {
		welcome, _ := f.Parts[i].Paxos.(paxos.Welcome)
		offer, _ := f.Parts[i].Message.(peermsg.SnapshotOffer)
		announced, _ := f.Parts[i].Message.(peermsg.SnapshotPreparing)
		*latest = max(*latest, welcome.Slot, offer.Offer.Welcome.Slot, announced.Slot)
	}
}

// leader returns the latest leader if it still claims to lead, or nil.
func (c checker) leader() *env.Node {
	if n := c.world.Node(c.world.Ballot.Leader); n != nil && n.Up() && n.Server.Member.Status().Leads {
		return n
	}
	return nil
}

func (o *catchUp) restoring(s *env.Server) {
	var next restore
	if r, leader := s.Node.Replica(), o.leader(); r != nil && leader != nil {
		o.check(s, r) // the last restore may have ended in this very turn
		next = restore{at: o.world.Now, first: leader.Replica().First, before: r.First}
	}
	*o.restores.of(s) = next
}
