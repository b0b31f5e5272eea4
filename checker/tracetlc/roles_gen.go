// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package tracetlc

import (
	"multipaxos/impl/paxos"
)

// A method for a role writes the fields that have changed, or all fields if before is nil.

func (w *writer) acceptor(before, after *paxos.Acceptor) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "ballotNum", w.ballot(was.BallotNum), w.ballot(after.BallotNum))
	addTableChange(w, &r, isNew, "accepted", was.Accepted, after.Accepted, w.vote, w.votes)
	r.addIfChanged(isNew, "first", w.slot(was.First), w.slot(after.First))
	r.addIfChanged(isNew, "decided", w.slot(was.Decided), w.slot(after.Decided))
	return r
}

func (w *writer) replica(before, after *paxos.Replica) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "slot", w.slot(was.Slot), w.slot(after.Slot))
	r.addIfChanged(isNew, "nextSlot", w.slot(was.NextSlot), w.slot(after.NextSlot))
	addTableChange(w, &r, isNew, "proposals", was.Proposals, after.Proposals, w.proposal, w.decisions)
	addTableChange(w, &r, isNew, "decisions", was.Decisions, after.Decisions, w.proposal, w.decisions)
	r.addIfChanged(isNew, "first", w.slot(was.First), w.slot(after.First))
	w.addSessionChange(&r, isNew, "sessions", was.Sessions, after.Sessions)
	r.addIfChanged(isNew, "voters", w.voters(was.Voters), w.voters(after.Voters))
	r.addIfChanged(isNew, "leader", w.address(was.Leader), w.address(after.Leader))
	r.addIfChanged(isNew, "reading", w.read(w.node, was.Reading), w.read(w.node, after.Reading))
	r.addIfChanged(isNew, "told", w.told(was.Told), w.told(after.Told))
	return r
}

func (w *writer) leader(before, after *paxos.Leader) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "ballotNum", w.ballot(was.BallotNum), w.ballot(after.BallotNum))
	r.addIfChanged(isNew, "active", tlaBool(was.Active), tlaBool(after.Active))
	addTableChange(w, &r, isNew, "proposals", was.Proposals, after.Proposals, w.proposal, w.decisions)
	return r
}

func (w *writer) scout(before, after *paxos.Scout) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "ballotNum", w.ballot(was.BallotNum), w.ballot(after.BallotNum))
	r.addIfChanged(isNew, "promised", w.set(was.Promised), w.set(after.Promised))
	addTableChange(w, &r, isNew, "acceptedProposals", was.AcceptedProposals, after.AcceptedProposals, w.vote, w.votes)
	return r
}

func (w *writer) commander(c *paxos.Commander) string {
	return record{
		"ballotNum |-> " + w.ballot(c.BallotNum),
		"slot |-> " + w.slot(c.Slot),
		"proposal |-> " + w.proposal(c.Proposal),
		"accepted |-> " + w.set(c.Accepted),
	}.String()
}

func (w *writer) bootstrap(before, after *paxos.Bootstrap) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "peer", w.address(was.Peer), w.address(after.Peer))
	addTableChange(w, &r, isNew, "decisions", was.Decisions, after.Decisions, w.proposal, w.decisions)
	return r
}

func (w *writer) seed(before, after *paxos.Seed) (r record) {
	was, isNew := roleBefore(before)
	r.addIfChanged(isNew, "disks", w.seedDisks(was.Disks), w.seedDisks(after.Disks))
	return r
}
