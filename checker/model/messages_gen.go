// Code generated from impl/paxos/message.go by go generate; DO NOT EDIT.

package model

import (
	"fmt"
	"slices"
)

// The messages.
const (
	Propose MessageType = iota + 1
	Prepare
	Promise
	Accept
	Accepted
	Preempted
	Decision
	Active
	Join
	Welcome
	Ask
	Told
)

var typeNames = []string{
	Propose:   "Propose",
	Prepare:   "Prepare",
	Promise:   "Promise",
	Accept:    "Accept",
	Accepted:  "Accepted",
	Preempted: "Preempted",
	Decision:  "Decision",
	Active:    "Active",
	Join:      "Join",
	Welcome:   "Welcome",
	Ask:       "Ask",
	Told:      "Told",
}

// Message holds the fields of every type of message; those that a type lacks are zero.
type Message struct {
	Type              MessageType
	From, To          Address
	Slot              int             // in Propose, Prepare, Accept, Accepted, Preempted, Decision, Active, Welcome, Told
	BallotNum         Ballot          // in Prepare, Promise, Accept, Accepted, Preempted (preemptedBy), Active
	Proposal          Proposal        // in Propose, Accept, Decision
	Number            int             // in Ask, Told
	Disk              int             // in Promise, Accepted, Join, Told
	AcceptedProposals Table[Vote]     // in Promise
	State             MachineState    // in Welcome
	Decisions         Table[Proposal] // in Welcome
}

// MessageFields are the fields of a message besides type, from and to.
var MessageFields = map[MessageType][]MessageField{
	Propose:   {{"slot", "Slot"}, {"proposal", "Proposal"}},
	Prepare:   {{"ballotNum", "BallotNum"}, {"slot", "Slot"}},
	Promise:   {{"ballotNum", "BallotNum"}, {"acceptedProposals", "AcceptedProposals"}, {"disk", "Disk"}},
	Accept:    {{"slot", "Slot"}, {"ballotNum", "BallotNum"}, {"proposal", "Proposal"}},
	Accepted:  {{"slot", "Slot"}, {"ballotNum", "BallotNum"}, {"disk", "Disk"}},
	Preempted: {{"slot", "Slot"}, {"preemptedBy", "BallotNum"}},
	Decision:  {{"slot", "Slot"}, {"proposal", "Proposal"}},
	Active:    {{"ballotNum", "BallotNum"}, {"slot", "Slot"}},
	Join:      {{"disk", "Disk"}},
	Welcome:   {{"state", "State"}, {"slot", "Slot"}, {"decisions", "Decisions"}},
	Ask:       {{"number", "Number"}},
	Told:      {{"number", "Number"}, {"slot", "Slot"}, {"disk", "Disk"}},
}

// hasValidFields reports whether the fields of m's type have their types.
func (c *Config) hasValidFields(m *Message) bool {
	switch m.Type {
	case Propose:
		return m.Slot > 0 &&
			c.isProposal(m.Proposal)
	case Prepare:
		return c.isBallot(m.BallotNum) &&
			m.Slot > 0
	case Promise:
		return c.isBallot(m.BallotNum) &&
			isTable(m.AcceptedProposals, c.isVote) &&
			c.isDisk(m.Disk)
	case Accept:
		return m.Slot > 0 &&
			c.isBallot(m.BallotNum) &&
			c.isProposal(m.Proposal)
	case Accepted:
		return m.Slot > 0 &&
			c.isBallot(m.BallotNum) &&
			c.isDisk(m.Disk)
	case Preempted:
		return m.Slot >= 0 &&
			c.isBallot(m.BallotNum)
	case Decision:
		return m.Slot > 0 &&
			c.isProposal(m.Proposal)
	case Active:
		return c.isBallot(m.BallotNum) &&
			m.Slot > 0
	case Join:
		return c.isDisk(m.Disk)
	case Welcome:
		return c.IsState(m.State) &&
			m.Slot > 0 &&
			isTable(m.Decisions, c.isProposal)
	case Ask:
		return slices.Contains(c.Reads, m.Number)
	case Told:
		return slices.Contains(c.Reads, m.Number) &&
			m.Slot > 0 &&
			c.isDisk(m.Disk)
	}
	return false
}

func (p printer) message(m *Message) string {
	text := fmt.Sprintf("%s %d→%d", m.Type, m.From, m.To)
	switch m.Type {
	case Propose:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		text += " " + p.proposal(m.Proposal)
	case Prepare:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
	case Promise:
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
		text += fmt.Sprintf(" disk %d", m.Disk)
		text += " votes " + formatTable(m.AcceptedProposals, p.vote)
	case Accept:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
		text += " " + p.proposal(m.Proposal)
	case Accepted:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
		text += fmt.Sprintf(" disk %d", m.Disk)
	case Preempted:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
	case Decision:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		text += " " + p.proposal(m.Proposal)
	case Active:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		if m.BallotNum != NullBallot {
			text += " ballot " + p.ballot(m.BallotNum)
		}
	case Join:
		text += fmt.Sprintf(" disk %d", m.Disk)
	case Welcome:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		text += " " + p.state(m.State)
		text += " decisions " + formatTable(m.Decisions, p.proposal)
	case Ask:
		text += fmt.Sprintf(" read %d", m.Number)
	case Told:
		if m.Slot != 0 {
			text += fmt.Sprintf(" slot %d", m.Slot)
		}
		text += fmt.Sprintf(" read %d", m.Number)
		text += fmt.Sprintf(" disk %d", m.Disk)
	}
	return text
}

func (m *Message) encode(b []byte) []byte {
	b = appendNumbers(b, int(m.Type), m.From, m.To)
	b = appendNumber(b, m.Slot)
	b = m.BallotNum.encode(b)
	b = m.Proposal.encode(b)
	b = appendNumber(b, m.Number)
	b = appendNumber(b, m.Disk)
	b = appendTable(b, m.AcceptedProposals, Vote.encode)
	b = m.State.encode(b)
	b = appendTable(b, m.Decisions, Proposal.encode)
	return b
}

func (to Renaming) Message(m Message) Message {
	m.Proposal = to.proposal(m.Proposal)
	m.AcceptedProposals = mapValues(m.AcceptedProposals, to.vote)
	m.State = to.state(m.State)
	m.Decisions = mapValues(m.Decisions, to.proposal)
	return m
}

func (m Message) Clipped() Message {
	m.AcceptedProposals = slices.Clip(m.AcceptedProposals)
	m.State = m.State.clipped()
	m.Decisions = slices.Clip(m.Decisions)
	return m
}
