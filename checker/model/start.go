package model

// This file starts a node from its disk: start reading at StartedNode. A node whose disk has a
// checkpoint starts its roles from that checkpoint. A node on an empty disk plays one of two other
// roles. The Bootstrap joins an existing cluster: it sends Joins until a Welcome brings it a
// checkpoint. The Seed creates a new cluster, once a majority of the initial members has asked to
// join.
//
// Each rule changes x, the node that takes the step, and m is the message that x receives. A
// checkpoint lists the voters: each member votes with one disk, which has an ID. A node whose disk
// is not listed is a learner, and only executes decisions.
//
// A method of the empty type today is the current form of a rule that has changed. Calls such as
// c.nodePlay(x, d, a) reach it through a wrapper in earlier.go, which knows the old form too.

import "slices"

// IsVoter reports whether the checkpoint on disk d gives it the vote of node n. If not, a later
// decision on the disk still may.
func IsVoter(n Address, d *Disk) bool { return hadVote(d.State.Voters, n, d.Disk) }

// startedReplica is a Replica that starts from its disk.
func (c *Config) startedReplica(d *Disk, a *Acceptor) Replica {
	leader := a.BallotNum.Leader
	if !c.Follow || a.BallotNum == NullBallot {
		leader = c.firstMembers()[0]
	}
	r := Replica{Running: true, NextSlot: 1, Leader: leader}
	c.replicaRestore(&r, d.Slot, d.State)
	return r
}

// startedLeader returns a starting Leader. Its ballot is above all that its node has used.
func (c *Config) startedLeader(n Address, d *Disk) Leader {
	return Leader{Running: true, BallotNum: c.nextBallot(d.State.Voters, n, d.Disk, d.Scouted.N)}
}

// nodePlay starts the roles of a node that has joined. It begins as a learner, and replays the
// decisions since its checkpoint, which tell whether its disk has a vote. A voter has those
// decisions in its Acceptor a, and a learner in d.Log.
func (t today) nodePlay(c *Config, x *Node, d *Disk, a *Acceptor) {
	log := d.Log
	if a.Running {
		log = *a
	}
	// The node has no log during the replay, so that it does not store the decisions again.
	x.Acceptor, x.Leader, x.Disk.Log = Acceptor{}, Leader{}, Acceptor{}

	x.Replica = c.startedReplica(d, &log)
	x.Replica.First = log.First
	x.Replica.Decisions = c.acceptorDecisions(&log, d.Slot)
	x.Replica.NextSlot = max(x.Replica.NextSlot, log.Decided)
	c.replicaExecuteAll(x)

	x.Disk.Log = log
	c.replicaResign(x, d)
	c.nodePromote(x)
}

// replicaResign makes a former leader or candidate follow a peer, if it has one.
func (t today) replicaResign(c *Config, x *Node, d *Disk) {
	if x.Replica.Leader == x.Self && d.Scouted != NullBallot {
		c.ReplicaFollow(x, nextPeer(c.Peers(x).With(x.Self), x.Self, x.Self))
	}
}

// FormattedAcceptor is an Acceptor that has promised and accepted nothing.
var FormattedAcceptor = Acceptor{Running: true, First: 1}

// FormattedDisk returns an empty disk with ID d.
func FormattedDisk(d int) Disk { return Disk{Disk: d} }

// nodeWelcomed starts a node in the state of m, its first checkpoint. Members of a new cluster
// follow the same leader. A later node follows the sender, which can reach it.
func (t today) nodeWelcomed(c *Config, x *Node, m *Message) {
	c.playFrom(x, m)
	if !hadVote(x.Replica.Voters, x.Self, x.Disk.Disk) {
		c.ReplicaFollow(x, m.From)
	}
}

// playFrom makes the state of the Welcome m durable, and starts the roles in it.
func (c *Config) playFrom(x *Node, m *Message) {
	x.Disk.Slot, x.Disk.State = m.Slot, m.State
	a := FormattedAcceptor
	c.AcceptorForget(&a, m.Slot)
	c.nodePlay(x, &Disk{Disk: x.Disk.Disk, Slot: m.Slot, State: m.State}, &a)
	c.replicaHandleDecisions(x, m.Decisions)
}

