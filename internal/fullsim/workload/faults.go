package workload

import (
	"slices"
	"time"

	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// A scheduledFault is a fault at one node, with the timer that begins it.
type scheduledFault struct {
	plan.Fault
	timer *env.Timer
}

// schedule starts a process for each node that a fault affects.
func (w *Workload) schedule(f plan.Fault) {
	for _, n := range w.Nodes {
		if f.Node == 0 || f.Node == n.ID {
			w.PendingFaults++
			timer := w.At(f.At, func() { w.Go(func() { w.runFault(n, f) }) })
			w.scheduled = append(w.scheduled, scheduledFault{f, timer})
		}
	}
}

func (w *Workload) runFault(n *env.Node, f plan.Fault) {
	for target := w.Stats.Answers + f.Past; w.Stats.Answers < target && w.Load.commandsLeft > 0; {
		w.Wait(10 * time.Millisecond)
	}
	for w.Now < w.frozenUntil {
		w.Hold(w.frozenUntil - w.Now + w.UpTo(time.Second))
	}
	if f.When != "" {
		found := w.awaitTurn(func(s *env.Server) bool { return s.Stages.Has(f.When) })
		if found != nil && f.Follow {
			n = found
		}
		if w.OneIn(2) { // a stage may have several round trips, with a different weakness after each
			w.Hold(w.UpTo(6 * w.Delay))
		}
	}
	w.strike(n, f, w.repeat)
}

// strike runs a pending fault with inject, and tells the oracles when it begins and ends.
func (w *Workload) strike(n *env.Node, f plan.Fault, inject func(*env.Node, plan.Fault)) {
	w.Logf("%v", f)
	w.countOverlaps(f.Kind, n)
	if !plan.MayNotOccur.Of(f.Kind) {
		w.Stats.Did[f.Kind]++
	}
	harmful := !plan.Harmless.Of(f.Kind)
	if harmful {
		w.Disruptions++
	}
	w.check.Progress.Milestone()

	active := &activeFault{w.orLearner(n, f), f.Kind}
	w.active = append(w.active, active)
	inject(active.node, f)
	w.active = slices.DeleteFunc(w.active, func(other *activeFault) bool { return other == active })

	w.PendingFaults--
	w.check.Progress.Milestone()
	if harmful {
		w.DisturbedAt = w.Now
		active.node.FaultEndedAt = w.Now
	}
}

// orLearner returns n or, for a fault of a process, link or disk, sometimes a learner.
func (w *Workload) orLearner(n *env.Node, f plan.Fault) *env.Node {
	learners := w.Learners()
	eligible := len(learners) > 0 && f.Node != 0 && !f.Follow && plan.AnyLength.Of(f.Kind)
	if eligible && w.OneIn(3) {
		return pick(w.World, learners...)
	}
	return n
}

// repeat runs a fault once, or as often as Fault.Repeat says.
func (w *Workload) repeat(n *env.Node, f plan.Fault) {
	until := w.Now + f.Repeat
	w.inject(n, f)

	// A link that flaps is no excuse for the node's other links.
	if !plan.Link.Of(f.Kind) {
		n.Repeating++
		defer func() { n.Repeating-- }()
	}
	for w.Now < until {
		w.ActiveFaults++
		w.Wait(time.Millisecond + w.UpTo(f.Repeat/25))
		w.ActiveFaults--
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
		w.Disturb(f.For)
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
		w.sever(n, w.NodeAfter(n), f.For)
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
		n.Disk.IOFault = &env.Trigger{Skip: f.Then, ByPlace: !w.OneIn(4), Awaits: w.awaitedOperation(f)}
		if w.OneIn(3) {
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
	a.PendingFaults++
	a.Go(func() {
		f()
		a.PendingFaults--
	})
}

// raise counts a fault as active for d.
func (a actor) raise(active *int, d time.Duration) {
	*active++
	a.Disturb(d)
	*active--
}

// extend makes a fault last for at least d.
func (a actor) extend(until *time.Duration, d time.Duration) {
	*until = max(*until, a.Now+d)
	a.Disturb(d)
}

func (a actor) takeDown(n *env.Node, power bool, d time.Duration) {
	n.Crash(power)
	n.HoldDown(d)
	a.Disturb(d)
}

func (w *Workload) cutPower(n *env.Node, f plan.Fault) {
	if f.Then > 0 {
		n.Disk.PowerFault = &env.Trigger{Skip: f.Then - 1, ByPlace: w.OneIn(2)}
		if f.When == plan.Learning { // peers are about to save its address
			n.Disk.PowerFault.Awaits = env.SmallFileWrite
		}
		return
	}
	w.Stats.Did[plan.Power]++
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
	return pick(w.World, env.AnyOperation, env.AnyOperation, env.SmallFileWrite, env.SmallFileWrite, env.FileRead)
}

// fillDisk fills a disk when responses next wait for an fsync, or after 3 s.
func (w *Workload) fillDisk(d *env.Disk, lasts time.Duration) {
	d.FillsFor = max(lasts, 1)
	for until := w.Now + 3*time.Second; d.FillsFor > 0 && w.Now < until; {
		w.Disturb(100 * time.Millisecond)
	}
	d.Fill()
	w.Disturb(d.FullUntil - w.Now)
}
