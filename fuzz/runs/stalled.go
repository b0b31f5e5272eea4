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
// user how to reproduce the loop. A simulation has a command for that. A run that is given by its
// choices, such as a Schedule, exists only in memory, so it is first written to a temporary file.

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
func (s Simulation) wrapStall(err error, result sim.Result, before *Outcome) error {
	if cause := (*stall.Error)(nil); errors.As(err, &cause) {
		return &Stalled{Run: fmt.Sprintf("seed %d", s.Seed), Command: s.Command(), Cause: cause,
			before: before, skippedCalls: result.SkippedCalls}
	}
	return err
}

// saveSchedule saves the schedule that leads to the step. A search makes its scheduling choices, or
// acts, as it goes, so saveSchedule takes them from the Scheduler if that has a method Acts.
func (s *Stalled) saveSchedule(schedule Schedule, scheduler sim.Scheduler) error {
	if recorder, ok := scheduler.(interface{ Acts() []sim.Act }); ok {
		schedule.Acts = recorder.Acts()
	}
	schedule.Operations -= s.skippedCalls
	return s.save("a schedule", schedule.String())
}

// save writes a temporary file for a replay, and makes s name it.
func (s *Stalled) save(run, text string) error {
	f, err := os.CreateTemp("", "endless-*.txt")
	if err != nil {
		return errors.Join(s, err)
	}
	_, err = f.WriteString(text)
	s.Run, s.Command = run, CommandToReplay(f.Name())
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(s, err)
	}
	return s
}
