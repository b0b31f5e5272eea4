package model

// This file has the three actions in which a node crashes and starts again. The node may start on
// the same disk, on an empty disk, or on a disk that it used earlier. Each action gets the node in
// a Cell, and calls yield for each state in which the node can come back.
//
// A node's durable state has two parts: its Acceptor, and a Disk with all the rest. Disk.Disk is
// the disk's ID. With N nodes, node n has the IDs n, n+N, n+2N and so on, so no two nodes share an
// ID.

// ShelvedDisk is a disk that its node has used earlier, and on which the node may start again.
type ShelvedDisk struct {
	Disk     Disk
	Acceptor Acceptor
}

// Shelve returns the shelved disks of x after x has moved to the disk with ID d: its present disk
// is added, and d is removed.
func Shelve(x *Node, d int) Table[ShelvedDisk] {
	return x.Shelved.Put(x.Disk.Disk, ShelvedDisk{x.Disk, x.Acceptor}).Take(d)
}

// freshDisk returns the ID of the next empty disk of x.
func (c *Config) freshDisk(x *Node) int { return max(x.Disk.Disk, x.Shelved.Last()) + len(c.Nodes) }

// Starts yields the ways to restart x on disk d, with Acceptor a. Config.Founder, the node that
// creates the cluster, does so only on its first disk. A node that must join has one way for each
// peer that it may ask.
func (c *Config) Starts(x *Node, d Disk, a Acceptor, yield func(Move)) {
	isFirstDisk := d.Disk == x.Self
	started := c.StartedNode(x.Self, d, a, x.Self == c.Founder && isFirstDisk)
	if c.DisksReturn {
		started.Shelved = Shelve(x, d.Disk)
	}
	for _, y := range c.JoinChoices(started) {
		c.resignChoices(y, yield)
	}
}

// resignChoices yields x, which has just started. If x was a leader, it has resigned in that start,
// and follows a peer. With Config.EitherRestart, a second step is yielded, in which x follows
// itself.
func (c *Config) resignChoices(x Node, yield func(Move)) {
	yield(Move{After: x})
	if !c.EitherRestart || !x.Acceptor.Running {
		return
	}
	hasResigned := x.Replica.Leader != x.Self && c.startedReplica(&x.Disk, &x.Acceptor).Leader == x.Self
	if hasResigned {
		c.ReplicaFollow(&x, x.Self)
		yield(Move{After: x})
	}
}

// CrashRestart restarts the node on the same disk, so that it loses only what it had in memory.
func (c *Config) CrashRestart(at *Cell, yield func(Move)) {
	c.Starts(at.Node, at.Node.Disk, at.Node.Acceptor, yield)
}

// wipeRestart restarts the node on an empty disk, unless it has used MaxDisks disks.
func (c *Config) wipeRestart(at *Cell, yield func(Move)) {
	if fresh := c.freshDisk(at.Node); fresh <= c.MaxDisks*len(c.Nodes) {
		c.Starts(at.Node, FormattedDisk(fresh), Acceptor{}, yield)
	}
}

// returnRestart restarts the node on another of its disks, as it left it.
func (c *Config) returnRestart(at *Cell, yield func(Move)) {
	for _, e := range at.Node.Shelved {
		c.Starts(at.Node, e.Value.Disk, e.Value.Acceptor, yield)
	}
}
