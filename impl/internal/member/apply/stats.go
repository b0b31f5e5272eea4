package apply

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Stats describe an Applier.
type Stats struct {
	Held, HeldBytes int        // the decisions that wait for the state machine
	LastHeld        paxos.Slot // the highest of their slots, or 0
	DeferredTimers  int
	BusySince       time.Time // when the running job started; zero if there is none
	ProgressAt      time.Time // like BusySince, but renewed by each batch, and throughout a timely checkpoint
	SlowJobs        uint64    // jobs that took at least a leader timeout
	Panics          uint64

	// These describe the state machine as of the last job.
	Version         uint64
	SessionProtocol int
}

// Stats returns the current statistics.
func (a *Applier) Stats() Stats {
	s := Stats{
		Held: a.held.Len(), HeldBytes: a.heldBytes, LastHeld: a.held.Last(), DeferredTimers: len(a.timers),
		SlowJobs: a.slowJobs, Panics: a.panics.count, Version: a.version, SessionProtocol: a.sessionProtocol,
	}
	if a.job != nil {
		s.BusySince = a.job.startedAt
		s.ProgressAt = s.BusySince.Add(time.Duration(a.job.progress.Load()))
		if a.job.Checkpoints() && a.env.Since(s.BusySince) < a.env.Scaled(base.CheckpointTimeout) {
			s.ProgressAt = a.env.Now
		}
	}
	return s
}

// IsCommitting reports whether the running job commits a store.
func (a *Applier) IsCommitting() bool { return a.job != nil && a.job.Commits() }

// LastCommit returns the slot of a store's last commit and the size of its store.Mark, as of the
// last job. Without a store, it returns zeros.
func (a *Applier) LastCommit() (slot paxos.Slot, markSize int) { return a.committed, a.markSize }

// LastDuration returns how long the last job took.
func (a *Applier) LastDuration() time.Duration { return a.lastDuration }

// LastBatchTime returns how long the state machine took for the batch that the node has last applied.
func (a *Applier) LastBatchTime() time.Duration { return a.live.lastTook }

// Machine returns the application's state machine, which a job may be using.
func (a *Applier) Machine() paxos.StateMachine { return a.live.Inner() }
