package workload

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// This file has the bootstrap, and the mistakes that lead to a second cluster of the same name.

func (o *operator) createCluster() {
	for range o.Options.Nodes {
		o.AddNode()
	}
	o.NewCluster()
	o.Maintenance = true

	if o.Init && !o.OldFormat {
		o.Go(o.initCluster)
	} else {
		o.Nodes[0].Mode = env.Bootstrap
	}
	for _, n := range o.Nodes {
		if o.OldFormat {
			o.ConvertedAt = env.Never
			n.PutOldLog()
		}
		n.Start()
	}
	if o.OldFormat {
		o.watchDisguise()
	}
	o.Go(o.finishMaintenance)
}

// initCluster calls Member.Bootstrap until the cluster exists. Sometimes two operators do, at any
// nodes.
func (o *operator) initCluster() {
	if o.Hasty && o.OneIn(4) {
		o.startLearnerEarly()
	}
	for !o.AnyNode((*env.Node).Initialized) {
		o.InParallel(1+o.Random.IntN(2), func(int) {
			o.Wait(o.UpTo(4 * o.Delay))
			o.bootstrap(o.randomNode())
		})
		o.Wait(o.Timeout() / 10)
	}
}

// startLearnerEarly starts a learner before the bootstrap, and stops it after a leader timeout.
func (o *operator) startLearnerEarly() {
	o.addNode(plan.Learn)
	for _, n := range o.Learners() {
		o.Wait(o.Timeout())
		n.Crash(false)
		n.HoldDown(o.UpTo(5 * o.Timeout()))
	}
}

// bootstrap calls Member.Bootstrap. For a new cluster, it may declare the nodes absent that are
// down.
func (o *operator) bootstrap(n *env.Node) (succeeded bool) {
	timeout := 2 * o.timeout()
	down := o.Select(func(peer *env.Node) bool { return peer.Server == nil })
	isNew := o.Cluster == 1 && o.Ballot == paxos.NullBallot
	declaresAbsent := isNew && (len(down) > 1 || o.OneIn(2))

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
	n.Listed = env.AddressesOf(o.Nodes) // a sole initial member that lists nobody else cannot know
	if o.OneIn(2) {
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
	if o.BeganInOldFormat() {
		return // until session protocol 2, the cluster has no ID
	}
	o.Stats.Did[plan.Foreign]++

	o.ActiveFaults++
	if o.Strangers == nil {
		o.bootstrapStrangers()
		if len(o.Strangers) > 1 {
			o.startBesideLeftover()
		}
		for _, i := range o.Random.Perm(len(o.Nodes)) {
			o.switchBack(o.Nodes[i])
			o.Wait(o.UpTo(d))
		}
	} else if o.Stranger(n.ID) != nil {
		o.switchToStranger(n)
		o.Wait(d)
		o.switchBack(n)
	}
	o.Wait(1500 * time.Millisecond) // for their last frames, which an empty node would believe
	o.ActiveFaults--

	o.check.Identity.SalvagedBoth(o.Salvage(o.NewestBinary, n.Disk.Copy(), o.Strangers[0].Disk.Copy()))
}

// bootstrapStrangers stops all nodes, and runs a second cluster, often until it is ahead of the
// first. Its own clients are not checked.
func (o *operator) bootstrapStrangers() {
	goal := paxos.Slot(5)
	for _, n := range o.Nodes[:o.InitialMembers] {
		o.AddStranger()
		r := n.Replica()
		withinReach := r != nil && r.Slot < 500
		if withinReach && o.OneIn(2) {
			goal = max(goal, r.Slot+50)
		}
	}

	first := o.Strangers[0]
	first.Mode = env.Bootstrap
	for _, n := range o.Nodes {
		o.switchToStranger(n)
	}
	o.WaitFor(func() bool { return !slices.ContainsFunc(o.Strangers, func(s *env.Node) bool { return !s.Votes() }) })

	for first.Disk.Synced.Slot < goal {
		err := first.Call("", o.Patience, invoking("foreign"))
		if err != nil || first.Replica().Slot > goal {
			o.Wait(o.Timeout()) // for the checkpoint
		}
	}
}

// startBesideLeftover stops all strangers but one, as if their cluster had been deleted, and runs
// another on an empty directory for a while. Then all return.
func (o *operator) startBesideLeftover() {
	leftover := pick(o.World, o.Strangers...)
	stopped := slices.DeleteFunc(slices.Clone(o.Strangers), func(s *env.Node) bool { return s == leftover })
	for _, s := range stopped {
		s.Crash(false)
	}
	o.Wait(3 * o.Timeout()) // until it knows that there is no leader

	empty := stopped[0]
	disk := empty.Disk
	empty.ReplaceDisk(env.Join)
	empty.Start()
	o.Wait(2 * o.Timeout())
	o.check.Identity.MetLeftover(empty)
	empty.Crash(false)
	empty.Disk = disk

	for _, s := range stopped {
		s.Start()
	}
	o.Wait(3 * o.Timeout()) // for an election
}

// switchToStranger stops a node, and starts its stranger if it has one.
func (o *operator) switchToStranger(n *env.Node) {
	n.Held++
	n.Crash(false)
	if s := o.Stranger(n.ID); s != nil {
		s.Address = n.Address
		s.Listed = env.AddressesOf(o.Nodes[:len(o.Strangers)])
		s.Start()
	}
}

func (o *operator) switchBack(n *env.Node) {
	if s := o.Stranger(n.ID); s != nil {
		s.Crash(false)
	}
	n.Release()
}
