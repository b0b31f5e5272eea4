package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// This file replays a schedule, which is a behavior of TLC that is stored in a file, against the
// protocol's code. A schedule may be the counterexample of a deliberately flawed specification. Its
// header then says what correct code must do instead, and the verdict compares the replay with
// that.

// Outcome is the result of a replay, and the exit code of the command.
type Outcome int

// The outcomes.
const (
	Fine      Outcome = 0
	Violation Outcome = 1
	BadInput  Outcome = 2
)

// File replays the schedule in a file with the role code, and reports to w.
//
// It returns Fine if the code takes every step and the header's property holds at the end. If the
// header names a step that the code must reject, the code must instead first diverge there. It
// returns BadInput if the file is malformed, or the protocol has changed since it was written.
// Everything else is a Violation.
func File(ctx context.Context, w io.Writer, path string) Outcome {
	result, err := Run(path)
	if err != nil {
		fmt.Fprintln(w, err)
		return BadInput
	}
	fmt.Fprintf(w, "%s: %s\n", path, result.Text)
	if ctx.Err() != nil {
		return BadInput
	}
	return result.Outcome
}

// A Result is the verdict on a schedule.
type Result struct {
	Outcome Outcome
	Text    string

	// Cause names the action that the code takes differently, or the property that it violates. It
	// is empty unless one of those makes the Outcome a Violation.
	Cause string
}

// Run is like [File], but returns the verdict. An error means that the file cannot be read.
func Run(path string) (Result, error) {
	file, err := os.Open(path)
	if err != nil {
		return Result{}, err
	}
	defer file.Close()
	h, b, err := ReadSchedule(path, file)
	if err != nil {
		return Result{}, err
	}
	return replaySchedule(h, b), nil
}

// replaySchedule replays a behavior, and compares the result with what its header expects.
func replaySchedule(h Header, b *Behaviour) Result {
	result := func(outcome Outcome, format string, args ...any) Result {
		return Result{Outcome: outcome, Text: fmt.Sprintf(format, args...)}
	}
	violated, err := b.findViolation(&h.Model, h.Property)
	mismatch, diverged := errors.AsType[*Mismatch](err)
	// h.Refuses is the step that correct code must reject, or 0. h.Plant names the planted bug with
	// which the code would follow a flawed specification.
	switch {
	case diverged && h.Refuses > 0 && mismatch.Step == h.Refuses:
		return result(Fine, "the code rejects step %d of %d, as expected\n%v", mismatch.Step, h.Steps, err)
	case diverged && h.Model.hasEarlierRoles:
		return result(BadInput,
			"the schedule was written by an earlier release, whose roles took step %d differently\n%v",
			mismatch.Step, err)
	case diverged:
		return Result{Outcome: Violation, Text: err.Error(), Cause: mismatch.Action}
	case err != nil:
		return result(BadInput, "%v", err)
	case violated != "":
		text := fmt.Sprintf("the code takes all %d steps, and then violates %s: %s", h.Steps, h.Property, violated)
		return Result{Outcome: Violation, Text: text, Cause: h.Property}
	case h.Plant != "" && h.Refuses == 0:
		return result(Fine, "the code takes all %d steps, and %s holds, as expected", h.Steps, h.Property)
	case h.Refuses > 0:
		return result(Violation, "the code should reject step %d, but takes all %d steps", h.Refuses, h.Steps)
	}
	return result(Fine, "the code takes all %d steps", h.Steps)
}

// findViolation replays a behavior to its end, and describes how the code then violates the
// property. It returns "" if the property holds.
func (b *Behaviour) findViolation(m *Model, property string) (string, error) {
	p, err := newPlayer(m, b.Name, &b.First)
	if err != nil {
		return "", err
	}
	before := p.world // the cluster's state before the last step, for a property of steps
	for i := range b.Steps {
		before = p.world
		if _, err := p.play(b.Steps[i].Event, &b.Steps[i].State); err != nil {
			return "", err
		}
	}
	return p.world.describeViolation(p.cluster, property, before), nil
}