// bootstrapAsk sends a Join to peer.
func (c *Config) bootstrapAsk(x *Node, peer Address) {
	x.Bootstrap.Peer = peer
	x.Send(Message{Type: Join, To: peer, Disk: x.Disk.Disk})
}

// BootstrapSendJoin asks the next peer.
func (c *Config) BootstrapSendJoin(x *Node) {
	c.bootstrapAsk(x, nextPeer(nodesOf(c.Nodes), x.Self, x.Bootstrap.Peer))
}

// bootstrapHandleDecision keeps a decision that overtook the Welcome.
func (c *Config) bootstrapHandleDecision(x *Node, m *Message) {
	x.Bootstrap.Decisions = x.Bootstrap.Decisions.Put(m.Slot, m.Proposal)
}

// bootstrapHandleWelcome makes the node part of the cluster, durably, and starts its roles.
func (c *Config) bootstrapHandleWelcome(x *Node, m *Message) {
	heard := x.Bootstrap.Decisions
	x.Bootstrap = Bootstrap{}
	c.nodeWelcomed(x, m)
	c.replicaHandleDecisions(x, heard)
}

// FirstVoters returns the voters of a new cluster. disks maps each member that has asked to join to
// its disk.
func (c *Config) FirstVoters(disks Table[int]) (voters Voters) {
	for _, a := range c.firstMembers() {
		disk, _ := disks.Get(a)
		voters = voters.Put(a, []Voter{{Disk: disk}})
	}
	return voters
}

// seedFound bootstraps the cluster, with the nodes that asked to join as its first voters.
func (c *Config) seedFound(x *Node) {
	welcome := Message{Type: Welcome, Slot: 1}
	welcome.State.Voters = c.FirstVoters(x.Seed.Disks)
	for member := range x.Seed.Disks.All() {
		if welcome.To = member; member != x.Self {
			x.Send(welcome)
		}
	}
	x.Seed = Seed{}
	c.nodeWelcomed(x, &welcome)
}

// seedFoundWithQuorum bootstraps the cluster once a majority has asked to join.
func (c *Config) seedFoundWithQuorum(x *Node) {
	var asked Nodes
	for member := range x.Seed.Disks.All() {
		asked = asked.With(member)
	}
	if IsQuorum(asked, nodesOf(c.firstMembers())) {
		c.seedFound(x)
	}
}

// seedHandleJoin counts a member that asks to join. A majority bootstraps the cluster.
func (c *Config) seedHandleJoin(x *Node, m *Message) {
	if slices.Contains(c.firstMembers(), m.From) {
		x.Seed.Disks = x.Seed.Disks.Put(m.From, m.Disk)
		c.seedFoundWithQuorum(x)
	}
}

// StoppedNode is a node that plays no role.
func StoppedNode(n Address, d Disk) Node { return Node{Self: n, Disk: d} }

// StartedNode starts a node on disk d, with the Acceptor a that is also on disk. The node resumes
// as a member if d has a checkpoint. Otherwise it bootstraps a cluster if founds is set, or else
// asks to join one.
func (c *Config) StartedNode(n Address, d Disk, a Acceptor, founds bool) Node {
	x := StoppedNode(n, d)
	switch {
	case d.Slot != 0:
		c.nodePlay(&x, &d, &a)
	case founds:
		x.Seed = Seed{Running: true, Disks: Table[int]{{n, d.Disk}}}
		c.seedFoundWithQuorum(&x)
	default:
		x.Bootstrap = Bootstrap{Running: true, Peer: n}
		c.BootstrapSendJoin(&x)
	}
	return x
}

// FirstStart returns node n as it first starts, on the disk with ID n. If n is among the joining
// nodes, that disk is empty. Otherwise it has the first checkpoint of a cluster with the given
// voters.
func (c *Config) FirstStart(n Address, voters, joining []Address) Node {
	disk := FormattedDisk(n)
	if slices.Contains(joining, n) {
		return c.StartedNode(n, disk, Acceptor{}, n == c.Founder)
	}
	disk.Slot = 1
	var disks Table[int]
	for _, a := range voters {
		disks = disks.Put(a, a)
	}
	disk.State.Voters = c.FirstVoters(disks)
	return c.StartedNode(n, disk, FormattedAcceptor, false)
}
