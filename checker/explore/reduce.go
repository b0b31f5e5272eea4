package explore

import (
	"slices"

	"multipaxos/impl/paxos"
)

// partialOrder returns the partial-order reduction of a model, or nil if it has none. Such a
// reduction saves states by exploring only one order of independent steps.
//
// The returned function reports whether a step of node n that sends nothing may be explored as the
// only successor of a state. The step must commute with every step that can precede it, so that
// only reorderings are omitted. In each of those orders, the nodes pass through the same states,
// and the run ends in the same state. An invariant of this package, once violated, stays violated
// until a crash, so the end of the explored order shows the violation.
//
// One kind of step qualifies: a Decision at a node that is neither a candidate for leadership nor a
// caller (a node that clients call), in a model without crashes, catch-up requests, checkpoints and
// Follow (Replicas that track who leads). Nobody proposes to the node, so its Leader is idle, and
// only its Replica handles Decisions. Accept and Prepare concern its Acceptor, which does not look
// at the Replica. Two Decisions for different slots commute: both are stored, and execution depends
// on the stored ones alone.
//
// The tests compare verdicts with and without the reduction, on the protocol and on mutants.
func partialOrder(m Model) func(n int, action string) bool {
	for _, s := range m.Steps {
		if s != "ReceiveDecision" && s != "Invoke" && s != "FireScoutSendPrepare" && s != "FireCommanderSendAccept" {
			return nil
		}
	}
	if m.Follow || m.Heartbeats || m.History || !m.enables("ReceiveDecision") {
		return nil
	}
	// passiveNodes lists the nodes that are neither candidates nor callers, but always omits node
	// 1.
	idle := passiveNodes(m)
	if !slices.Contains(m.Callers, 1) && !slices.Contains(m.Candidates, 1) {
		idle = append(idle, 1)
	}
	return func(n int, action string) bool {
		return action == "ReceiveDecision" && slices.Contains(idle, paxos.Address(n+1))
	}
}
