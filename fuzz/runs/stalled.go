package runs

import (
	"errors"
	"fmt"
	"os"

	"multipaxos/impl/sim"
	"multipaxos/internal/system/stall"
)

// A bug can make a node loop forever within one step. The simulator's watchdog notices that and
// gives up, so the run has no Outcome. This file turns the watchdog's error into one that tells the
// user how to reproduce the loop. A run from a seed has a command for that. A run from acts or
// choices exists only in memory, so it is first written to a temporary file.

// Stalled is the error of a run in which a step does not return.
type Stalled struct {
	Run     string       // names the run
	Command string       // reproduces it
	Cause   *stall.Error // the watchdog's report

	before       *Outcome // the run up to that step, or nil if its trace is incomplete
	skippedCalls int      // see sim.Result.SkippedCalls
}

func (s *Stalled) Error() string {
	return fmt.Sprintf("%s: %v\nreproduce it with\n  %s", s.Run, s.Cause, s.Command)
}

func (s *Stalled) Unwrap() error { return s.Cause }

// wrapStall wraps err in a *Stalled if it reports a step that does not return.
func (r Run) wrapStall(err error, result sim.Result, before *Outcome) error {
	if cause, ok := errors.AsType[*stall.Error](err); ok {
		return &Stalled{Run: fmt.Sprintf("seed %d", r.Seed), Command: r.Command(), Cause: cause,
			before: before, skippedCalls: result.SkippedCalls}
	}
	return err
}

// saveActs saves the acts that lead to the step. It takes them from the Scheduler, if that has
// recorded them.
func (s *Stalled) saveActs(r Run, scheduler sim.Scheduler) error {
	if recorder, ok := scheduler.(interface{ Acts() []sim.Act }); ok {
		r.Acts = recorder.Acts()
	}
	r.Operations -= s.skippedCalls
	return s.save("a schedule", r)
}

// save writes the run to a temporary file, and makes s name that.
func (s *Stalled) save(name string, r Run) error {
	f, err := os.CreateTemp("", "endless-*.txt")
	if err != nil {
		return errors.Join(s, err)
	}
	_, err = f.WriteString(r.String())
	s.Run = name
	s.Command = CommandToReplay(f.Name())
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(s, err)
	}
	return s
}
