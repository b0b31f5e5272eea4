package driver

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// This file has the bootstrap, and the mistakes that lead to a second cluster of the same name.

func (o *operator) createCluster() {
	for range o.world.Options.Nodes {
		o.world.AddNode()
	}
	o.world.NewCluster()
	o.world.Maintenance = true

	if o.world.Init {
		o.world.Go(o.initCluster)
	} else {
		o.world.Nodes[0].Mode = env.Bootstrap
	}
	for _, n := range o.world.Nodes {
		n.Start()
	}
	o.world.Go(o.finishMaintenance)
}

// initCluster calls Member.Bootstrap until the cluster exists. Sometimes two operators do, at any
// nodes.
func (o *operator) initCluster() {
	if o.world.Hasty && o.world.OneIn(4) {
		o.startLearnerEarly()
	}
	for !o.world.AnyNode((*env.Node).Initialized) {
		o.world.InParallel(1+o.world.Random.IntN(2), func(int) {
			o.world.Wait(o.world.UpTo(4 * o.world.Delay))
			o.bootstrap(o.randomNode())
		})
		o.world.Wait(o.world.Timeout() / 10)
	}
}

// startLearnerEarly starts a learner before the bootstrap, and stops it after a leader timeout.
func (o *operator) startLearnerEarly() {
	o.addNode(plan.Learn)
	for _, n := range o.world.Learners() {
		o.world.Wait(o.world.Timeout())
		n.Crash(false)
		n.HoldDown(o.world.UpTo(5 * o.world.Timeout()))
	}
}

// bootstrap calls Member.Bootstrap. For a new cluster, it may declare the nodes absent that are
// down.
func (o *operator) bootstrap(n *env.Node) (succeeded bool) {
	timeout := 2 * o.timeout()
	down := o.world.Select(func(peer *env.Node) bool { return peer.Server == nil })
	isNew := o.world.Cluster == 1 && o.world.Ballot == paxos.NullBallot
	declaresAbsent := isNew && (len(down) > 1 || o.world.OneIn(2))

	err := n.Call("Bootstrap", timeout, func(c *env.Call) error {
		for _, peer := range down {
			// A process that was killed before its fsync may find its cluster when it restarts.
			if declaresAbsent && !peer.Initialized() && !o.founders.Has(peer.ID) {
				c.Absent = c.Absent.With(peer.ID)
			}
		}
		defer func() {
			if node := c.Probe.Node(); node != nil && node.Replica != nil {
				o.founders = o.founders.With(n.ID)
			}
		}()
		return c.Member.Bootstrap(c.Context, c.Absent.List()...)
	})
	return err == nil
}

// bootstrapAgain tries to bootstrap the cluster at a node that has lost its data directory, in
// either way. Options.Bootstrap would succeed if no other node responded for long enough.
func (o *operator) bootstrapAgain(n *env.Node) {
	n.Listed = env.AddressesOf(o.world.Nodes) // a sole initial member that lists nobody else cannot know
	if o.world.OneIn(2) {
		n.ReplaceDisk(env.Join)
		o.check.Identity.BootstrappedAgain(n, o.tryStart(n) && o.bootstrap(n))
		return // the node is joining with this directory
	}
	n.ReplaceDisk(env.Bootstrap)
	o.tryRun(n, time.Second)
	o.check.Identity.BootstrappedAgain(n, n.Initialized())
}

// meetForeignCluster starts all nodes on empty directories, as if no volume were mounted. They
// bootstrap a second cluster, and then return to their own directories one by one. From then on, a
// node starts on its directory of that cluster for a while, as on a leftover volume.
func (o *operator) meetForeignCluster(n *env.Node, d time.Duration) {
	o.world.Stats.Did[plan.Foreign]++

	o.world.ActiveFaults++
	if o.world.Strangers == nil {
		o.bootstrapStrangers()
		if len(o.world.Strangers) > 1 {
			o.startBesideLeftover()
		}
		for _, i := range o.world.Random.Perm(len(o.world.Nodes)) {
			o.switchBack(o.world.Nodes[i])
			o.world.Wait(o.world.UpTo(d))
		}
	} else if o.world.Stranger(n.ID) != nil {
		o.switchToStranger(n)
		o.world.Wait(d)
		o.switchBack(n)
	}
	o.world.Wait(1500 * time.Millisecond) // for their last frames, which an empty node would believe
	o.world.ActiveFaults--

	o.check.Identity.SalvagedBoth(o.world.Salvage(o.world.NewestBinary, n.Disk.Copy(),
		o.world.Strangers[0].Disk.Copy()))
}

// bootstrapStrangers stops all nodes, and runs a second cluster, often until it is ahead of the
// first. Its own clients are not checked.
func (o *operator) bootstrapStrangers() {
	goal := paxos.Slot(5)
	for _, n := range o.world.Nodes[:o.world.InitialMembers] {
		o.world.AddStranger()
		r := n.Replica()
		withinReach := r != nil && r.Slot < 500
		if withinReach && o.world.OneIn(2) {
			goal = max(goal, r.Slot+50)
		}
	}

	first := o.world.Strangers[0]
	first.Mode = env.Bootstrap
	for _, n := range o.world.Nodes {
		o.switchToStranger(n)
	}
	o.world.WaitFor(func() bool {
		return !slices.ContainsFunc(o.world.Strangers, func(s *env.Node) bool { return !s.Votes() })
	})

	for first.Disk.Synced.Slot < goal {
		err := first.Call("", o.world.Patience, invoking("foreign"))
		if err != nil || first.Replica().Slot > goal {
			o.world.Wait(o.world.Timeout()) // for the checkpoint
		}
	}
}

// startBesideLeftover stops all strangers but one, as if their cluster had been deleted, and runs
// another on an empty directory for a while. Then all return.
func (o *operator) startBesideLeftover() {
	leftover := pick(o.world, o.world.Strangers...)
	stopped := slices.DeleteFunc(slices.Clone(o.world.Strangers), func(s *env.Node) bool { return s == leftover })
	for _, s := range stopped {
		s.Crash(false)
	}
	o.world.Wait(3 * o.world.Timeout()) // until it knows that there is no leader

	empty := stopped[0]
	disk := empty.Disk
	empty.ReplaceDisk(env.Join)
	empty.Start()
	o.world.Wait(2 * o.world.Timeout())
	o.check.Identity.MetLeftover(empty)
	empty.Crash(false)
	empty.Disk = disk

	for _, s := range stopped {
		s.Start()
	}
	o.world.Wait(3 * o.world.Timeout()) // for an election
}

// switchToStranger stops a node, and starts its stranger if it has one.
func (o *operator) switchToStranger(n *env.Node) {
	n.Held++
	n.Crash(false)
	if s := o.world.Stranger(n.ID); s != nil {
		s.Address = n.Address
		s.Listed = env.AddressesOf(o.world.Nodes[:len(o.world.Strangers)])
		s.Start()
	}
}

func (o *operator) switchBack(n *env.Node) {
	if s := o.world.Stranger(n.ID); s != nil {
		s.Crash(false)
	}
	n.Release()
}
