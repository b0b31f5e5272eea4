package fullsim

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
	Flushing        Stage = "flushing"         // it syncs its own votes in the background
	Streaming       Stage = "streaming"        // it has more in flight than its smallest window
	Leading         Stage = "leading"          // it reports that it leads
	Applying        Stage = "applying"         // its state machine runs in the background
	Quarantined     Stage = "quarantined"      // it knows that its state differs
)

var stages = []Stage{Fetching, Restoring, CatchingUp, Pinned, Checkpointing, CheckpointReady, RefusingVotes,
	Campaigning, Reconfiguring, Comparing, Reading, Removing, Transferring, Upgrading, Flushing, Streaming, Leading,
	Applying, Quarantined}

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

// A stageSet has bit i set for stages[i].
type stageSet uint32

func (set stageSet) has(stage Stage) bool { return set>>slices.Index(stages, stage)&1 == 1 }

func (set stageSet) all(yield func(Stage) bool) {
	for i, stage := range stages {
		if set>>i&1 == 1 && !yield(stage) {
			return
		}
	}
}

// observeStages is called after each iteration of a server's event loop. It wakes the faults that
// wait for one of its stages, and counts the pairs that each new stage makes.
func (w *world) observeStages(s *server) {
	before := s.stages
	s.stages = 0
	add := func(stage string) { s.stages |= 1 << slices.Index(stages, Stage(stage)) }
	s.probe.Stages(add)
	if _, idle := s.probe.Machine(); !idle && s.status.Joined {
		add(string(Applying))
	}
	if s.status.Leads {
		add(string(Leading))
	}
	if s.status.Quarantined {
		add(string(Quarantined))
	}
	for _, waiter := range w.stageWaiters {
		if waiter.found == nil && s.stages.has(waiter.stage) {
			waiter.found = s.node
			waiter.process.wake(0)
		}
	}
	for ended := range (before &^ s.stages).all {
		s.comparesSlowly = s.comparesSlowly || ended == Comparing && w.now > s.checksumAt+time.Second
	}
	for begun := range (s.stages &^ before).all {
		switch begun {
		case Checkpointing:
			s.checkpointAt, s.forkedAt = s.turnAt, s.earlierLogBytes
		case Comparing:
			s.checksumAt = s.turnAt
		}
		for _, n := range w.nodes {
			if !n.running() {
				continue
			}
			for other := range n.server.stages.all {
				if n != s.node || other != begun {
					w.stats.Pairs[Pair{min(begun, other), max(begun, other), n == s.node}]++
				}
			}
		}
	}
}

// A Pair says that two stages were in progress at once, at one node or at two. First sorts first.
type Pair struct {
	First, Second Stage
	SameNode      bool
}

// An Overlap says that a fault has begun while its node, or another one, was in a stage.
type Overlap struct {
	Kind     Kind
	Stage    Stage
	SameNode bool
}

func (w *world) countOverlaps(kind Kind, at *node) {
	for _, n := range w.nodes {
		if n.running() {
			for stage := range n.server.stages.all {
				w.stats.Overlaps[Overlap{kind, stage, n == at}]++
			}
		}
	}
}
