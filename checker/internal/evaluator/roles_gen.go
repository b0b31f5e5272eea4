// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package evaluator

import (
	"multipaxos/checker/model"
)

var kindOfAcceptor = kind("ballotNum accepted first decided")

func (w *Run) acceptor(r *model.Acceptor) {
	if !w.role(r.Running, kindOfAcceptor) {
		return
	}
	w.ballot(r.BallotNum)
	w.votes(r.Accepted)
	w.ints(r.First)
	w.ints(r.Decided)
}

var kindOfReplica = kind("slot nextSlot proposals decisions first leader reading told checkpoint machine sessions voters")

func (w *Run) replica(r *model.Replica) {
	if !w.role(r.Running, kindOfReplica) {
		return
	}
	w.ints(r.Slot)
	w.ints(r.NextSlot)
	w.proposals(r.Proposals)
	w.proposals(r.Decisions)
	w.ints(r.First)
	w.ints(w.node(r.Leader))
	w.ints(w.reads[[2]int{w.self, r.Reading}])
	w.told(r.Told)
	w.ints(r.Checkpoint)
	w.state(r.Slot, &r.MachineState)
}

var kindOfLeader = kind("ballotNum active proposals")

func (w *Run) leader(r *model.Leader) {
	if !w.role(r.Running, kindOfLeader) {
		return
	}
	w.ballot(r.BallotNum)
	w.tag('b', bit(r.Active))
	w.proposals(r.Proposals)
}

var kindOfScout = kind("ballotNum promised acceptedProposals")

func (w *Run) scout(r *model.Scout) {
	if !w.role(r.Running, kindOfScout) {
		return
	}
	w.ballot(r.BallotNum)
	w.nodes(r.Promised)
	w.votes(r.AcceptedProposals)
}

var kindOfCommander = kind("ballotNum slot proposal accepted")

func (w *Run) commander(r model.Commander) {
	w.record(kindOfCommander)
	w.ballot(r.BallotNum)
	w.ints(r.Slot)
	w.proposal(r.Proposal)
	w.nodes(r.Accepted)
}

var kindOfBootstrap = kind("peer decisions")

func (w *Run) bootstrap(r *model.Bootstrap) {
	if !w.role(r.Running, kindOfBootstrap) {
		return
	}
	w.ints(w.node(r.Peer))
	w.proposals(r.Decisions)
}

var kindOfSeed = kind("disks")

func (w *Run) seed(r *model.Seed) {
	if !w.role(r.Running, kindOfSeed) {
		return
	}
	w.seedDisks(r.Disks)
}
