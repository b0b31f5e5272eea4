// Code generated from impl/paxos/message.go by go generate; DO NOT EDIT.

package tracetlc

import (
	"multipaxos/impl/paxos"
)

// constructor writes a message with its constructor in Trace.tla.
func (w *writer) constructor(e paxos.Envelope) string {
	switch m := e.Message.(type) {
	case paxos.Propose:
		return list("MPropose(", []string{
			w.address(e.From), w.address(e.To),
			w.slot(m.Slot),
			w.proposalParts(m.Proposal),
		}, ")")
	case paxos.Prepare:
		return list("MPrepare(", []string{
			w.address(e.From), w.address(e.To),
			w.ballotParts(m.BallotNum),
			w.slot(m.Slot),
		}, ")")
	case paxos.Promise:
		return list("MPromise(", []string{
			w.address(e.From), w.address(e.To),
			w.ballotParts(m.BallotNum),
			w.disk(m.Disk),
			w.votes(m.AcceptedProposals),
		}, ")")
	case paxos.Accept:
		return list("MAccept(", []string{
			w.address(e.From), w.address(e.To),
			w.slot(m.Slot),
			w.ballotParts(m.BallotNum),
			w.proposalParts(m.Proposal),
		}, ")")
	case paxos.Accepted:
		return list("MAccepted(", []string{
			w.address(e.From), w.address(e.To),
			w.slot(m.Slot),
			w.ballotParts(m.BallotNum),
			w.disk(m.Disk),
		}, ")")
	case paxos.Preempted:
		return list("MPreempted(", []string{
			w.address(e.From), w.address(e.To),
			w.slot(m.Slot),
			w.ballotParts(m.PreemptedBy),
		}, ")")
	case paxos.Decision:
		return list("MDecision(", []string{
			w.address(e.From), w.address(e.To),
			w.slot(m.Slot),
			w.proposalParts(m.Proposal),
		}, ")")
	case paxos.Active:
		return list("MActive(", []string{
			w.address(e.From), w.address(e.To),
			w.ballotParts(m.BallotNum),
			w.slot(m.Slot),
		}, ")")
	case paxos.Stalled:
		return list("MStalled(", []string{
			w.address(e.From), w.address(e.To),
		}, ")")
	case paxos.Join:
		return list("MJoin(", []string{
			w.address(e.From), w.address(e.To),
			w.disk(m.Disk),
		}, ")")
	case paxos.Welcome:
		return list("MWelcome(", []string{
			w.address(e.From), w.address(e.To),
			w.state(m.Slot, m.State),
			w.slot(m.Slot),
			w.decisions(m.Decisions),
		}, ")")
	case paxos.Ask:
		return list("MAsk(", []string{
			w.address(e.From), w.address(e.To),
			w.read(e.From, m.Number),
		}, ")")
	case paxos.Told:
		return list("MTold(", []string{
			w.address(e.From), w.address(e.To),
			w.read(e.To, m.Number),
			w.slot(m.Slot),
			w.disk(m.Disk),
		}, ")")
	}
	return quote(e.String()) // not a message of the specification
}
