package plan

import "slices"

// Faults at independent times seldom hit a short stage of a long operation. A fault with Fault.When
// therefore waits for its stage, and often for up to three more round trips.

// A Stage is a part of a long operation at one member.
type Stage string

// The stages.
const (
	Fetching        Stage = "fetching"         // it fetches a snapshot in chunks
	Restoring       Stage = "restoring"        // it restores a peer's snapshot
	CatchingUp      Stage = "catching-up"      // it has restored one, and applies the decisions after it
	Pinned          Stage = "pinned"           // it keeps its log for such a peer
	Checkpointing   Stage = "checkpointing"    // it writes the snapshot of a checkpoint
	CheckpointReady Stage = "checkpoint-ready" // it no longer occurs, but old options may name it
	RefusingVotes   Stage = "refusing-votes"   // it has too many votes that it has not applied
	Campaigning     Stage = "campaigning"      // it runs phase 1
	Reconfiguring   Stage = "reconfiguring"    // the voters have changed since its last checkpoint
	Comparing       Stage = "comparing"        // it computes the checksum of its state
	Reading         Stage = "reading"          // it has a quorum read in flight
	Removing        Stage = "removing"         // a call of Remove waits there
	Transferring    Stage = "transferring"     // a leadership transfer waits there
	Upgrading       Stage = "upgrading"        // a call of Upgrade waits there
	Flushing        Stage = "flushing"         // it leads, and has proposals in flight
	Streaming       Stage = "streaming"        // it has more in flight than its smallest window
	Leading         Stage = "leading"          // it reports that it leads
	Applying        Stage = "applying"         // its state machine runs in the background
	Quarantined     Stage = "quarantined"      // it knows that its state differs
	Learning        Stage = "learning"         // it has joined, and has never had a vote
	Committing      Stage = "committing"       // its store commits
)

// Stages lists the stages that occur.
var Stages = slices.Concat(commonStages, []Stage{Committing})

// commonStages are those that need no store.
var commonStages = []Stage{Fetching, Restoring, CatchingUp, Pinned, Checkpointing, RefusingVotes,
	Campaigning, Reconfiguring, Comparing, Reading, Removing, Transferring, Upgrading, Flushing, Streaming, Leading,
	Applying, Quarantined, Learning}
