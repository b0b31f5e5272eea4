// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package trace

import (
	"cmp"

	"multipaxos/impl/paxos"
)

func (c *codec) acceptor(prev, next *paxos.Acceptor, isNew bool) {
	changed(c, "ballot_num", isNew, &prev.BallotNum, &next.BallotNum, (*codec).ballot)
	changeSlots(c, "accepted", isNew, &prev.Accepted, next.Accepted, (*codec).vote)
	changed(c, "first", isNew, &prev.First, &next.First, integer)
	if !c.header.Before(6) {
		changed(c, "decided", isNew, &prev.Decided, &next.Decided, integer)
	}
}

func addAcceptor(l *fields, r *paxos.Acceptor) {
	l.add("acceptor.ballot_num", r.BallotNum)
	addSlots(l, "acceptor.accepted", r.Accepted)
	l.add("acceptor.first", r.First)
	l.add("acceptor.decided", r.Decided)
}

func (c *codec) replica(prev, next *paxos.Replica, isNew bool) {
	changed(c, "slot", isNew, &prev.Slot, &next.Slot, integer)
	changed(c, "next_slot", isNew, &prev.NextSlot, &next.NextSlot, integer)
	changeSlots(c, "proposals", isNew, &prev.Proposals, next.Proposals, (*codec).proposal)
	c.decided = changeSlots(c, "decisions", isNew, &prev.Decisions, next.Decisions, (*codec).proposal)
	changed(c, "first", isNew, &prev.First, &next.First, integer)
	changeList(c, "sessions", isNew, &prev.Sessions, next.Sessions, clientOf, cmp.Compare, (*codec).session, integer)
	c.changeVoters("voters", isNew, &prev.Voters, next.Voters)
	changed(c, "leader", isNew, &prev.Leader, &next.Leader, (*codec).address)
	if !c.header.Before(6) {
		changed(c, "reading", false, &prev.Reading, &next.Reading, integer)
	}
	if !c.header.Before(6) {
		changeList(c, "told", false, &prev.Told, next.Told, senderOf, cmp.Compare, (*codec).readResponse, (*codec).address)
	}
}

func addReplica(l *fields, r *paxos.Replica) {
	l.add("replica.slot", r.Slot)
	l.add("replica.next_slot", r.NextSlot)
	addSlots(l, "replica.proposals", r.Proposals)
	addSlots(l, "replica.decisions", r.Decisions)
	l.add("replica.first", r.First)
	addSessions(l, "replica.sessions", r.Sessions)
	addVoters(l, "replica.voters", r.Voters)
	l.add("replica.leader", r.Leader)
	addUnlessZero(l, "replica.reading", r.Reading)
	addTold(l, "replica.told", r.Told)
}

func (c *codec) leader(prev, next *paxos.Leader, isNew bool) {
	changed(c, "ballot_num", isNew, &prev.BallotNum, &next.BallotNum, (*codec).ballot)
	changed(c, "active", isNew, &prev.Active, &next.Active, (*codec).boolean)
	changeSlots(c, "proposals", isNew, &prev.Proposals, next.Proposals, (*codec).proposal)
}

func addLeader(l *fields, r *paxos.Leader) {
	l.add("leader.ballot_num", r.BallotNum)
	l.add("leader.active", r.Active)
	addSlots(l, "leader.proposals", r.Proposals)
}

func (c *codec) scout(prev, next *paxos.Scout, isNew bool) {
	changed(c, "ballot_num", isNew, &prev.BallotNum, &next.BallotNum, (*codec).ballot)
	changed(c, "promised", isNew, &prev.Promised, &next.Promised, (*codec).addresses)
	changeSlots(c, "accepted_proposals", isNew, &prev.AcceptedProposals, next.AcceptedProposals, (*codec).vote)
}

func addScout(l *fields, r *paxos.Scout) {
	l.add("scout.ballot_num", r.BallotNum)
	l.add("scout.promised", r.Promised)
	addSlots(l, "scout.accepted_proposals", r.AcceptedProposals)
}

// commanderState is the state of a Commander, for comparisons.
type commanderState struct {
	BallotNum paxos.Ballot
	Slot      paxos.Slot
	Proposal  paxos.Proposal
	Accepted  paxos.Addresses
}

func commanderStateOf(r *paxos.Commander) commanderState {
	return commanderState{
		BallotNum: r.BallotNum,
		Slot:      r.Slot,
		Proposal:  r.Proposal,
		Accepted:  r.Accepted,
	}
}

func (r commanderState) role() *paxos.Commander {
	return &paxos.Commander{
		BallotNum: r.BallotNum,
		Slot:      r.Slot,
		Proposal:  r.Proposal,
		Accepted:  r.Accepted,
	}
}

func (c *codec) commander(next *commanderState) {
	c.open()
	c.ballotField("ballot_num", &next.BallotNum)
	number(c, "slot", &next.Slot)
	c.key("proposal")
	c.proposal(&next.Proposal)
	c.key("accepted")
	c.addresses(&next.Accepted)
	c.close()
}

func (c *codec) bootstrap(prev, next *paxos.Bootstrap, isNew bool) {
	changed(c, "peer", isNew, &prev.Peer, &next.Peer, (*codec).address)
	changeSlots(c, "decisions", isNew, &prev.Decisions, next.Decisions, (*codec).proposal)
}

func addBootstrap(l *fields, r *paxos.Bootstrap) {
	l.add("bootstrap.peer", r.Peer)
	addSlots(l, "bootstrap.decisions", r.Decisions)
}

func (c *codec) seed(prev, next *paxos.Seed, isNew bool) {
	changeList(c, "disks", isNew, &prev.Disks, next.Disks, addressOf, cmp.Compare, (*codec).voter, (*codec).address)
}

func addSeed(l *fields, r *paxos.Seed) {
	addVoters(l, "seed.disks", r.Disks)
}
