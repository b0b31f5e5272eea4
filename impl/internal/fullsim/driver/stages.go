package driver

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// stagePatience is how long a fault waits for its stage. Then it strikes anyway.
const stagePatience = 4 * time.Second

// A turnWaiter is a process that waits for a condition at the end of any member's turn.
type turnWaiter struct {
	holds   func(*env.Server) bool
	process *env.Process
	found   *env.Node
}

// awaitTurn waits until a condition holds after a member's turn, and returns that node, or nil if
// it does not hold in time.
func (a actor) awaitTurn(holds func(*env.Server) bool) *env.Node {
	waiter := &turnWaiter{holds: holds, process: a.world.Running}
	*a.waiters = append(*a.waiters, waiter)
	a.world.Holds++
	a.world.Sleep(stagePatience)
	a.world.Holds--
	*a.waiters = slices.DeleteFunc(*a.waiters, func(other *turnWaiter) bool { return other == waiter })
	return waiter.found
}

func (a actor) wakeWaiters(s *env.Server) {
	for _, waiter := range *a.waiters {
		if waiter.found == nil && waiter.holds(s) {
			waiter.found = s.Node
			waiter.process.Wake(0)
		}
	}
}

// eachStage visits the stages that are in progress at all nodes.
func (w *Workload) eachStage(visit func(*env.Node, plan.Stage)) {
	for _, n := range w.world.Nodes {
		if n.Up() {
			for stage := range n.Server.Stages.All {
				visit(n, stage)
			}
		}
	}
}

// countPairs counts the pairs that each new stage of a server makes.
func (w *Workload) countPairs(s *env.Server) {
	for begun := range s.Entered().All {
		w.eachStage(func(n *env.Node, other plan.Stage) {
			if n != s.Node || other != begun {
				w.world.Stats.Pairs[plan.Pair{First: min(begun, other), Second: max(begun, other),
					SameNode: n == s.Node}]++
			}
		})
	}
}

func (w *Workload) countOverlaps(kind plan.Kind, at *env.Node) {
	w.eachStage(func(n *env.Node, stage plan.Stage) {
		w.world.Stats.Overlaps[plan.Overlap{Kind: kind, Stage: stage, SameNode: n == at}]++
	})
}
