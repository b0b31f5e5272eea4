package driver

import (
	"errors"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
)

// upgrade restarts the nodes one by one with a binary that knows a later version of the state
// machine, and calls Upgrade. The operator may forget a node, and Upgrade must then fail.
func (o *operator) upgrade(forgettable *env.Node, d time.Duration) {
	o.world.NewestBinary = min(o.world.NewestBinary+pick[uint64](o.world, 1, 1, 2), uint64(max(o.world.Versions, 1)))
	forgets := o.world.OneIn(4)
	for i := 0; i < len(o.world.Nodes); i++ { // nodes may join meanwhile
		n := o.world.Nodes[i]
		forgotten := forgets && n == forgettable
		if n.Binary < o.world.NewestBinary && !forgotten {
			n.Binary = o.world.NewestBinary
			o.shutDown(n, o.world.UpTo(min(d, time.Second)/4))
		}
	}

	// Backups meet the change of version, and salvages the time until its checkpoints.
	for range 6 {
		o.beside(func() {
			o.world.Hold(o.world.UpTo(10 * (o.world.Delay + o.world.SyncTime)))
			if o.world.State <= 1000 {
				o.backUp(o.randomNode(), o.world.Patience)
			}
			if o.world.OneIn(4) {
				o.world.Hold(o.world.UpTo(10*o.world.Delay + o.world.StateTime))
				o.salvageCopies()
			}
		})
	}
	via := o.adminNode()
	o.world.InParallel(1+o.world.Random.IntN(2), func(i int) {
		if i > 0 {
			o.awaitVersionReports(via)
		}
		o.activateVersion(via)
	})

	if forgettable.Binary < o.world.NewestBinary && !o.world.OneIn(3) { // the operator reads the error
		forgettable.Binary = o.world.NewestBinary
		o.shutDown(forgettable, 0)
		o.world.WaitFor(forgettable.Up)
		o.world.Hold(time.Millisecond)
		o.activateVersion(via)
	}
}

// awaitVersionReports waits, for a limited time, until a call of Upgrade at a node has the versions
// of all members. A second call then begins between the first one's proposal and its activation.
func (o *operator) awaitVersionReports(via *env.Node) {
	polling := false
	interval := max(o.world.SyncTime/2, o.world.Delay/2, time.Millisecond/10)
	for until := o.world.Now + time.Second; o.world.Now < until; o.world.Wait(interval) {
		incomplete := via.Up() && len(via.Server.Status.Unversioned) > 0
		if polling && !incomplete {
			return
		}
		polling = incomplete
	}
}

// activateVersion calls Upgrade until its outcome is known, at most three times.
func (o *operator) activateVersion(via *env.Node) {
	for range 3 {
		upgraded := o.check.Versions.Upgrading()
		err := via.Call("Upgrade", o.timeout(), func(c *env.Call) error {
			version, err := c.Member.Upgrade(c.Context)
			if err == nil {
				o.world.Stats.Did[plan.Upgrade]++
				upgraded(c, version)
			}
			return err
		})
		if err == nil || errors.Is(err, member.ErrNoUpgrade) {
			return
		}

		o.world.Wait(o.world.Patience / 8)
		via = o.randomNode()
	}
}

// rollBack restarts a node with the first binary. If a later version has begun, it must stop.
func (o *operator) rollBack(n *env.Node) {
	if n.Binary == 1 {
		return
	}
	o.world.Stats.Did[plan.Rollback]++
	n.Binary = 1
	n.Oldest = 0
	n.MayBeOutdated = true
	o.shutDown(n, 0)
}

// abortUpgrade rolls back a node that falls silent during an upgrade, and calls Upgrade again. The
// frames of the node's old process were only held up, and arrive during that call.
func (o *operator) abortUpgrade(n *env.Node) {
	deliver := n.HoldUpFrames()
	o.world.Disturb(2 * o.world.Timeout())

	n.Held++
	n.Crash(false)
	o.rollBack(n)
	o.beside(func() {
		o.world.Disturb(o.world.UpTo(o.world.Timeout()))
		deliver()
	})
	o.activateVersion(o.adminNode())
	n.Release()
}

// retireVersions restarts a node with a binary that supports no version below the current one. That
// must work if the node has a checkpoint from after the upgrade. A power failure may come first.
func (o *operator) retireVersions(n *env.Node, d time.Duration) {
	version := o.check.History.MinVersion
	upgraded := version >= 2 && n.Binary >= version
	if o.world.Workload != nil || !upgraded {
		return
	}

	o.world.Stats.Did[plan.Retire]++
	n.Oldest = version
	o.restart(n, d)
}
