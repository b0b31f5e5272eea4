// Code generated from impl/paxos/message.go by go generate; DO NOT EDIT.

package trace

import (
	"multipaxos/impl/paxos"
)

// messages are the types of messages between nodes, by name.
var messages = kindsByName(
	kindOf[paxos.Message]((*codec).fieldsOfPropose),
	kindOf[paxos.Message]((*codec).fieldsOfPrepare),
	kindOf[paxos.Message]((*codec).fieldsOfPromise),
	kindOf[paxos.Message]((*codec).fieldsOfAccept),
	kindOf[paxos.Message]((*codec).fieldsOfAccepted),
	kindOf[paxos.Message]((*codec).fieldsOfPreempted),
	kindOf[paxos.Message]((*codec).fieldsOfDecision),
	kindOf[paxos.Message]((*codec).fieldsOfActive),
	kindOf[paxos.Message]((*codec).fieldsOfStalled),
	kindOf[paxos.Message]((*codec).fieldsOfJoin),
	kindOf[paxos.Message]((*codec).fieldsOfWelcome),
	kindOf[paxos.Message]((*codec).fieldsOfAsk),
	kindOf[paxos.Message]((*codec).fieldsOfTold),
)

// ReceiveAction returns the action for the delivery of m.
func ReceiveAction(m paxos.Message) string {
	switch m.(type) {
	case paxos.Propose:
		return receive + "Propose"
	case paxos.Prepare:
		return receive + "Prepare"
	case paxos.Promise:
		return receive + "Promise"
	case paxos.Accept:
		return receive + "Accept"
	case paxos.Accepted:
		return receive + "Accepted"
	case paxos.Preempted:
		return receive + "Preempted"
	case paxos.Decision:
		return receive + "Decision"
	case paxos.Active:
		return receive + "Active"
	case paxos.Stalled:
		return receive + "Stalled"
	case paxos.Join:
		return receive + "Join"
	case paxos.Welcome:
		return receive + "Welcome"
	case paxos.Ask:
		return receive + "Ask"
	case paxos.Told:
		return receive + "Told"
	}
	return receive + typeName(m) // a node-local message
}

func (c *codec) fieldsOfPropose(m *paxos.Propose) {
	number(c, "slot", &m.Slot)
	c.key("proposal")
	c.proposal(&m.Proposal)
}

func (c *codec) fieldsOfPrepare(m *paxos.Prepare) {
	c.ballotField("ballot_num", &m.BallotNum)
	number(c, "slot", &m.Slot)
}

func (c *codec) fieldsOfPromise(m *paxos.Promise) {
	c.ballotField("ballot_num", &m.BallotNum)
	c.key("accepted_proposals")
	slots(c, &m.AcceptedProposals, (*codec).vote)
	if !c.header.Before(4) {
		number(c, "disk", &m.Disk)
	}
}

func (c *codec) fieldsOfAccept(m *paxos.Accept) {
	number(c, "slot", &m.Slot)
	c.ballotField("ballot_num", &m.BallotNum)
	c.key("proposal")
	c.proposal(&m.Proposal)
}

func (c *codec) fieldsOfAccepted(m *paxos.Accepted) {
	number(c, "slot", &m.Slot)
	c.ballotField("ballot_num", &m.BallotNum)
	if !c.header.Before(4) {
		number(c, "disk", &m.Disk)
	}
}

func (c *codec) fieldsOfPreempted(m *paxos.Preempted) {
	optional(c, "slot", &m.Slot, integer)
	c.ballotField("preempted_by", &m.PreemptedBy)
}

func (c *codec) fieldsOfDecision(m *paxos.Decision) {
	number(c, "slot", &m.Slot)
	c.key("proposal")
	c.proposal(&m.Proposal)
}

func (c *codec) fieldsOfActive(m *paxos.Active) {
	if !c.header.Before(3) {
		c.ballotField("ballot_num", &m.BallotNum)
	}
	number(c, "slot", &m.Slot)
}

func (c *codec) fieldsOfStalled(m *paxos.Stalled) {
}

func (c *codec) fieldsOfJoin(m *paxos.Join) {
	number(c, "disk", &m.Disk)
}

func (c *codec) fieldsOfWelcome(m *paxos.Welcome) {
	c.key("state")
	c.stateValue(&m.State)
	number(c, "slot", &m.Slot)
	c.key("decisions")
	slots(c, &m.Decisions, (*codec).proposal)
}

func (c *codec) fieldsOfAsk(m *paxos.Ask) {
	number(c, "number", &m.Number)
}

func (c *codec) fieldsOfTold(m *paxos.Told) {
	number(c, "number", &m.Number)
	number(c, "slot", &m.Slot)
	number(c, "disk", &m.Disk)
}
