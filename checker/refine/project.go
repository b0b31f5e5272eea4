package refine

import (
	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file converts a node of the Go specification ("the model") to the types of impl/paxos. A
// verdict needs that to show the expected value beside the recorded one. The specification omits
// outputs and snapshots, so those come from the real state machine of execute.go. Package
// projection converts the single values: its function XOf returns the code's form of an X.

// project returns n.model, the specification's node, as a trace would record its state.
func (v *Validator) project(n *node) (s trace.State) {
	x := &n.model
	if x.Acceptor.Running {
		s.Acceptor = acceptorOf(&x.Acceptor)
	}
	if r := x.Replica; r.Running {
		s.Replica = &paxos.Replica{Slot: paxos.Slot(r.Slot),
			NextSlot: paxos.Slot(r.NextSlot), Proposals: projection.SlotsOf(r.Proposals, projection.ProposalOf),
			Decisions: projection.SlotsOf(r.Decisions, projection.ProposalOf), First: paxos.Slot(r.First),
			Sessions: v.sessions(r.Sessions), Voters: projection.VotesOf(r.Votes), Leader: paxos.Address(r.Leader)}
		s.Replica.Reading, s.Replica.Told = uint64(r.Reading), projection.ToldOf(r.Told)
	}
	if l := x.Leader; l.Running {
		s.Leader = &paxos.Leader{BallotNum: projection.BallotOf(l.BallotNum), Active: l.Active,
			Proposals: projection.SlotsOf(l.Proposals, projection.ProposalOf)}
	}
	if c := x.Scout; c.Running {
		s.Scout = &paxos.Scout{BallotNum: projection.BallotOf(c.BallotNum), Promised: paxos.Addresses(c.Promised),
			AcceptedProposals: projection.SlotsOf(c.AcceptedProposals, projection.VoteOf)}
	}
	s.Commanders = projection.SlotsOf(x.Commanders, projection.CommanderOf)
	if b := x.Bootstrap; b.Running {
		s.Bootstrap = &paxos.Bootstrap{Peer: paxos.Address(b.Peer),
			Decisions: projection.SlotsOf(b.Decisions, projection.ProposalOf)}
	}
	if d := x.Seed; d.Running {
		s.Seed = &paxos.Seed{Disks: projection.VotersOf(d.Disks)}
	}
	// The model keeps waiting for a command that its client has cancelled, but the code does not.
	for _, pending := range n.calls {
		if !pending.cancelled {
			s.Requesters = append(s.Requesters, pending.requester())
		}
	}
	return s
}

func acceptorOf(a *model.Acceptor) *paxos.Acceptor {
	return &paxos.Acceptor{BallotNum: projection.BallotOf(a.BallotNum), First: paxos.Slot(a.First),
		Accepted: projection.SlotsOf(a.Accepted, projection.VoteOf), Decided: paxos.Slot(a.Decided)}
}

// envelope returns a message of node n as the code sends it.
func (v *Validator) envelope(n *node, m *model.Message) paxos.Envelope {
	e := paxos.Envelope{Config: v.header.Config, From: paxos.Address(m.From), To: paxos.Address(m.To),
		Message: projection.MessageOf(m)}
	if w, ok := e.Message.(paxos.Welcome); ok {
		w.State = v.state(v.welcomeSnapshot(n), m.State)
		e.Message = w
	}
	return e
}

// state returns the state after a prefix of the log; machine is the snapshot.
func (v *Validator) state(machine string, m model.MachineState) paxos.State {
	return paxos.State{Machine: machine, Sessions: v.sessions(m.Sessions), Voters: projection.VotesOf(m.Votes)}
}

// sessions converts a table of sessions. The order may change, because the model's client IDs are
// signed and the code's are not.
func (v *Validator) sessions(t model.Table[model.Session]) (sessions paxos.Sessions) {
	for _, e := range t {
		sessions.Put(v.session(e.Slot, e.Value)) // the key e.Slot is a client
	}
	return sessions
}

// session converts a session, and adds the output that its slot had when it was executed.
func (v *Validator) session(client int, s model.Session) paxos.Session {
	return paxos.Session{ClientID: paxos.ClientID(client), Seq: uint64(s.Seq), Slot: paxos.Slot(s.Slot),
		Output: v.past.output(s.Slot)}
}
