package driver

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// A scheduledFault is a fault at one node, with the timer that begins it.
type scheduledFault struct {
	plan.Fault
	timer *env.Timer
}

// schedule starts a process for each node that a fault affects.
func (w *Workload) schedule(f plan.Fault) {
	for _, n := range w.world.Nodes {
		if f.Node == 0 || f.Node == n.ID {
			w.world.PendingFaults++
			timer := w.world.At(f.At, func() { w.world.Go(func() { w.runFault(n, f) }) })
			w.scheduled = append(w.scheduled, scheduledFault{f, timer})
		}
	}
}

func (w *Workload) runFault(n *env.Node, f plan.Fault) {
	for target := w.world.Stats.Answers + f.Past; w.world.Stats.Answers < target && w.Load.commandsLeft > 0; {
		w.world.Wait(10 * time.Millisecond)
	}
	for w.world.Now < w.frozenUntil {
		w.world.Hold(w.frozenUntil - w.world.Now + w.world.UpTo(time.Second))
	}
	if f.When != "" {
		found := w.awaitTurn(func(s *env.Server) bool { return s.Stages.Has(f.When) })
		if found != nil && f.Follow {
			n = found
		}
		if w.world.OneIn(2) { // a stage may have several round trips, with a different weakness after each
			w.world.Hold(w.world.UpTo(6 * w.world.Delay))
		}
	}
	w.strike(n, f, w.repeat)
}

// strike runs a pending fault with inject, and tells the oracles when it begins and ends.
func (w *Workload) strike(n *env.Node, f plan.Fault, inject func(*env.Node, plan.Fault)) {
	w.world.Logf("%v", f)
	if !plan.MayNotOccur.Of(f.Kind) {
		w.world.Stats.Did[f.Kind]++
	}
	harmful := !plan.Harmless.Of(f.Kind)
	if harmful {
		w.world.Disruptions++
	}
	w.check.Progress.Milestone()

	active := &activeFault{w.orLearner(n, f), f.Kind}
	w.active = append(w.active, active)
	w.startPool(f)
	inject(active.node, f)
	w.active = slices.DeleteFunc(w.active, func(other *activeFault) bool { return other == active })

	w.world.PendingFaults--
	w.check.Progress.Milestone()
	if harmful {
		w.world.DisturbedAt = w.world.Now
		active.node.FaultEndedAt = w.world.Now
	}
}

// orLearner returns n or, for a fault of a process, link or disk, sometimes a learner.
func (w *Workload) orLearner(n *env.Node, f plan.Fault) *env.Node {
	learners := w.world.Learners()
	eligible := len(learners) > 0 && f.Node != 0 && !f.Follow && plan.AnyLength.Of(f.Kind)
	if eligible && w.world.OneIn(3) {
		return pick(w.world, learners...)
	}
	return n
}

// repeat runs a fault once, or as often as Fault.Repeat says.
func (w *Workload) repeat(n *env.Node, f plan.Fault) {
	until := w.world.Now + f.Repeat
	w.inject(n, f)

	// A link that flaps is no excuse for the node's other links.
	if !plan.Link.Of(f.Kind) {
		n.Repeating++
		defer func() { n.Repeating-- }()
	}
	for w.world.Now < until {
		w.world.ActiveFaults++
		w.world.Wait(cmp.Or(f.Between, time.Millisecond+w.world.UpTo(f.Repeat/25)))
		w.world.ActiveFaults--
		w.inject(n, f)
	}
}

