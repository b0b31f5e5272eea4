package driver

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
)

// breakDisk runs a fault after which a node may need a new data directory.
func (o *operator) breakDisk(n *env.Node, f plan.Fault) {
	switch f.Kind {
	case plan.Lose, plan.Misstart:
		o.loseDisk(n, f)
	case plan.Flip, plan.Unlink, plan.Truncate:
		o.damageDisk(n, f)
	case plan.Unmount:
		o.unmount(n, f.For)
	case plan.Replace:
		o.replaceHost(n, f.For)
	case plan.Erase:
		o.eraseDisk(n, f.For)
	case plan.Diverge:
		o.diverge(n, f.For)
	case plan.UnreadableStore:
		o.makeUnreadable(n, f.For)
	default:
		panic("no procedure for the fault " + f.Kind)
	}
}

// loseDisk replaces a data directory. With Misstart, the operator first starts the node without
// Join, or even with Bootstrap, and that must fail.
func (o *operator) loseDisk(n *env.Node, f plan.Fault) {
	o.world.Stats.Did[f.Kind]++
	n.InMaintenance = true
	n.Crash(true)
	lost := n.Disk

	switch rare := o.world.OneIn(3); {
	case f.Kind == plan.Misstart && rare:
		o.startWithoutJoin(n)
	case f.Kind == plan.Misstart:
		o.bootstrapAgain(n)
	case rare:
		o.listOnly(n) // as if all nodes in its configuration had left: the members must find it
	}

	isJoining := n.Disk != lost && n.Mode == env.Join && !n.Refused
	if !isJoining {
		n.ReplaceDisk(env.Join)
	}
	n.HoldDown(f.For)
	o.world.Hold(f.For)

	if isAlone := len(o.procedures) == 1; isAlone && o.world.OneIn(4) {
		o.removeBesideJoining(n)
	}
}

func (o *operator) startWithoutJoin(n *env.Node) {
	n.ReplaceDisk(env.Join)
	if o.world.OneIn(2) { // it has a log, but never hears from the cluster
		n.Deaf++
		o.tryStart(n)
		n.Crash(false)
		n.Deaf--
	}

	n.Mode = env.Neither
	n.Refused = false
	o.tryStart(n)
	if !n.Initialized() {
		o.check.Rejects.InvalidStart(n, "an empty data directory, and neither Bootstrap nor Join")
	}
}

// replaceHost starts a node on a new host, while the old one is frozen or after its removal. The
// old process wakes up within d, and is restarted once. Clients go on calling it.
func (o *operator) replaceHost(n *env.Node, d time.Duration) {
	if o.world.OneIn(3) {
		o.remove(n, nil)
	}
	o.world.WaitFor(n.Joined)
	o.world.Stats.Did[plan.Replace]++
	n.InMaintenance = true
	old := n.ReplaceHost()
	old.Paused++

	o.changeAddress(n)
	o.rejoin(n)
	o.world.Disturb(o.world.UpTo(d))
	old.Unpause()

	o.beside(func() {
		for range 2 {
			o.beside(func() { _ = o.load.read(old, 0, 3*o.world.Timeout()) })
			o.load.invoke(old, "c", 10, 3*o.world.Timeout())
			o.world.Hold(5 * o.world.Timeout())
			old.PowerCycle()
			o.world.Hold(o.world.Timeout())
		}
		n.EndPredecessor()
	})
}

// unmount starts a node on an empty directory, as if its volume were not mounted, and later on its
// own directory again. Either may try to lead.
func (o *operator) unmount(n *env.Node, d time.Duration) {
	o.world.Stats.Did[plan.Unmount]++
	n.InMaintenance = true
	other := n.Disk
	n.ReplaceDisk(env.Join)

	for round := range 2 + o.world.Random.IntN(2) {
		if round > 0 && !o.world.OneIn(4) { // it hears nobody, and does not learn of its successor
			o.beside(func() { o.raise(&n.Deaf, 8*o.world.Timeout()) })
		}
		n.Start()
		for until := o.world.Now + 3*time.Second; o.world.Now < until && !n.Votes(); {
			o.world.Wait(50 * time.Millisecond)
		}

		o.world.Hold(3 * o.world.Timeout())
		if !o.world.OneIn(8) {
			o.transfer(n, n.ID, 5*o.world.Timeout())
		}
		o.world.Hold(o.world.UpTo(d))

		n.Crash(o.world.OneIn(2))
		n.Disk, other = other, n.Disk
	}
	joinEmpty(n)
}

// damageDisk damages a file while the node runs, or after it has been closed. At its next start,
// the node must either refuse the data directory or recover all that it had synced.
func (o *operator) damageDisk(n *env.Node, f plan.Fault) {
	n.InMaintenance = true
	n.MayRefuse = true
	closes := n.Up() && o.world.OneIn(2)
	if s := n.Server; closes {
		n.Held++
		s.Stop()
		o.world.WaitFor(func() bool { return s.Dead })
	}
	if !closes && o.world.State >= 1<<20 && !o.world.OneIn(3) { // just before the file is sent or restored
		n.Disk.DamageOnOpen = f.Kind
	} else if name := n.Disk.Damage(f.Kind); name != "" {
		o.world.Logf("damaged %s of %v", name, n)
		o.world.Stats.Did[f.Kind]++
	}
	o.world.Hold(f.For / 2)

	if closes {
		n.Held--
	} else if s := n.Server; n.Up() && !o.world.OneIn(4) { // the member then finds the damage itself
		n.Held++
		s.Stop()
		o.world.WaitFor(func() bool { return s.Dead })
		n.Held--
	}
	n.Crash(false)
	n.Refused = false
	n.Disk.DamageOnOpen = ""
	if !o.tryStart(n) {
		joinEmpty(n)
	}

	// The member takes damage to its quarantine state for a quarantine. A comparison lifts that,
	// but the next may be far off.
	o.world.WaitFor(func() bool { return n.Up() && n.Server.Turns > 0 })
	if n.Server.Status.Quarantined {
		joinEmpty(n)
	}
}

