package model

// This file follows a disk through its life. A member's vote belongs to one disk at a time, so a
// node on a new disk may not vote at once. It first joins as a learner, which executes and stores
// the decisions. It then proposes that its disk get the vote, and is promoted to a voter when it
// executes that decision.
//
// A leader addresses its Decisions and heartbeats only to members. So that a learner can keep up,
// it may receive copies of those that a leader sends to itself.
//
// Replica.Voters is the history of the membership: it says which disks have had each member's vote.
// A voter keeps its log in its Acceptor. A learner runs no Acceptor, and keeps its log in Disk.Log.

import "slices"

// The stages of a disk, in the order in which it reaches them. It may skip some.
const (
	StageEmpty      = iota // the node has not joined the cluster on this disk
	StageLearner           // the log has not given the vote to the disk
	StageVoter             // the log has given the vote to the disk
	StageRemoved           // the log has removed the member
	StageSuperseded        // the log has given the member's vote to a later disk
)

// diskStage returns the stage of disk d of member n. voters is the membership after the slots below
// slot.
func diskStage(voters Voters, n Address, d, slot int) int {
	switch {
	case !hadVote(voters, n, d):
		return StageLearner
	case LatestDisk(voters, n) != d:
		return StageSuperseded
	case !MembersFrom(voters, slot).Has(n):
		return StageRemoved
	}
	return StageVoter
}

// NodeStage returns the stage of a node's disk, as far as the node knows.
func NodeStage(x *Node) int {
	if !x.Replica.Running {
		return StageEmpty
	}
	return diskStage(x.Replica.Voters, x.Self, x.Disk.Disk, x.Replica.Slot)
}

// Log returns the node's stored votes and decisions: the Acceptor, or else a learner's log.
func (x *Node) Log() *Acceptor {
	if x.Acceptor.Running {
		return &x.Acceptor
	}
	return &x.Disk.Log
}

// nodeStoreDecision makes a slot's decision durable. A learner writes the record that an Acceptor
// would. A node has no log while it executes stored decisions again, and then stores nothing.
func (c *Config) nodeStoreDecision(x *Node, slot int, p Proposal) {
	switch log := &x.Disk.Log; {
	case x.Acceptor.Running:
		c.acceptorLearn(x, slot, p)
	case log.Running:
		log.Accepted = log.Accepted.Put(slot, Vote{NullBallot, p})
		log.Decided = slot + 1
	}
}

// replicaAskVote requests the vote for a learner's disk. If that request is for the first missing
// slot, ReplicaAskDecision has already sent it in this step.
func (c *Config) replicaAskVote(x *Node) {
	if x.Acceptor.Running {
		return
	}
	r := &x.Replica
	vote := voterProposal(x.Self, x.Disk.Disk, turnOf(r.Voters, x.Self))
	if p, _ := r.Proposals.Get(r.Slot); p != vote {
		c.replicaRequest(x, vote)
	}
}

// awaitsPromotion reports whether the log has given the vote to a learner's disk.
func awaitsPromotion(x *Node) bool {
	return !x.Acceptor.Running && hadVote(x.Replica.Voters, x.Self, x.Disk.Disk)
}

// nodePromote starts the roles of a voter, once the log has given the vote to a learner's disk. The
// checkpoint may predate the vote, so the Leader takes its ballot from the Replica's voters.
func (c *Config) nodePromote(x *Node) {
	if !awaitsPromotion(x) {
		return
	}
	x.Acceptor, x.Disk.Log = x.Disk.Log, Acceptor{}
	d := x.Disk
	d.State.Voters = x.Replica.Voters
	x.Leader = c.startedLeader(x.Self, &d)
}

// MayLearn reports whether node n may stay a learner for a while: it may put off its request for
// the vote, and receives copies meanwhile.
func (c *Config) MayLearn(n Address) bool { return slices.Contains(c.Learners, n) }

// IsCopied reports whether learners get copies of m: whether it is a Decision or a heartbeat that a
// leader has sent to itself.
func IsCopied(m *Message) bool { return m.To == m.From && (m.Type == Decision || m.Type == Active) }

// CopyReaches reports whether node n may receive a copy of m.
func (c *Config) CopyReaches(m *Message, n Address) bool { return c.MayLearn(n) && IsCopied(m) }

// Reaches reports whether node n may receive m, or a copy of it.
func (c *Config) Reaches(m *Message, n Address) bool { return m.To == n || c.CopyReaches(m, n) }
