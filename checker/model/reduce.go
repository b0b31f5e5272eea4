package model

// This file makes a model's state space smaller, like spec/Reduction.tla. It is no part of the
// protocol. The specification keeps every message forever, so many states differ only in messages
// that no longer matter. A model with Config.Reduced drops those. Start reading at Useful.
//
// A message counts if it can still have an effect. That depends on its receiver x, as the step
// leaves it, and on mayCrash, which says that the model allows another crash. For a Prepare it also
// depends on the sender: the Prepare is open while its sender still waits for the Promise. The
// callback open tells that.

import "slices"

// ballotPrecedes states the order of ballots again. If the reduction used Less, a mistake there
// would make it drop the very messages that show the mistake.
func ballotPrecedes(b, c Ballot) bool {
	if b.N == c.N {
		return b.Leader < c.Leader
	}
	return b.N < c.N
}

// mayWelcome reports whether nodes can start on empty disks. Any Prepare or Accept may then get a
// Welcome in response.
func (c *Config) mayWelcome() bool { return c.Founder != Nobody || c.MaxDisks > 1 }

// lowestBallot is a lower bound for the ballots of node x on its present disk. A crash can lower
// its ballot, because a restarted node continues from Disk.Scouted, the last ballot for which it
// ran phase 1.
func (c *Config) lowestBallot(x *Node, mayCrash bool) Ballot {
	restarted := Ballot{x.Disk.Scouted.N + 1, x.Self}
	fallsInCrash := mayCrash && ballotPrecedes(restarted, x.Leader.BallotNum)
	if !x.Leader.Running || fallsInCrash {
		return restarted
	}
	return x.Leader.BallotNum
}

// PromiseCounts reports whether a Scout waits for this Promise. If not, no later Scout will either,
// because a node runs phase 1 only once for each ballot.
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
	if !x.Acceptor.Running || ballotPrecedes(x.Acceptor.BallotNum, m.BallotNum) {
		return true
	}
	return x.Acceptor.BallotNum == m.BallotNum && open(m)
}

// Open reports whether a Prepare would get a Promise that counts, and that was not sent yet.
func (c *Config) Open(s *State, prepare *Message) bool {
	p, from := PromiseFor(s.Cells[prepare.To-1].Node, prepare), s.Cells[prepare.From-1]
	sent := func(m *Message) bool { return m.Type == Promise && m.Key() == p.Key() }
	return c.PromiseCounts(from.Node, &p) && !slices.ContainsFunc(from.Inbox, sent)
}

// acceptCounts reports whether the Acceptor can still accept. Once it has, its Accepted was sent.
func (c *Config) acceptCounts(x *Node, m *Message) bool {
	if !x.Acceptor.Running {
		return true
	}
	vote, voted := x.Acceptor.Accepted.Get(m.Slot)
	return !ballotPrecedes(m.BallotNum, x.Acceptor.BallotNum) && !(voted && vote.BallotNum == m.BallotNum)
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
		mayReturnToOldDisk := c.DisksReturn && mayCrash
		return mayReturnToOldDisk || ballotPrecedes(c.lowestBallot(x, mayCrash), m.BallotNum)
	case Decision:
		return c.decisionCounts(x, m, mayCrash)
	case Told:
		return c.toldCounts(x, m)
	}
	return true
}

// Same returns m with fixed values in the fields that no handler reads, so that more messages are
// equal.
func (c *Config) Same(m Message) Message {
	switch m.Type {
	case Preempted:
		m.From, m.Slot = m.To, 0
	case Decision:
		m.From = m.To
	}
	return m
}

// refusable returns one Prepare that stands for all Prepares and Accepts from node n to node a that
// no longer count. Node a can still reject them, and any of them gets the same Preempted.
func (c *Config) refusable(n, a Address) Message {
	return Message{Type: Prepare, From: n, To: a, BallotNum: Ballot{1, n}, Slot: 1}
}

// Useful returns the messages to x that the reduction keeps. The list may have duplicates.
func (c *Config) Useful(x *Node, inbox []*Message, mayCrash bool, open func(prepare *Message) bool) (kept []Message) {
	var senders, keptSenders []Address
	for _, m := range inbox {
		isRequest := m.Type == Prepare || m.Type == Accept
		if isRequest {
			senders = append(senders, m.From)
		}
		if c.Counts(x, m, mayCrash, open) {
			kept = append(kept, c.Same(*m))
			if isRequest {
				keptSenders = append(keptSenders, m.From)
			}
		}
	}
	for _, from := range senders {
		if !slices.Contains(keptSenders, from) {
			kept = append(kept, c.refusable(from, x.Self))
		}
	}
	return kept
}
