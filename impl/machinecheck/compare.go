package machinecheck

import (
	"errors"
	"fmt"
	"strings"

	"multipaxos/impl/batch"
)

// This file compares state machines that cannot run side by side, because they are in different
// processes or run at different times.
//
// A replica here is any place in which a machine can run, such as a child process. Each of two
// replicas replays the same Script, a list of steps, and returns a Transcript of its outputs and
// snapshots. The two transcripts must be equal. If they are not, the Cause names the rule that the
// machine has broken.

// A Script is the life of one machine.
type Script struct {
	Version uint64  // the version in which it begins; 0 means the lowest
	Initial *string // the snapshot from which it begins; nil means that of a new machine
	Steps   []Step  // its commands (Apply), queries (Read), upgrades and restores
}

// A Transcript is the result of replaying a Script.
type Transcript struct {
	Machine string   // the machine's type
	Results []Result // at the beginning, and after each step
	Failure string   // why the results end early, or ""
}

// A Result is the output of a step, and the snapshot after it.
type Result struct{ Output, State string }

// A Replica replays a script. An error means that it could not try.
type Replica func(Script) (Transcript, error)

// Replay is the Replica in this process.
func (c Checker) Replay(script Script) (Transcript, error) {
	var transcript Transcript
	if err := Watch(func(p *Progress) error {
		transcript = c.ReplayUnwatched(script, p, func() {})
		return nil
	}); err != nil {
		return Transcript{}, err
	}
	return transcript, nil
}

// ReplayUnwatched is like Replay, for a caller that watches the progress itself. It calls
// beforeStep before each step.
func (c Checker) ReplayUnwatched(script Script, p *Progress, beforeStep func()) Transcript {
	return (&session{Checker: c, progress: p}).replay(script, beforeStep)
}

// replay runs a script on a new machine. The trial t makes and records the calls; see trial.go.
func (s *session) replay(script Script, beforeStep func()) (transcript Transcript) {
	v := s.run(func(t *trial) {
		m := t.create()
		transcript.Machine = t.report.Machine
		for m.version < script.Version {
			t.begin(m, m.version+1)
		}
		if script.Initial != nil && *script.Initial != t.snapshot(m) {
			t.restore(m, Restore, m.version, *script.Initial)
		}
		state := t.snapshot(m)
		transcript.Results = append(transcript.Results, Result{State: state})

		for _, step := range script.Steps {
			var output string
			if beforeStep(); step.Kind == Restore {
				t.close(m)
				m = t.restored(Restore, m.version, state)
			} else if m.supports(step) {
				t.step(m, step)
				output = t.last().Output
			}
			state = t.snapshot(m)
			transcript.Results = append(transcript.Results, Result{output, state})
		}
	})
	if v != nil {
		transcript.Failure = v.Rule + ": " + v.Detail
	}
	return transcript
}

// Versions returns the range of versions that the machine supports.
func (c Checker) Versions() (lowest, highest uint64) {
	(&session{Checker: c, progress: new(Progress)}).run(func(t *trial) {
		lowest, highest = batch.VersionsOf(t.create().Machine)
	})
	return lowest, highest
}

// A Cause has a report's words for the one respect in which two replicas differ, such as their
// clocks.
type Cause struct {
	Rule   string    // the rule without the method's name, such as "must not read the clock"
	Hint   string    // the usual mistakes that break the rule
	Labels [2]string // the names of the two replicas
}

// A Comparison is two replicas that must agree. Both begin with the initial state of the first.
type Comparison struct {
	Cause
	First, Second Replica
	Version       uint64 // see Script
}

// ErrNoReference says that the first replica of a comparison has broken a rule by itself.
var ErrNoReference = errors.New("the state machine fails there")

// Compare returns the first difference between two replicas, or nil.
func (c Comparison) Compare(steps []Step) (*Violation, error) {
	first, err := c.First(Script{Version: c.Version, Steps: steps})
	if err != nil {
		return nil, err
	}
	if first.Failure != "" {
		reason, _, _ := strings.Cut(first.Failure, "\n")
		return nil, fmt.Errorf("%w: %s", ErrNoReference, reason)
	}
	second, err := c.Second(Script{c.Version, &first.Results[0].State, steps})
	if err != nil {
		return nil, err
	}
	return c.firstDifference(steps, first, second), nil
}

// Shrink removes the steps that are not needed for v, which is a result of comparison.Compare.
func (c Checker) Shrink(comparison Comparison, v *Violation) *Violation {
	// Shrinking ends when s.cost, which counts calls to the machine, exceeds shrinkBudget. A replay
	// in another process is charged as so many calls, for both replicas.
	const roundTrip, callsPerStep = 100, 4
	s, first := &session{Checker: c, original: v.Steps}, comparison.First
	comparison.First = func(script Script) (Transcript, error) {
		transcript, err := first(script)
		s.cost += roundTrip
		for _, r := range transcript.Results {
			s.cost += callsPerStep + 2*c.costOf(r.State)
		}
		return transcript, err
	}
	return s.shrink(func(steps []Step) *Violation {
		shorter, err := comparison.Compare(steps)
		if err != nil && !errors.Is(err, ErrNoReference) {
			s.cost += shrinkBudget // a replica is gone, so use up the budget to stop shrinking
		}
		return shorter
	}, v)
}

// firstDifference returns the first step at which two transcripts differ, as a Violation, or nil.
func (c Cause) firstDifference(steps []Step, first, second Transcript) *Violation {
	v := &Violation{Machine: first.Machine, Hint: c.Hint}
	method := "Snapshot and Restore"
	for i, want := range first.Results {
		if i > 0 {
			step := steps[i-1]
			step.Output, method = want.Output, step.method()
			v.Steps = append(v.Steps, step)
		}
		switch {
		case i == len(second.Results):
			v.Detail = fmt.Sprintf("it fails only %s: %s", c.Labels[1], second.Failure)
		case want.Output != second.Results[i].Output:
			v.Detail = difference("outputs", c.Labels, want.Output, second.Results[i].Output)
		case want.State != second.Results[i].State:
			v.Detail = difference("snapshots", c.Labels, want.State, second.Results[i].State)
			// Snapshot may be at fault too. But if it read the clock, the first results would
			// differ.
			if c != Clock && i > 0 {
				method += " and Snapshot"
			}
		default:
			continue
		}
		v.Rule = method + " " + c.Rule
		return v
	}
	return nil
}
