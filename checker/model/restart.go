package model

// ShelvedDisk is a disk that its node is not currently using.
type ShelvedDisk struct {
	Disk     Disk
	Acceptor Acceptor
}

// Shelve returns the other disks of x, once it runs on disk d.
func Shelve(x *Node, d int) Table[ShelvedDisk] {
	return x.Shelved.Put(x.Disk.Disk, ShelvedDisk{x.Disk, x.Acceptor}).Take(d)
}

// freshDisk returns the ID of the next empty disk of x.
func (c *Config) freshDisk(x *Node) int { return max(x.Disk.Disk, x.Shelved.Last()) + len(c.Nodes) }

// Starts yields the ways to restart x on disk d, with Acceptor a. The Founder bootstraps a cluster
// only on its first disk.
func (c *Config) Starts(x *Node, d Disk, a Acceptor, yield func(Move)) {
	started := c.StartedNode(x.Self, d, a, x.Self == c.Founder && d.Disk == x.Self)
	if c.DisksReturn {
		started.Shelved = Shelve(x, d.Disk)
	}
	for _, y := range c.JoinChoices(started) {
		c.resignChoices(y, yield)
	}
}

// resignChoices yields x, which has just started. With EitherRestart, a former leader may also
// follow itself again.
func (c *Config) resignChoices(x Node, yield func(Move)) {
	yield(Move{After: x})
	if c.EitherRestart && x.Acceptor.Running && x.Replica.Leader != x.Self &&
		c.startedReplica(&x.Disk, &x.Acceptor).Leader == x.Self {
		c.ReplicaFollow(&x, x.Self)
		yield(Move{After: x})
	}
}

// CrashRestart loses the node's volatile state.
func (c *Config) CrashRestart(at *Cell, yield func(Move)) {
	c.Starts(at.Node, at.Node.Disk, at.Node.Acceptor, yield)
}

// wipeRestart restarts the node on an empty disk.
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
