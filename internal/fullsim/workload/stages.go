package workload

import (
	"slices"
	"time"

	"multipaxos/internal/fullsim/env"
	"multipaxos/internal/fullsim/plan"
)

// stagePatience is how long a fault waits for its stage. Then it strikes anyway.
const stagePatience = 4 * time.Second

// A stageWaiter is a fault that waits for a stage at any node.
type stageWaiter struct {
	stage   plan.Stage
	process *env.Process
	found   *env.Node
}

// awaitStage waits until a member is in a stage, and returns its node, or nil if none gets there.
func (w *Workload) awaitStage(stage plan.Stage) *env.Node {
	waiter := &stageWaiter{stage: stage, process: w.Running}
	w.stageWaiters = append(w.stageWaiters, waiter)
	w.Holds++
	w.Sleep(stagePatience)
	w.Holds--
	w.stageWaiters = slices.DeleteFunc(w.stageWaiters, func(other *stageWaiter) bool { return other == waiter })
	return waiter.found
}

func (w *Workload) wakeStageWaiters(s *env.Server) {
	for _, waiter := range w.stageWaiters {
		if waiter.found == nil && s.Stages.Has(waiter.stage) {
			waiter.found = s.Node
			waiter.process.Wake(0)
		}
	}
}

// eachStage visits the stages that are in progress at all nodes.
func (w *Workload) eachStage(visit func(*env.Node, plan.Stage)) {
	for _, n := range w.Nodes {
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
				w.Stats.Pairs[plan.Pair{First: min(begun, other), Second: max(begun, other), SameNode: n == s.Node}]++
			}
		})
	}
}

func (w *Workload) countOverlaps(kind plan.Kind, at *env.Node) {
	w.eachStage(func(n *env.Node, stage plan.Stage) {
		w.Stats.Overlaps[plan.Overlap{Kind: kind, Stage: stage, SameNode: n == at}]++
	})
}
