package model

import (
	"slices"
)

// A Reduced model keeps only messages that can still have an effect. That depends on the receiver
// as the step leaves it. For a Prepare it also depends on the sender: open reports whether the
// sender still waits for the Promise.

// ballotPrecedes states the order of ballots again. If the reduction used Less, a mistake there
// would make it drop the very messages that show the mistake.
func ballotPrecedes(b, c Ballot) bool { return b.N < c.N || b.N == c.N && b.Leader < c.Leader }

// mayWelcome reports whether nodes can start on empty disks. Any Prepare or Accept may then get a
// Welcome in response.
func (c *Config) mayWelcome() bool { return c.Founder != Nobody || c.MaxDisks > 1 }

// lowestBallot is a lower bound for the ballots of node x on its present disk.
func (c *Config) lowestBallot(x *Node, mayCrash bool) Ballot {
	restarted := Ballot{x.Disk.Scouted.N + 1, x.Self}
	if !x.Leader.Running || mayCrash && ballotPrecedes(restarted, x.Leader.BallotNum) {
		return restarted
	}
	return x.Leader.BallotNum
}

// PromiseCounts reports whether a Scout waits for this Promise. No later one will: ballots are
// scouted once.
func (c *Config) PromiseCounts(x *Node, m *Message) bool {
	return x.Scout.Running && x.Scout.BallotNum == m.BallotNum && !x.Scout.Promised.Has(m.From)
}

// acceptedCounts reports whether a Commander waits for this Accepted.
func (c *Config) acceptedCounts(x *Node, m *Message) bool {
	commander, ok := x.Commanders.Get(m.Slot)
	return ok && commander.BallotNum == m.BallotNum && !commander.Accepted.Has(m.From)
}

// prepareCounts reports whether the Acceptor can still promise, or send another Promise that
// counts.
func (c *Config) prepareCounts(x *Node, m *Message, open func(prepare *Message) bool) bool {
	return !x.Acceptor.Running || ballotPrecedes(x.Acceptor.BallotNum, m.BallotNum) ||
		x.Acceptor.BallotNum == m.BallotNum && open(m)
}

// Open reports whether a Prepare would get a Promise that counts, and that was not sent yet.
func (c *Config) Open(s *State, prepare *Message) bool {
	p, from := PromiseFor(s.Cells[prepare.To-1].Node, prepare), s.Cells[prepare.From-1]
	sent := func(m *Message) bool { return m.Type == Promise && m.Key() == p.Key() }
	return c.PromiseCounts(from.Node, &p) && !slices.ContainsFunc(from.Inbox, sent)
}

// acceptCounts reports whether the Acceptor can still accept. Once it has, its Accepted was sent.
func (c *Config) acceptCounts(x *Node, m *Message) bool {
	vote, voted := x.Acceptor.Accepted.Get(m.Slot)
	return !x.Acceptor.Running ||
		!ballotPrecedes(m.BallotNum, x.Acceptor.BallotNum) && !(voted && vote.BallotNum == m.BallotNum)
}

// decisionCounts reports whether the node does not know the decision, or may forget it.
func (c *Config) decisionCounts(x *Node, m *Message, mayCrash bool) bool {
	p, ok := x.Replica.Decisions.Get(m.Slot)
	return mayCrash || !x.Replica.Running || !ok || p != m.Proposal || x.Leader.Proposals.Has(m.Slot) ||
		x.Commanders.Has(m.Slot)
}

// Counts reports whether m can still have an effect at x.
func (c *Config) Counts(x *Node, m *Message, mayCrash bool, open func(prepare *Message) bool) bool {
	switch m.Type {
	case Prepare:
		return c.mayWelcome() || c.prepareCounts(x, m, open)
	case Promise:
		return c.PromiseCounts(x, m)
	case Accept:
		return c.mayWelcome() || c.acceptCounts(x, m)
	case Accepted:
		return c.acceptedCounts(x, m)
	case Preempted:
		return c.DisksReturn && mayCrash || ballotPrecedes(c.lowestBallot(x, mayCrash), m.BallotNum)
	case Decision:
		return c.decisionCounts(x, m, mayCrash)
	case Told:
		return c.toldCounts(x, m)
	}
	return true
}

// Same clears the fields that no handler reads, so that more messages are equal.
func (c *Config) Same(m Message) Message {
	switch m.Type {
	case Preempted:
		m.From, m.Slot = m.To, 0
	case Decision:
		m.From = m.To
	}
	return m
}

// refusable stands for all messages from node n that node a can still reject.
func (c *Config) refusable(n, a Address) Message {
	return Message{Type: Prepare, From: n, To: a, BallotNum: Ballot{1, n}, Slot: 1}
}

// Useful returns the messages to x that the reduction keeps. The list may have duplicates.
func (c *Config) Useful(x *Node, inbox []*Message, mayCrash bool, open func(prepare *Message) bool) (kept []Message) {
	var asked, answered []Address
	for _, m := range inbox {
		asks := m.Type == Prepare || m.Type == Accept
		if asks {
			asked = append(asked, m.From)
		}
		if c.Counts(x, m, mayCrash, open) {
			kept = append(kept, c.Same(*m))
			if asks {
				answered = append(answered, m.From)
			}
		}
	}
	for _, from := range asked {
		if !slices.Contains(answered, from) {
			kept = append(kept, c.refusable(from, x.Self))
		}
	}
	return kept
}
