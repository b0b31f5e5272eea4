package driver

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// Until an interruption strikes, nothing here may draw a number, set a timer or count as a pending
// fault. The run must be the one that was surveyed, or the situation might not come about.

// commandsAfterInterruption is the most commands that are left once an interruption has struck.
const commandsAfterInterruption = 30

// survey records each interruption that is possible in the run.
func (w *Workload) survey() {
	seen := map[plan.Interruption]bool{}
	record := func(i plan.Interruption, n *env.Node) {
		if !seen[i] && w.isPossible(i.Kind, n) {
			seen[i] = true
			w.world.Stats.Interruptions = append(w.world.Stats.Interruptions, i)
		}
	}

	w.world.On.TurnEnded.Do(func(s *env.Server) {
		if !w.isInterruptible(s) {
			return
		}
		situation := s.Situation()
		for _, kind := range plan.TurnInterruptions {
			record(plan.Interruption{Kind: kind, When: situation}, s.Node)
		}
	})
	w.onFileOperation(func(op *env.FileOperation, path plan.Situation) {
		record(plan.Interruption{Kind: plan.ByFileError, When: path}, op.Node)
	})
}

// onFileOperation subscribes to the file operations that may be interrupted. Those of a start are
// among them, but not if the operator expects it to fail in another way.
func (w *Workload) onFileOperation(f func(*env.FileOperation, plan.Situation)) {
	paths := env.CallPaths{}
	w.world.On.FileOperation.Do(func(op *env.FileOperation) {
		if !w.world.Stats.Interrupted && w.mayStrike(op.Node) && op.Node.Mistake == nil {
			f(op, paths.Current())
		}
	})
}

// awaitCallPath fails the operation at which a survey would record the interruption.
func (w *Workload) awaitCallPath(i plan.Interruption) {
	w.onFileOperation(func(op *env.FileOperation, path plan.Situation) {
		if path == i.When {
			op.Fail = true
			w.interrupt(i, op.Node)
		}
	})
}

// awaitSituation strikes at the turn at which a survey would record the interruption.
func (w *Workload) awaitSituation(i plan.Interruption) {
	stages := env.StagesOf(i.When)
	w.world.On.TurnEnded.Do(func(s *env.Server) {
		if w.world.Stats.Interrupted || s.Stages != stages { // most turns end here, which is cheap
			return
		}
		if w.isInterruptible(s) && w.isPossible(i.Kind, s.Node) && s.Situation() == i.When {
			w.interrupt(i, s.Node)
		}
	})
}

// mayStrike reports whether a fault may begin at a node.
func (w *Workload) mayStrike(n *env.Node) bool {
	isReplacedHost := w.world.Node(n.ID) != n
	return !w.drained && w.world.Now >= w.frozenUntil && !isReplacedHost
}

func (w *Workload) isInterruptible(s *env.Server) bool { return w.mayStrike(s.Node) && s.Node.Up() }

// isPossible reports whether an interruption of a node would begin at once.
func (w *Workload) isPossible(kind plan.InterruptionKind, n *env.Node) bool {
	leader := w.world.Node(w.world.Ballot.Leader)
	hasLeader := leader != nil && leader.Up() && leader.Server.Status.Leads
	switch kind {
	case plan.ByRemoval:
		return w.operator.mayBegin(n, plan.Leave) && !n.Learner && len(w.world.Voters()) >= 2
	case plan.ByTransfer:
		return hasLeader && len(w.world.Voters()) >= 2
	case plan.ByFailover:
		return hasLeader && len(w.world.Voters()) >= 3
	}
	return true
}

// windDown drops the faults that are not due yet, and most of the remaining commands.
func (w *Workload) windDown() {
	for _, f := range w.scheduled {
		if f.At > w.world.Now {
			w.world.Unschedule(f.timer)
			w.world.PendingFaults--
		}
	}
	w.Load.commandsLeft = min(w.Load.commandsLeft, commandsAfterInterruption)
}

// interrupt begins the fault that stands for an interruption.
func (w *Workload) interrupt(i plan.Interruption, n *env.Node) {
	w.world.Stats.Interrupted = true
	w.world.Logf("interrupting %v: %v", n, i)
	w.windDown()

	f := plan.Fault{At: w.world.Now, Follow: true, For: w.world.UpTo(3 * w.world.Timeout())}
	inject := w.inject
	switch leader := w.world.Node(w.world.Ballot.Leader); i.Kind {
	case plan.ByClose:
		f.Kind = plan.Stop
		inject = func(n *env.Node, f plan.Fault) { w.operator.closeMember(n, f.For) }
	case plan.ByDiskError:
		f.Kind, f.For = plan.IOError, 0
		inject = func(n *env.Node, _ plan.Fault) { n.Disk.IOFault = &env.Trigger{} }
	case plan.ByFileError:
		f.Kind, f.For = plan.IOError, 0
		inject = func(*env.Node, plan.Fault) {} // the operation has failed already
	case plan.ByRemoval:
		f.Kind = plan.Leave
	case plan.ByTransfer:
		f.Kind, f.For = plan.Transfer, w.world.Patience
		successor := n.ID
		if n == leader || n.Learner {
			successor = 0 // the leader chooses
		}
		inject = func(_ *env.Node, f plan.Fault) { w.operator.transfer(leader, successor, f.For) }
	case plan.ByFailover:
		f.Kind, f.For = plan.Cut, f.For+3*w.world.Timeout()
		n = leader
	}
	f.Node = n.ID

	w.world.PendingFaults++
	w.world.Go(func() { w.strike(n, f, inject) })
}
