package stepper

import (
	"errors"
	"fmt"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// This file takes the writes of each step to the disk.
//
// Invariants:
//   - The gate is closed whenever the log has a write that is not synced.
//   - The journal is flushed before the log is synced, so a killed process leaves a journal with
//     every step that the log holds. The journal is not synced, and may end early after an error.

// write ends each step: it appends the step's writes to the log, and returns the step's effects.
func (s *Stepper) write() *paxos.Out {
	if s.config.AfterStep != nil {
		s.config.AfterStep()
	}
	if len(s.out.Writes) > 0 {
		before := s.log.Durable()
		s.Fail(assertWrites(&before, s.out.Writes))
	}
	if s.Err() != nil {
		return s.newOut()
	}

	// The output of earlier steps does not depend on these writes. The followers therefore get a
	// proposal before the leader syncs its own vote.
	if len(s.out.Writes) > 0 && s.gate.IsOpen() {
		s.Flush()
	}
	s.gate.Step(&s.out)
	s.log.Append(s.out.Writes)

	// A message that claims more than the log holds must stop the member before it is queued.
	if len(s.out.Messages) > 0 {
		after := s.log.Durable()
		if s.Fail(assertStored(&after, s.out.Messages)); s.err != nil {
			return s.newOut()
		}
	}
	return &s.out
}

// Sync makes the turn's writes durable, with at most one fsync. It returns how long that took, and
// the node's votes for its own proposals, which the caller may now pass to Receive.
//
// After an error, the caller must stop the member. The gate stays closed, because the queued output
// reports votes that may be lost.
func (s *Stepper) Sync() (took time.Duration, ownVotes []paxos.Accepted, err error) {
	s.out.Reset() // it may refer to a whole snapshot
	s.flushJournal()
	if s.gate.IsOpen() {
		return 0, nil, nil
	}

	start := s.config.Clock()
	err = s.log.Sync()
	ownVotes = s.gate.Synced(err == nil)
	if err != nil {
		return 0, nil, fmt.Errorf("%w: %w", base.ErrDisk, err)
	}
	return s.config.Clock().Sub(start), ownVotes, nil
}

// IsSynced reports whether output may leave. It also asks the log itself, in case the gate has
// missed a write.
func (s *Stepper) IsSynced() bool { return s.gate.IsOpen() && s.log.Unsynced() == 0 }

// Rotate makes the next Sync begin a segment of the log. Output waits for that as for a write.
func (s *Stepper) Rotate() {
	s.log.Rotate()
	s.gate.RequireSync()
}

// IsRecording reports whether there is a journal that has not ended.
func (s *Stepper) IsRecording() bool { return s.journal != nil }

// flushJournal keeps the journal ahead of the disk and the network. After an error, the member
// continues without a journal.
func (s *Stepper) flushJournal() {
	if err := s.journal.Flush(); err != nil {
		s.env.Log.Warn("nothing more is recorded", "reason", err)
		s.endJournal()
	}
}

func (s *Stepper) endJournal() {
	_ = s.journal.Close() // the reason for the end matters more
	s.journal = nil
}

// Close closes the log and the journal.
func (s *Stepper) Close() error { return errors.Join(s.log.Close(), s.journal.Close()) }
