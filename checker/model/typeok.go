package model

// This file copies the invariant TypeOK of spec/Invariants.tla: start reading at typeOK. TLA+ has
// no types, so that invariant says which values each variable may have. Go's types cover a part of
// it. The functions here check the rest: that numbers name nodes, disks and commands of the model,
// and that the parts of a node agree with each other.
//
// A role that a node x does not play has Running unset.

import "slices"

// IsNode reports whether a is a node of the model.
func (c *Config) IsNode(a Address) bool { return slices.Contains(c.Nodes, a) }

func (c *Config) isBallot(b Ballot) bool {
	return b.N > 0 && c.IsNode(b.Leader)
}

func (c *Config) isCommand(p Proposal) bool {
	known := func(part func(Command) int, value int) bool {
		return slices.ContainsFunc(c.Commands, func(k Command) bool { return part(k) == value })
	}
	return p.Disk == 0 && c.IsNode(p.Caller) && known(func(k Command) int { return k.ClientID }, p.ClientID) &&
		known(func(k Command) int { return k.Seq }, p.Seq)
}

// isDisk reports whether d is a disk ID. They count from 1, and each node has MaxDisks of them.
func (c *Config) isDisk(d int) bool { return 1 <= d && d <= c.MaxDisks*len(c.Nodes) }

// isVoterChange reports whether p gives the vote of p.Caller to p.Disk, or removes that member.
func (c *Config) isVoterChange(p Proposal) bool {
	return c.IsNode(p.Caller) && p.ClientID == 0 && p.Seq >= 0 && (p.Disk == 0 || c.isDisk(p.Disk))
}

func (c *Config) isRequest(p Proposal) bool  { return c.isCommand(p) || c.isVoterChange(p) }
func (c *Config) isProposal(p Proposal) bool { return p == NoopProposal || c.isRequest(p) }
func (c *Config) isVote(v Vote) bool         { return c.isBallot(v.BallotNum) && c.isProposal(v.Proposal) }

// areVoters reports whether voters maps nodes to disks, in ascending order of their first slots.
func areVoters(c *Config, voters Voters) bool {
	for member, disks := range voters.All() {
		for i, v := range disks {
			isUnknownDisk := v.Disk != 0 && !c.isDisk(v.Disk)
			isOutOfOrder := i > 0 && disks[i-1].From >= v.From
			if isUnknownDisk || isOutOfOrder {
				return false
			}
		}
		if !c.IsNode(member) {
			return false
		}
	}
	return true
}

// IsState reports whether s has executed only commands of the model, and has valid voters.
func (c *Config) IsState(s MachineState) bool {
	return areVoters(c, s.Voters) && !slices.ContainsFunc(s.Machine, func(k Command) bool {
		return !slices.Contains(c.Commands, k)
	})
}

// isTable reports whether t maps slots to allowed values.
func isTable[V any](t Table[V], allowed func(V) bool) bool {
	return !slices.ContainsFunc(t, func(e Entry[V]) bool { return e.Slot < 1 || !allowed(e.Value) })
}

// isMessage reports whether every field has its type.
func (c *Config) isMessage(m *Message) bool {
	return c.IsNode(m.From) && c.IsNode(m.To) && c.hasValidFields(m)
}

// typeOK reports whether every variable has its type, and redundant parts of a node agree.
func (c *Config) typeOK(at *Cell) bool {
	for _, m := range at.Inbox {
		if !c.isMessage(m) {
			return false
		}
	}
	x := at.Node
	return c.RolesOK(x) && c.diskOK(x) && (!x.Acceptor.Running || c.acceptorOK(x)) &&
		(!x.Replica.Running || c.replicaOK(x)) && (!x.Leader.Running || c.leaderOK(x)) &&
		(!x.Bootstrap.Running || c.bootstrapOK(x)) &&
		!slices.ContainsFunc(x.Seed.Disks, func(e Entry[int]) bool {
			return !slices.Contains(c.firstMembers(), e.Slot) || !c.isDisk(e.Value)
		}) &&
		!slices.ContainsFunc(x.Requester, func(k Command) bool { return !slices.Contains(c.Commands, k) })
}

// bootstrapOK reports whether the fields of a Bootstrap have their types.
func (c *Config) bootstrapOK(x *Node) bool {
	return c.IsNode(x.Bootstrap.Peer) && isTable(x.Bootstrap.Decisions, c.isProposal)
}

// RolesOK says that a node either bootstraps a cluster, asks to join one, or is a member. A member
// has all roles, or only a Replica.
func (c *Config) RolesOK(x *Node) bool {
	mainRoles := 0
	for _, running := range []bool{x.Replica.Running, x.Bootstrap.Running, x.Seed.Running} {
		if running {
			mainRoles++
		}
	}
	runsPhase := x.Scout.Running || len(x.Commanders) > 0
	return mainRoles == 1 && x.Acceptor.Running == x.Leader.Running && (x.Replica.Running || !x.Leader.Running) &&
		(x.Leader.Running || !runsPhase)
}

// diskOK reports whether the disk's fields have their types, and its checkpoint is the Replica's.
func (c *Config) diskOK(x *Node) bool {
	slot := 0
	if x.Replica.Running {
		slot = x.Replica.Checkpoint
	}
	d := x.Disk
	return c.isDisk(d.Disk) && (d.Scouted == NullBallot || c.isBallot(d.Scouted)) &&
		d.Slot == slot && c.IsState(d.State)
}

// acceptorOK reports whether the fields of an Acceptor have their types and agree.
func (c *Config) acceptorOK(x *Node) bool {
	a := x.Acceptor
	hasBadEntry := slices.ContainsFunc(a.Accepted, func(e Entry[Vote]) bool {
		return e.Slot < a.First || !c.isProposal(e.Value.Proposal)
	})
	return (a.BallotNum == NullBallot || c.isBallot(a.BallotNum)) && isTable(a.Accepted.From(a.Decided), c.isVote) &&
		!hasBadEntry && 1 <= a.First && a.First <= x.Replica.First
}

// replicaOK reports whether the fields of a Replica have their types and agree.
func (c *Config) replicaOK(x *Node) bool {
	r := x.Replica
	for _, e := range r.Proposals {
		if c.replicaDecided(x, e.Slot) {
			return false
		}
	}
	for slot := r.First; slot < r.Slot; slot++ {
		if !r.Decisions.Has(slot) {
			return false
		}
	}
	keepsDiscarded := slices.ContainsFunc(r.Decisions, func(e Entry[Proposal]) bool { return e.Slot < r.First })
	for sender := range r.Told.All() {
		if r.Reading == 0 || !c.IsNode(sender) {
			return false
		}
	}
	return !keepsDiscarded && (r.Reading == 0 || slices.Contains(c.Reads, r.Reading)) && r.First <= r.Slot &&
		r.Slot <= r.NextSlot && c.IsNode(r.Leader) && c.IsState(r.MachineState) && isTable(r.Proposals, c.isRequest) &&
		isTable(r.Decisions, c.isProposal)
}

// leaderOK reports whether the fields of a Leader have their types and agree.
func (c *Config) leaderOK(x *Node) bool {
	l := x.Leader
	for _, e := range x.Commanders {
		if e.Value.Slot != e.Slot || e.Value.BallotNum != l.BallotNum || !l.Active {
			return false
		}
	}
	awaitsScout := !l.Active && x.Scout.BallotNum == l.BallotNum
	return c.isBallot(l.BallotNum) && isTable(l.Proposals, c.isProposal) && (!x.Scout.Running || awaitsScout)
}
