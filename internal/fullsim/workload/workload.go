// Package workload drives a run of the full-node simulator: its clients, its operator and its
// faults. It draws random numbers, and hands the results of its calls to package oracle. It judges
// nothing.
package workload

import (
	"time"

	"multipaxos/impl/sim"
	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/oracle"
	"multipaxos/internal/fullsim/plan"
)

// An actor is the part that clients, operator and faults have in common.
type actor struct {
	*env.World
	check   *oracle.Set
	waiters *[]*turnWaiter
}

func pick[T any](w *env.World, values ...T) T { return values[w.Random.IntN(len(values))] }

func (a actor) randomNode() *env.Node { return pick(a.World, a.Nodes...) }

// timeout returns the timeout of a call. Some end at about the time of the response.
func (a actor) timeout() time.Duration {
	if a.Cancel > 0 && a.OneIn(a.Cancel) {
		return 1 + a.UpTo(4*a.Delay+2*a.SyncTime)
	}
	return a.Patience
}

// timeoutOrNone is like timeout, for a call that needs only a majority.
func (a actor) timeoutOrNone() time.Duration {
	timeout := a.timeout()
	if a.Patient && timeout == a.Patience {
		return env.Never
	}
	return timeout
}

// A Workload is all that is done to a cluster in one run.
type Workload struct {
	actor
	Load     *Load
	Finished bool

	operator    *operator
	recovery    *recovery
	scheduled   []scheduledFault
	active      []*activeFault
	frozenUntil time.Duration
	drained     bool // the load and the faults are over
}

// Start bootstraps the cluster, and starts the clients and the faults.
func Start(world *env.World, check *oracle.Set) *Workload {
	a := actor{world, check, new([]*turnWaiter)}
	w := &Workload{actor: a, recovery: &recovery{actor: a}}
	w.Load = &Load{actor: a, chooser: sim.Seeded(w.Seed), commandsLeft: w.Commands}
	w.operator = &operator{actor: a, load: w.Load, recovery: w.recovery}
	w.On.Started.Do(w.Load.addObservers)
	w.On.Exited.Do(w.operator.repair)
	w.On.TurnEnded.Do(w.wakeWaiters, w.countPairs)
	if w.Survey {
		w.survey()
	}
	if w.Interruption.Kind == plan.ByFileError {
		w.awaitCallPath(w.Interruption)
	} else if w.Interruption.Kind != "" {
		w.awaitSituation(w.Interruption)
	}

	w.operator.createCluster()
	w.Load.start()
	if load := w.Options.Load; load != nil {
		w.beside((&arrivals{Load: w.Load, load: load}).run)
	}
	for _, f := range w.Faults {
		w.schedule(f)
	}
	w.Tick()
	return w
}

// Finish waits until the cluster is at rest, and shuts it down.
func (w *Workload) Finish() {
	w.WaitFor(w.Load.drained)
	w.drained = true
	for _, n := range w.Nodes {
		n.Disarm()
	}
	w.WaitFor(w.converged)
	w.exercisePriorities()
	if w.Drill {
		w.drill()
		w.WaitFor(w.converged)
	}

	for _, n := range w.Nodes {
		for w.Load.read(n, 0, w.Patience) != nil {
			w.Wait(env.TickEvery)
		}
	}
	lastCall := w.Now
	for w.Drill && !w.check.Idle.Observe(lastCall, w.Wait) {
		w.check.Progress.Milestone()
	}
	for !w.check.Quiescence.AtRest(lastCall) {
		w.Wait(env.TickEvery / 3)
	}
	w.Stats.Slots = w.Nodes[0].Replica().Slot
	w.check.Progress.Milestone()

	crashes := w.Stats.Crashes // the shutdown does not count
	for _, n := range w.Nodes {
		n.Held++
		n.Server.Stop()
	}
	w.WaitFor(func() bool { return !w.AnyNode(func(n *env.Node) bool { return n.Server != nil }) })
	w.Stats.Crashes = crashes
	w.Finished = true
}

func (w *Workload) converged() bool {
	observers := 0 // their calls never end
	if w.Watchers {
		observers = 2 * len(w.Nodes)
	}
	return w.Calls <= observers && w.check.Quiescence.Converged()
}
