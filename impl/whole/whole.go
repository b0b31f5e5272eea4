// Package whole is an implementation detail that forwards to package fullsim, which had this name.
//
// Deprecated: Use multipaxos/impl/fullsim.
package whole

import (
	"multipaxos/impl/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// These are the types of package fullsim.
type (
	Fault        = fullsim.Fault
	Kind         = fullsim.Kind
	Options      = fullsim.Options
	Overlap      = fullsim.Overlap
	Pair         = fullsim.Pair
	Result       = fullsim.Result
	SnapshotMode = fullsim.SnapshotMode
	Stage        = fullsim.Stage
	Violation    = fullsim.Violation
)

// These are the constants of package fullsim.
const (
	Machine         = fullsim.Machine
	Kill            = fullsim.Kill
	Power           = fullsim.Power
	Race            = fullsim.Race
	Pause           = fullsim.Pause
	Cut             = fullsim.Cut
	Deaf            = fullsim.Deaf
	Mute            = fullsim.Mute
	Sever           = fullsim.Sever
	Lossy           = fullsim.Lossy
	Filter          = fullsim.Filter
	Strand          = fullsim.Strand
	Slow            = fullsim.Slow
	Hang            = fullsim.Hang
	Full            = fullsim.Full
	Tight           = fullsim.Tight
	IOError         = fullsim.IOError
	Lose            = fullsim.Lose
	Flip            = fullsim.Flip
	Unlink          = fullsim.Unlink
	Truncate        = fullsim.Truncate
	Diverge         = fullsim.Diverge
	Halt            = fullsim.Halt
	Stall           = fullsim.Stall
	SnapshotError   = fullsim.SnapshotError
	SlowSnapshot    = fullsim.SlowSnapshot
	SlowRestore     = fullsim.SlowRestore
	Erase           = fullsim.Erase
	Stop            = fullsim.Stop
	Transfer        = fullsim.Transfer
	Leave           = fullsim.Leave
	Grow            = fullsim.Grow
	Convert         = fullsim.Convert
	Upgrade         = fullsim.Upgrade
	Rollback        = fullsim.Rollback
	Backup          = fullsim.Backup
	Restore         = fullsim.Restore
	Salvage         = fullsim.Salvage
	Rebuild         = fullsim.Rebuild
	Unmount         = fullsim.Unmount
	Misstart        = fullsim.Misstart
	Retire          = fullsim.Retire
	Misconfigure    = fullsim.Misconfigure
	Inspect         = fullsim.Inspect
	Foreign         = fullsim.Foreign
	Move            = fullsim.Move
	Learn           = fullsim.Learn
	Promote         = fullsim.Promote
	StaleRemove     = fullsim.StaleRemove
	Crowd           = fullsim.Crowd
	Hoard           = fullsim.Hoard
	Flood           = fullsim.Flood
	ForgeKey        = fullsim.ForgeKey
	ReuseKey        = fullsim.ReuseKey
	Misuse          = fullsim.Misuse
	Forked          = fullsim.Forked
	Streamed        = fullsim.Streamed
	Blocking        = fullsim.Blocking
	Fetching        = fullsim.Fetching
	Restoring       = fullsim.Restoring
	CatchingUp      = fullsim.CatchingUp
	Pinned          = fullsim.Pinned
	Checkpointing   = fullsim.Checkpointing
	CheckpointReady = fullsim.CheckpointReady
	RefusingVotes   = fullsim.RefusingVotes
	Campaigning     = fullsim.Campaigning
	Reconfiguring   = fullsim.Reconfiguring
	Comparing       = fullsim.Comparing
	Reading         = fullsim.Reading
	Removing        = fullsim.Removing
	Transferring    = fullsim.Transferring
	Upgrading       = fullsim.Upgrading
	Flushing        = fullsim.Flushing
	Streaming       = fullsim.Streaming
	Leading         = fullsim.Leading
	Applying        = fullsim.Applying
	Quarantined     = fullsim.Quarantined
)

// Check calls [fullsim.Check].
func Check(w workload.Workload, seeds int) error { return fullsim.Check(w, seeds) }

// NewMachine calls [fullsim.NewMachine].
func NewMachine() paxos.Machine { return fullsim.NewMachine() }

// Draw calls [fullsim.Draw].
func Draw(c sim.Chooser, seed uint64) Options { return fullsim.Draw(c, seed) }

// Parse calls [fullsim.Parse].
func Parse(text string) (Options, error) { return fullsim.Parse(text) }

// Random calls [fullsim.Random].
func Random(seed uint64) Options { return fullsim.Random(seed) }

// Run calls [fullsim.Run].
func Run(o Options) (Result, error) { return fullsim.Run(o) }

// Shrink calls [fullsim.Shrink].
func Shrink(v *Violation, runs int) *Violation { return fullsim.Shrink(v, runs) }
