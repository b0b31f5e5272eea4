// Package machinecheck checks the rules of a state machine, without a cluster.
//
// A cluster shows a broken rule only by chance, and then as a wrong step of the protocol. Here, two
// machines execute the same commands side by side. One of them is also disturbed in one way that
// must make no difference: it answers more queries, say, or is restored from its snapshot. If the
// two differ, the steps are shrunk to the few that are needed, and the disturbance that remains
// names the rule.
//
// Only snapshots and outputs are compared, so a machine may keep caches. No verdict depends on
// speed, apart from that on a call that does not return.
package machinecheck

import (
	"multipaxos/impl/paxos"
)

// A Checker checks one type of state machine. Only New is required.
type Checker struct {
	New func() paxos.Machine

	// Invariant judges each command, given the states around it.
	Invariant func(before, after paxos.Machine, command, output string) error
	// Model returns the index of the first step whose output is wrong, or -1. It describes the
	// machine's highest version, and sees only commands and queries.
	Model func(steps []Step) int

	Reused   bool // Restore is also called on a state that is in use
	NoPanics bool // a panic in Apply or Read is a violation, and not an output

	// RestoredInvariant also shows restored machines to the Invariant, which must then read only
	// what is replicated. Reopen, if not nil, restarts a machine whose state is on disk, so that
	// the Invariant sees reopened machines too.
	RestoredInvariant bool
	Reopen            func(paxos.Machine)

	// WaitForClock lets Check sleep for up to a second, to find a machine that reads the time in
	// whole seconds. Package replicas finds more, on fake clocks.
	WaitForClock bool

	Name string // Name replaces the machine's type in a report.

	// SnapshotCost is the extra cost of a Snapshot that writes to a disk, counted in calls.
	// Shrinking ends when its calls have cost too much.
	SnapshotCost int
}

// A Step is something that happens to a state machine.
type Step struct {
	Kind   Kind
	Input  string
	Output string // set in the steps of a Violation and those for the Model
	State  string // the snapshot after it, if two machines have given different responses
}

// Kind is the kind of a Step.
type Kind uint8

// The steps that all replicas take.
const (
	Apply   Kind = iota
	Read         // skipped if the machine is no paxos.Reader
	Upgrade      // begins the next version, if there is one

	// The disturbances, which only one of the two machines sees.
	extraRead     // it answers one more query
	skipSnapshots // from here on, only its last state is looked at
	Restore       // it is replaced by a new machine with its snapshot
	restoreFrom   // the same, from a reader
	pause         // it misses the steps until the next catchUp
	catchUp       // it restores the other's snapshot
	catchUpFrom   // the same, from a reader
	rewind        // it restores the first snapshot of this version, and then catches up
	freeze        // its state is captured, and written some steps later
	reopen        // see Checker.Reopen
)

// isDisturbance reports whether only one of two machines sees the step.
func (s Step) isDisturbance() bool { return s.Kind > Upgrade }

// Check checks all rules on a sequence of steps. It returns a *Violation, or the error of [Watch].
func (c Checker) Check(steps []Step) error { return c.watch((*session).check, steps) }

// CheckResults is like Check, but only for panics, the Invariant and the Model.
func (c Checker) CheckResults(steps []Step) error { return c.watch((*session).checkResults, steps) }

func (c Checker) watch(check func(*session, []Step) *Violation, steps []Step) error {
	return Watch(func(p *Progress) error {
		if v := check(&session{Checker: c, progress: p, original: steps}, steps); v != nil {
			return v
		}
		return nil
	})
}

// A session is one call of Check. Its cost limits how long shrinking goes on.
type session struct {
	Checker
	progress *Progress
	original []Step  // the steps before any shrinking
	initial  *string // the snapshot of the first machine
	cost     int     // the cost so far: one for each call, and one for each kB of a snapshot
}

// An experiment returns the first violation in some steps, or nil.
type experiment func([]Step) *Violation

func (s *session) check(steps []Step) *Violation {
	// Each rule is checked before those whose experiments rely on it.
	if v := s.tryAndShrink(s.checkAlone, steps); v != nil {
		return v
	}
	if v := s.checkClock(steps); v != nil {
		return v
	}
	// disturb returns a list of steps for each kind of disturbance.
	for _, disturbed := range s.disturb(steps) {
		if v := s.sideBySide(disturbed); v != nil {
			return s.explain(v)
		}
	}
	return s.checkResults(steps)
}

func (s *session) checkResults(steps []Step) *Violation {
	for _, try := range []experiment{s.checkPanics, s.checkInvariant, s.checkModel} {
		if v := s.tryAndShrink(try, steps); v != nil {
			return v
		}
	}
	return s.checkRestoredInvariant(steps)
}

// Go iterates over a small map in the same order up to seven times in eight. These are the numbers
// of attempts with which to look for such randomness.
const (
	quickAttempts    = 12
	thoroughAttempts = 100
)

// explain shrinks a difference between two machines. A machine that is not deterministic can fail in
// any experiment, so it rules that out before it blames a disturbance.
func (s *session) explain(v *Violation) *Violation {
	// The thorough test for randomness is costly, so it runs on steps that are already shrunk.
	for _, attempts := range []int{quickAttempts, thoroughAttempts} {
		plain := undisturbed(v.Steps)
		if random := repeated(s.sideBySide, attempts)(plain); random != nil {
			return s.shrink(repeated(s.sideBySide, quickAttempts), random)
		}
		v = s.shrink(s.sideBySide, v)
	}
	return v
}

func undisturbed(steps []Step) (plain []Step) {
	for _, step := range steps {
		if !step.isDisturbance() {
			plain = append(plain, step)
		}
	}
	return plain
}

// repeated returns an experiment that tries up to attempts times, for a failure that occurs only by
// chance.
func repeated(try experiment, attempts int) experiment {
	return func(steps []Step) (v *Violation) {
		for i := 0; i < attempts && v == nil; i++ {
			v = try(steps)
		}
		return v
	}
}

// tryAndShrink runs an experiment, and shrinks its violation, if there is one.
func (s *session) tryAndShrink(try experiment, steps []Step) *Violation {
	if v := try(steps); v != nil {
		return s.shrink(try, v)
	}
	return nil
}