// joinBesideDamage damages the snapshots of all members, before or while a new node fetches one. Their
// states in memory are right, so the node must join, and n must then be able to restart.
func (o *operator) joinBesideDamage(n *env.Node, downtime time.Duration) {
	if len(o.world.Nodes) == plan.MaxNodes {
		return
	}
	members, kind := o.world.Voters(), pick(o.world, plan.Flip, plan.Flip, plan.Truncate, plan.Unlink)
	damage := func() {
		o.world.Logf("all snapshots are damaged: %s", kind)
		o.world.Stats.Did[plan.Rot]++
		for _, m := range members {
			m.Disk.DamageSnapshots(kind)
		}
	}
	if o.world.OneIn(3) {
		o.beside(func() {
			if o.awaitTurn(func(s *env.Server) bool { return s.Stages.Has(plan.Fetching) }) != nil {
				damage()
			}
		})
	} else {
		damage()
	}
	o.addNode(plan.Grow)
	o.world.WaitFor(o.world.Stable)
	o.restart(n, downtime)
}

// eraseDisk deletes the files of a running member. It must stop, and acknowledge nothing more.
func (o *operator) eraseDisk(n *env.Node, d time.Duration) {
	if !n.Up() {
		return
	}
	o.world.Stats.Did[plan.Erase]++
	s := n.Server
	s.MayStop = true
	n.InMaintenance = true
	n.Held++
	n.Disk.Erase()
	for !s.Dead {
		o.world.Wait(env.TickEvery)
	}

	n.ReplaceDisk(env.Join)
	n.Held--
	n.HoldDown(d)
	o.world.Hold(d)
}

// diverge makes Apply skip a command on one node, with or without a panic. It waits for the cluster
// to notice, and replaces the data directory some time later, unless a restart has repaired it.
func (o *operator) diverge(n *env.Node, d time.Duration) {
	if o.world.CompareEvery < 0 || o.check.Abandoned {
		return
	}
	if learners := o.world.Learners(); len(learners) > 0 && !o.world.OneIn(4) {
		n = pick(o.world, learners...)
	}
	n.InMaintenance = true
	n.Diverge = true
	n.Silently = o.world.OneIn(2)
	o.world.DivergedDisk = n.Disk
	o.check.Divergence.Injected()
	parts := []func(){
		func() { o.callDuringVerdicts(n, func() { _ = o.load.read(n, 0, o.world.Timeout()) }) },
		func() { o.callDuringVerdicts(n, func() { o.removeUnknown(n) }) },
		func() { o.awaitQuarantine(n) },
	}
	o.world.InParallel(len(parts), func(i int) { parts[i]() })

	if o.check.Divergence.KnowsItDiffers(n) {
		o.load.callUnavailable(n, member.ErrDiffers)
		o.salvageCopies()
	}
	mayRemoveOthers := len(o.world.Voters()) == 3 && !n.Learner
	if mayRemoveOthers && o.world.OneIn(2) {
		o.removeBesideQuarantined(n)
		if n.Disk != o.world.DivergedDisk {
			return
		}
		// A quarantined member postpones its checkpoints, so it is never stable.
		isUnstable := func(other *env.Node) bool { return other != n && other.Unstable() }
		o.world.WaitFor(func() bool { return !o.world.AnyNode(isUnstable) })
	}

	o.world.Hold(d)
	if o.world.OneIn(2) {
		o.restartQuarantined(n, d)
	}
	if !o.hasRecovered(n) {
		joinEmpty(n)
	}
}

// hasRecovered reports whether a node that has diverged has the right state again. If so, it waits
// for the end of the quarantine, which may also begin only now, while the node replays its log.
func (o *operator) hasRecovered(n *env.Node) bool {
	slot := o.world.Slot
	o.world.WaitFor(func() bool {
		return n.Joined() && (n.Machine().State.Diverged || n.Replica().Slot >= slot && !n.Server.Status.Quarantined)
	})
	return !n.Machine().State.Diverged
}

// callDuringVerdicts keeps a call in flight at a node for a few round trips after each of its
// checksums, when its quarantine may begin.
func (o *operator) callDuringVerdicts(n *env.Node, call func()) {
	detected := o.check.Divergence.Detected
	isDue := func(s *env.Server) bool { return s.Node == n && (s.Left().Has(plan.Comparing) || detected()) }
	for until := o.world.Now + 5*time.Second; o.world.Now < until && !detected(); {
		if o.awaitTurn(isDue) != nil {
			for range 10 {
				call()
			}
		}
	}
}

func (o *operator) awaitQuarantine(n *env.Node) {
	defer func() { n.Diverge = false }()
	for !o.check.Divergence.Detected() {
		o.load.invoke(o.randomNode(), "c", 10, o.world.Patience-1) // replicas compare states only after commands
		o.world.Hold(o.world.CompareInterval() / 4)

		isRight := n.Machine() != nil && !n.Machine().State.Diverged
		if isRight && !n.Diverge {
			return // it has restarted from an earlier checkpoint
		}
		o.check.Divergence.Awaited()
	}
}

func (o *operator) restartQuarantined(n *env.Node, d time.Duration) {
	n.PowerCycle()
	o.world.WaitFor(n.Joined)
	if o.check.Divergence.KnowsItDiffers(n) {
		o.load.callUnavailable(n, member.ErrDiffers)
	}
	o.world.Hold(d)
}
