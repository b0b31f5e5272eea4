package whole

import (
	"slices"
	"time"
)

// Faults at independent times seldom hit a short stage of a long operation. A fault with Fault.When
// therefore waits for its stage, and Result.Overlaps shows which combinations a run has had.

// A Stage is a part of a long operation at one member.
type Stage string

// The stages.
const (
	Fetching        Stage = "fetching"         // it fetches a snapshot in chunks
	Restoring       Stage = "restoring"        // it restores a peer's snapshot
	CatchingUp      Stage = "catching-up"      // it has restored one, and applies the decisions after it
	Pinned          Stage = "pinned"           // it keeps its log for such a peer
	Checkpointing   Stage = "checkpointing"    // it writes the snapshot of a checkpoint
	CheckpointReady Stage = "checkpoint-ready" // it has written that, but not yet the checkpoint's record
	RefusingVotes   Stage = "refusing-votes"   // it has too many votes that it has not applied
	Campaigning     Stage = "campaigning"      // it runs phase 1
	Reconfiguring   Stage = "reconfiguring"    // the voters have changed since its last checkpoint
	Comparing       Stage = "comparing"        // it computes the checksum of its state
	Reading         Stage = "reading"          // it has a quorum read in flight
	Removing        Stage = "removing"         // a call of Remove waits there
	Transferring    Stage = "transferring"     // a leadership transfer waits there
	Upgrading       Stage = "upgrading"        // a call of Upgrade waits there
)

var stages = []Stage{Fetching, Restoring, CatchingUp, Pinned, Checkpointing, CheckpointReady, RefusingVotes,
	Campaigning, Reconfiguring, Comparing, Reading, Removing, Transferring, Upgrading}

// stagePatience is how long a fault waits for its stage. Then it strikes anyway.
const stagePatience = 4 * time.Second

// A stageWaiter is a fault that waits for a stage at any node.
type stageWaiter struct {
	stage   Stage
	process *process
	found   *node
}

// awaitStage waits until a member is in a stage, and returns its node, or nil if none gets there.
func (w *world) awaitStage(stage Stage) *node {
	waiter := &stageWaiter{stage: stage, process: w.running}
	w.stageWaiters = append(w.stageWaiters, waiter)
	w.holds++
	w.activeFaults++
	w.sleep(stagePatience)
	w.activeFaults--
	w.holds--
	w.stageWaiters = slices.DeleteFunc(w.stageWaiters, func(other *stageWaiter) bool { return other == waiter })
	return waiter.found
}

// triggerFaults wakes the faults that wait for a stage in which a server is.
func (w *world) triggerFaults(s *server) {
	if len(w.stageWaiters) == 0 {
		return
	}
	s.probe.Stages(func(stage string) {
		for _, waiter := range w.stageWaiters {
			if waiter.found == nil && waiter.stage == Stage(stage) {
				waiter.found = s.node
				waiter.process.wake(0)
			}
		}
	})
}

// An Overlap says that a fault has begun while its node, or another one, was in a stage.
type Overlap struct {
	Kind     Kind
	Stage    Stage
	SameNode bool
}

func (w *world) countOverlaps(kind Kind, at *node) {
	for _, n := range w.nodes {
		if n.running() && n.replica() != nil {
			n.server.probe.Stages(func(stage string) { w.stats.Overlaps[Overlap{kind, Stage(stage), n == at}]++ })
		}
	}
}
