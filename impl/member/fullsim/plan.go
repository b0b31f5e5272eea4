package fullsim

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// These types describe a run. `go doc -all ./impl/internal/fullsim/plan` explains their fields and
// values.
type (
	Options      = plan.Options      // the cluster, its clients and its faults
	SnapshotMode = plan.SnapshotMode // how the state machine takes snapshots
	Load         = plan.Load         // calls that arrive at a given rate
	LoadResult   = plan.LoadResult   // the figures of a Load
	Users        = plan.Users        // the callers of an ordinary service
	UserGroup    = plan.UserGroup    // some of them, with calls of one kind
	UsersResult  = plan.UsersResult  // the figures of Users
	Fault        = plan.Fault        // a failure, an operator's action or a mistake
	Kind         = plan.Kind         // the kind of a Fault
	Stage        = plan.Stage        // a part of a long operation at one member
	Interruption = plan.Interruption // a fault that waits for a combination of stages and queues
	Result       = plan.Result       // the statistics of a run
	Overlap      = plan.Overlap      // a fault that began during a stage
	Pair         = plan.Pair         // two stages that were in progress at once
	Excuse       = plan.Excuse       // a reason not to check a clause of a property
	Violation    = plan.Violation    // a property that a run has broken
	Enumeration  = plan.Enumeration  // the interruptions that runs offer, in order
)

// Random returns the options that a seed names. Those of every tenth seed are small and traceable.
func Random(seed uint64) Options { return plan.Random(seed) }

// Draw draws the options of a run.
func Draw(c sim.Chooser, seed uint64) Options { return plan.Draw(c, seed) }

// Parse reads options in JSON.
func Parse(text string) (Options, error) { return plan.Parse(text) }

// Machine is the name of the state machine of simulated members, for checks of their journals.
const Machine = env.MachineName

// NewMachine returns the state machine of simulated members.
func NewMachine() paxos.Machine { return env.DetachedMachine() }

// The snapshot modes.
const (
	Forked   = plan.Forked
	Streamed = plan.Streamed
	Viewed   = plan.Viewed
	Blocking = plan.Blocking
)

// The kinds of fault.
const (
	Kill          = plan.Kill
	Power         = plan.Power
	Race          = plan.Race
	Pause         = plan.Pause
	Freeze        = plan.Freeze
	Cut           = plan.Cut
	Deaf          = plan.Deaf
	Mute          = plan.Mute
	Sever         = plan.Sever
	OneWay        = plan.OneWay
	Partition     = plan.Partition
	Lossy         = plan.Lossy
	Filter        = plan.Filter
	Strand        = plan.Strand
	Slow          = plan.Slow
	Hang          = plan.Hang
	Full          = plan.Full
	Tight         = plan.Tight
	IOError       = plan.IOError
	Lose          = plan.Lose
	Flip          = plan.Flip
	Unlink        = plan.Unlink
	Truncate      = plan.Truncate
	Diverge       = plan.Diverge
	Halt          = plan.Halt
	Stall         = plan.Stall
	SnapshotError = plan.SnapshotError
	SlowSnapshot  = plan.SlowSnapshot
	SlowRestore   = plan.SlowRestore
	Erase         = plan.Erase
	Stop          = plan.Stop
	Transfer      = plan.Transfer
	Leave         = plan.Leave
	Grow          = plan.Grow
	Upgrade       = plan.Upgrade
	Rollback      = plan.Rollback
	Backup        = plan.Backup
	Restore       = plan.Restore
	Salvage       = plan.Salvage
	Rebuild       = plan.Rebuild
	Unmount       = plan.Unmount
	Misstart      = plan.Misstart
	Retire        = plan.Retire
	Misconfigure  = plan.Misconfigure
	Inspect       = plan.Inspect
	Foreign       = plan.Foreign
	Move          = plan.Move
	Learn         = plan.Learn
	Promote       = plan.Promote
	StaleRemove   = plan.StaleRemove
	Replace       = plan.Replace
	Decommission  = plan.Decommission
	Rotate        = plan.Rotate
	Crowd         = plan.Crowd
	Hoard         = plan.Hoard
	Flood         = plan.Flood
	Burst         = plan.Burst
	Saturate      = plan.Saturate
	ForgeKey      = plan.ForgeKey
	ReuseKey      = plan.ReuseKey
	Misuse        = plan.Misuse
	StoreCrash    = plan.StoreCrash
	StoreError    = plan.StoreError
	StoreFull     = plan.StoreFull
	SetBack       = plan.SetBack
	EmptyStore    = plan.EmptyStore
	SwapStore     = plan.SwapStore
	MoveToStore   = plan.MoveToStore

	UnreadableStore = plan.UnreadableStore
)

// The stages.
const (
	Fetching        = plan.Fetching
	Restoring       = plan.Restoring
	CatchingUp      = plan.CatchingUp
	Pinned          = plan.Pinned
	Checkpointing   = plan.Checkpointing
	CheckpointReady = plan.CheckpointReady
	RefusingVotes   = plan.RefusingVotes
	Campaigning     = plan.Campaigning
	Reconfiguring   = plan.Reconfiguring
	Comparing       = plan.Comparing
	Reading         = plan.Reading
	Removing        = plan.Removing
	Transferring    = plan.Transferring
	Upgrading       = plan.Upgrading
	Flushing        = plan.Flushing
	Streaming       = plan.Streaming
	Leading         = plan.Leading
	Applying        = plan.Applying
	Quarantined     = plan.Quarantined
	Learning        = plan.Learning
	Committing      = plan.Committing
)
