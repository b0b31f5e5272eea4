package driver

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// This file has the faults of stores, and the operator's work with them.

// strikePhase lets a fault wait for a phase of a store's work, and brings that phase about.
func (o *operator) strikePhase(n *env.Node, f plan.Fault) {
	if !n.HasStore {
		return
	}
	phases := []env.Phase{env.CommitPhase, env.CommitPhase, env.RestorePhase}
	if o.world.State >= plan.LargeState {
		phases = []env.Phase{env.CommitPhase, env.ExportPhase, env.TransferPhase, env.RestorePhase}
	}
	fault := &env.PhaseFault{Kind: f.Kind, Phase: pick(o.world, phases...), For: f.For}

	switch fault.Phase {
	case env.CommitPhase:
		if f.Kind == plan.StoreCrash && o.world.OneIn(2) {
			o.overtakeLog(n, fault)
			return
		}
		o.load.invoke(n, "c", 10, o.world.Patience)
		o.beside(func() { o.backUp(n, o.world.Patience) }) // a view needs a commit
	case env.ExportPhase:
		o.beside(func() { o.maintain(o.world.NodeAfter(n), plan.Fault{Kind: plan.Lose}) })
	default:
		o.beside(func() { o.maintain(n, plan.Fault{Kind: plan.Lose}) })
	}

	n.PhaseFault = fault
	for until := o.world.Now + stagePatience; n.PhaseFault == fault && o.world.Now < until; {
		o.world.Disturb(10 * time.Millisecond)
	}
	n.PhaseFault = nil
	o.world.Disturb(n.Disk.FullUntil - o.world.Now)
}

// overtakeLog has commands decided without a node, so that its log does not even have votes for
// them. The power fails once its store has committed them, while the log is still storing them.
func (o *operator) overtakeLog(n *env.Node, fault *env.PhaseFault) {
	fault.Overtakes = true
	for range 3 {
		o.beside(func() { o.load.invoke(o.world.NodeAfter(n), "c", 10, o.world.Patience) })
		o.raise(&n.Deaf, o.world.Timeout()/2)

		n.PhaseFault = fault
		o.beside(func() { o.backUp(n, o.world.Patience) })
		o.world.Disturb(o.world.Timeout())
		n.PhaseFault = nil
		o.world.Disturb(o.world.Timeout())
	}
}

// damageStore replaces the store of a node that is down. If the node refuses to start, the operator
// brings the right store back, or follows the advice of the error.
func (o *operator) damageStore(n *env.Node, f plan.Fault) {
	image, ok := o.wrongImage(n, f)
	if !ok || !n.Disk.RefersToStore() {
		return
	}
	o.world.Stats.Did[f.Kind]++
	mayLoseDisk := o.canLoseNode()
	n.InMaintenance = true

	n.Crash(true)
	undo := n.Disk.OverwriteStores(image)
	tried := o.check.Stores.Overwritten(n, image)
	n.Disk.HasWrongStore = true
	started := o.tryStart(n)
	n.Disk.HasWrongStore = false
	tried()

	switch {
	case started:
	case mayLoseDisk && o.world.OneIn(2):
		joinEmpty(n)
	default:
		undo()
		n.Refused = false
		n.Start()
	}
}

// wrongImage returns what a fault puts in the place of a node's store, or nil for nothing.
func (o *operator) wrongImage(n *env.Node, f plan.Fault) (_ *env.StoreImage, ok bool) {
	if f.Kind == plan.EmptyStore {
		return pick(o.world, &env.StoreImage{}, nil), true
	}

	source := n
	if f.Kind == plan.SwapStore {
		source = o.world.NodeAfter(n)
	}
	dir := source.Disk.SyncedStore()
	if dir == nil {
		return nil, false
	}

	image := dir.Durable
	if f.Kind == plan.SetBack {
		o.load.invoke(n, "c", 10, o.world.Patience)
		o.world.Hold(f.For)
	}
	return &image, true
}

// moveToStore restarts a node with a store. The move may be interrupted, and is then repeated.
func (o *operator) moveToStore(n *env.Node, d time.Duration) {
	if n.HasStore {
		return
	}
	o.world.Stats.Did[plan.MoveToStore]++
	n.HasStore = true
	if o.world.OneIn(3) {
		n.PhaseFault = &env.PhaseFault{
			Kind:  pick(o.world, plan.StoreCrash, plan.StoreError),
			Phase: pick(o.world, env.RestorePhase, env.CommitPhase),
		}
	}

	o.restart(n, d)
}

// makeUnreadable lets all views of a node's store fail, and waits until the node leaves service.
// Then either the cause is repaired, or the node joins with an empty data directory.
func (o *operator) makeUnreadable(n *env.Node, d time.Duration) {
	dir := n.Disk.SyncedStore()
	if dir == nil || o.world.CompareEvery < 0 || o.check.Abandoned {
		return
	}
	o.world.Stats.Did[plan.UnreadableStore]++
	n.InMaintenance = true
	dir.Unreadable = true
	o.world.DivergedDisk = n.Disk
	o.check.Divergence.Injected()

	// A peer's snapshot may replace the store meanwhile.
	for n.Disk.SyncedStore() == dir && !o.check.Divergence.LeftService(n) {
		o.load.invoke(o.randomNode(), "c", 10, o.world.Patience-1) // replicas compare states only after commands
		o.world.Hold(o.world.CompareInterval() / 4)
	}
	o.salvageCopies()
	o.world.Hold(d)

	if o.world.OneIn(2) {
		joinEmpty(n)
		return
	}
	dir.Unreadable = false
	o.world.WaitFor(func() bool { return n.Joined() && n.Server.Turns > 0 && !n.Server.Status.Quarantined })
}