// inject runs a fault until it ends.
func (w *Workload) inject(n *env.Node, f plan.Fault) {
	switch f.Kind {
	// Processes.
	case plan.Kill:
		w.takeDown(n, false, f.For)
	case plan.Power:
		w.cutPower(n, f)
	case plan.Race:
		n.Disk.RaceArmed = true
	case plan.Pause:
		n.Paused++
		w.world.Disturb(f.For)
		n.Unpause()
	case plan.Freeze:
		w.freeze(n, f.For)

	// Links.
	case plan.Cut:
		w.raise(&n.Cut, f.For)
	case plan.Deaf:
		w.raise(&n.Deaf, f.For)
	case plan.Mute:
		w.raise(&n.Mute, f.For)
	case plan.Sever:
		w.sever(n, w.world.NodeAfter(n), f.For)
	case plan.OneWay:
		w.cutOneWay(n, f.For)
	case plan.Partition:
		w.partition(f.For)
	case plan.Lossy:
		w.raise(&n.Lossy, f.For)
	case plan.Filter:
		w.filterLinks(n, f.For)
	case plan.Strand:
		w.Load.strand(n, f.For)

	// Disks.
	case plan.Slow:
		w.extend(&n.Disk.SlowUntil, f.For)
	case plan.Hang:
		w.extend(&n.Disk.HungUntil, f.For)
	case plan.Full:
		w.fillDisk(n.Disk, f.For)
	case plan.Tight:
		w.extend(&n.Disk.TightUntil, f.For)
	case plan.IOError:
		n.Disk.IOFault = &env.Trigger{Skip: f.Then, ByPlace: !w.world.OneIn(4), Awaits: w.awaitedOperation(f)}
		if w.world.OneIn(3) {
			w.extend(&n.Disk.IOFault.RepeatsUntil, f.For)
		}

	// State machines.
	case plan.Halt:
		n.Halt = true
	case plan.Stall:
		n.StallStep = f.For / time.Duration(1+f.Then)
		w.extend(&n.StalledUntil, f.For)
	case plan.SnapshotError:
		n.FailSnapshot = true
	case plan.SlowSnapshot:
		w.extend(&n.SnapshotsStalledUntil, f.For)
	case plan.SlowRestore:
		n.RestoreTime = f.For
		n.SlowRestores = 3

	// Clients.
	case plan.Crowd:
		w.Load.crowd(n, f.For)
	case plan.Hoard:
		w.Load.hoardResponses(n)
	case plan.Flood:
		w.Load.flood(n, f.For)
	case plan.Burst:
		w.Load.burst(n)
	case plan.Saturate:
		w.Load.saturate(n, f.For)
	case plan.ForgeKey:
		w.Load.forgeKeys(n)
	case plan.ReuseKey:
		w.Load.reuseKey(n)
	case plan.Misuse:
		w.Load.misuse(n)

	default:
		w.operator.perform(n, f)
	}
}

// beside runs a part of a fault in a process of its own, for which the run waits.
func (a actor) beside(f func()) {
	a.world.PendingFaults++
	a.world.Go(func() {
		f()
		a.world.PendingFaults--
	})
}

// raise counts a fault as active for d.
func (a actor) raise(active *int, d time.Duration) {
	*active++
	a.world.Disturb(d)
	*active--
}

// extend makes a fault last for at least d.
func (a actor) extend(until *time.Duration, d time.Duration) {
	*until = max(*until, a.world.Now+d)
	a.world.Disturb(d)
}

func (a actor) takeDown(n *env.Node, power bool, d time.Duration) {
	n.Crash(power)
	n.HoldDown(d)
	a.world.Disturb(d)
}

func (w *Workload) cutPower(n *env.Node, f plan.Fault) {
	if f.Then > 0 {
		n.Disk.PowerFault = &env.Trigger{Skip: f.Then - 1, ByPlace: w.world.OneIn(2)}
		if f.When == plan.Learning { // peers are about to save its address
			n.Disk.PowerFault.Awaits = env.SmallFileWrite
		}
		return
	}
	w.world.Stats.Did[plan.Power]++
	w.takeDown(n, true, f.For)
}

// awaitedOperation returns the kind of operation at which an I/O error starts to count.
func (w *Workload) awaitedOperation(f plan.Fault) env.Operation {
	switch {
	case f.Then >= 3:
		return env.AnyOperation
	case f.When == plan.Fetching, f.When == plan.Pinned:
		return env.FileRead
	case f.When == plan.Comparing:
		return env.SmallFileWrite
	}
	return pick(w.world, env.AnyOperation, env.AnyOperation, env.SmallFileWrite, env.SmallFileWrite, env.FileRead)
}

// fillDisk fills a disk when responses next wait for an fsync, or after 3 s.
func (w *Workload) fillDisk(d *env.Disk, lasts time.Duration) {
	d.FillsFor = max(lasts, 1)
	for until := w.world.Now + 3*time.Second; d.FillsFor > 0 && w.world.Now < until; {
		w.world.Disturb(100 * time.Millisecond)
	}
	d.Fill()
	w.world.Disturb(d.FullUntil - w.world.Now)
}
