package workload

import (
	"errors"
	"time"

	"multipaxos/impl/member"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// upgrade restarts the nodes one by one with a binary that knows a later version of the state
// machine, and calls Upgrade. The operator may forget a node, and Upgrade must then fail.
func (o *operator) upgrade(forgettable *env.Node, d time.Duration) {
	o.NewestBinary = min(o.NewestBinary+pick[uint64](o.World, 1, 1, 2), uint64(max(o.Versions, 1)))
	forgets := o.OneIn(4)
	for i := 0; i < len(o.Nodes); i++ { // nodes may join meanwhile
		n := o.Nodes[i]
		forgotten := forgets && n == forgettable
		if n.Binary < o.NewestBinary && !forgotten {
			n.Binary = o.NewestBinary
			o.shutDown(n, o.UpTo(min(d, time.Second)/4))
		}
	}

	// Backups meet the change of version, and salvages the time until its checkpoints.
	for range 6 {
		o.beside(func() {
			o.Hold(o.UpTo(10 * (o.Delay + o.SyncTime)))
			if o.State <= 1000 {
				o.backUp(o.randomNode(), o.Patience)
			}
			if o.OneIn(4) {
				o.Hold(o.UpTo(10*o.Delay + o.StateTime))
				o.recovery.salvageCopies()
			}
		})
	}
	via := o.adminNode()
	o.InParallel(1+o.Random.IntN(2), func(i int) {
		if i > 0 {
			o.awaitVersionReports(via)
		}
		o.activateVersion(via)
	})

	if forgettable.Binary < o.NewestBinary && !o.OneIn(3) { // the operator reads the error
		forgettable.Binary = o.NewestBinary
		o.shutDown(forgettable, 0)
		o.WaitFor(forgettable.Up)
		o.Hold(time.Millisecond)
		o.activateVersion(via)
	}
}

// awaitVersionReports waits, for a limited time, until a call of Upgrade at a node has the versions
// of all members. A second call then begins between the first one's proposal and its activation.
func (o *operator) awaitVersionReports(via *env.Node) {
	polling := false
	for until := o.Now + time.Second; o.Now < until; o.Wait(max(o.SyncTime/2, o.Delay/2, time.Millisecond/10)) {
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
				o.Stats.Did[plan.Upgrade]++
				upgraded(c, version)
			}
			return err
		})
		if err == nil || errors.Is(err, member.ErrNoUpgrade) {
			return
		}

		o.Wait(o.Patience / 8)
		via = o.randomNode()
	}
}

// rollBack restarts a node with the first binary. If a later version has begun, it must stop.
func (o *operator) rollBack(n *env.Node) {
	if n.Binary == 1 {
		return
	}
	o.Stats.Did[plan.Rollback]++
	n.Binary = 1
	n.Oldest = 0
	n.MayBeOutdated = true
	o.shutDown(n, 0)
}

// abortUpgrade rolls back a node that falls silent during an upgrade, and calls Upgrade again. The
// frames of the node's old process were only held up, and arrive during that call.
func (o *operator) abortUpgrade(n *env.Node) {
	deliver := n.HoldUpFrames()
	o.Disturb(2 * o.Timeout())

	n.Held++
	n.Crash(false)
	o.rollBack(n)
	o.beside(func() {
		o.Disturb(o.UpTo(o.Timeout()))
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
	if o.Workload != nil || !upgraded {
		return
	}

	o.Stats.Did[plan.Retire]++
	n.Oldest = version
	if o.OneIn(2) {
		o.takeDown(n, true, d)
	} else {
		o.shutDown(n, d)
	}
}
