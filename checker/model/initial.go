package model

// This file has the initial states from which a search begins. A state is returned as its cells:
// each node, with the messages sent to it.
//
// The steps of clients multiply the number of states. So a model may have no clients, and begin
// with proposals or decisions in flight instead.

import "slices"

// initWith returns the initial cells. Their inboxes hold the messages in sent, and those that the
// nodes send when they start. The nodes in joining start on empty disks, and all others in a
// cluster of the given voters.
func (c *Config) initWith(voters, joining []Address, sent []Message) []*Cell {
	var cells []*Cell
	for _, n := range c.Nodes {
		node := c.FirstStart(n, voters, joining)
		sent = append(sent, node.Out...)
		node.Out = nil
		cells = append(cells, &Cell{Node: &node})
	}
	for _, cell := range cells {
		for _, m := range sent {
			if m.To == cell.Node.Self {
				cell.Inbox = append(cell.Inbox, &m)
			}
		}
	}
	return cells
}

// Inits has the initial states, by the names in MultiPaxos.tla and MC.tla.
var Inits = map[string]func(c *Config) []*Cell{
	"Init":         (*Config).Init,
	"ProposedInit": (*Config).proposedInit,
	"AdmitInit":    (*Config).admitInit,
	"MembersInit":  (*Config).membersInit,
	"DecidedInit":  (*Config).decidedInit,
}

// Init is the initial state without any proposals.
func (c *Config) Init() []*Cell { return c.initSent(nil) }

// initSent returns the initial cells with the messages in sent. All nodes are voters, unless there
// is a Founder: then the cluster does not exist yet.
func (c *Config) initSent(sent []Message) []*Cell {
	if c.Founder == Nobody {
		return c.initWith(c.Nodes, nil, sent)
	}
	return c.initWith(nil, c.Nodes, sent)
}

// proposedInit has every command proposed for every slot of ProposedSlots.
func (c *Config) proposedInit() []*Cell { return c.initSent(c.everyPropose()) }

// admitInit has the same proposals as proposedInit, in a cluster of all nodes but the highest. That
// node asks to join.
func (c *Config) admitInit() []*Cell {
	last := len(c.Nodes) - 1
	return c.initWith(c.Nodes[:last], c.Nodes[last:], c.everyPropose())
}

// membersInit has the same proposals as proposedInit, in a cluster of the initial members. All
// other nodes ask to join.
func (c *Config) membersInit() []*Cell {
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n Address) bool {
		return slices.Contains(c.firstMembers(), n)
	})
	return c.initWith(c.firstMembers(), others, c.everyPropose())
}

// everyPropose returns a Propose to each candidate, for every command and every slot of
// ProposedSlots.
func (c *Config) everyPropose() []Message {
	var sent []Message
	for _, to := range c.Candidates {
		for _, slot := range c.ProposedSlots {
			for _, command := range c.Commands {
				sent = append(sent, Message{Type: Propose, From: c.Nodes[0], To: to, Slot: slot,
					Proposal: CommandProposal(c.Nodes[0], command)})
			}
		}
	}
	return sent
}

// decidedInit has a Decision in flight to every node for each slot up to MaxSlot. Slot i has
// command i of client 1, submitted at node 1.
func (c *Config) decidedInit() []*Cell {
	var sent []Message
	for _, to := range c.Nodes {
		for slot := 1; slot <= c.MaxSlot; slot++ {
			sent = append(sent, Message{Type: Decision, From: 1, To: to, Slot: slot,
				Proposal: CommandProposal(1, Command{1, slot})})
		}
	}
	return c.initWith(c.Nodes, nil, sent)
}
