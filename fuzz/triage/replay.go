package triage

import (
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/sim"
)

// Replay runs a saved run or a schedule on the protocol of this program, and reports whether that
// fails. It is meant for a reader who tries a fix.
//
// A schedule selects events by their position, so after a change of the protocol it may pass only
// because it no longer reaches the bug. A saved run also has the events, and that is an error.
func Replay(path string) (report string, failed bool, err error) {
	saved, again, err := recordAgain(path)
	if err != nil {
		return "", false, err
	}
	if again.Failure != "" {
		if o, err := saved.Repro.Run(nil); err != nil {
			return "", false, err
		} else if broken := CheckMachine(o); broken != nil {
			return broken.Error() + "\n", true, nil
		}
		return again.Verdicts + Code(again) + verdicts(again), true, nil
	}

	if s := saved.Repro.Schedule; s != nil && s.Probe != nil {
		o, err := s.Run(nil)
		if err != nil {
			return "", false, err
		}
		if o.Probed == nil || o.Probed.Majority == 0 {
			return "", false, fmt.Errorf("%s: no verdict: the probe's caller has no connected majority; search again", path)
		}
	}
	if differs, wrong := firstOtherEvent(saved.Trace, again.Trace), saved.WrongStep.Event; differs < wrong {
		return "", false, fmt.Errorf("%s: no verdict: the run passes, but already event %d differs from the saved one, "+
			"and the first wrong step was event %d; search again", path, differs, wrong)
	}
	return again.Verdicts, false, nil
}

// recordAgain reads a saved run or a schedule, and runs it on the protocol of this program.
func recordAgain(path string) (saved, again *savedrun.File, err error) {
	saved = &savedrun.File{}
	if filepath.Ext(path) == ".txtar" {
		saved, err = savedrun.Read(path)
	} else {
		saved.Repro, err = runs.ReadRepro(path)
	}
	if err != nil {
		return nil, nil, err
	}
	again, err = savedrun.New(saved.Title, "", saved.Found, saved.Repro)
	return saved, again, err
}

// firstOtherEvent returns the first event in which two traces differ. A long trace is truncated, so
// if one ends before that, the result is above all events.
func firstOtherEvent(a, b string) int {
	was, is := strings.Split(strings.TrimSpace(a), "\n"), strings.Split(strings.TrimSpace(b), "\n")
	for event := 1; event < min(len(was), len(is)); event++ { // the header is line 0
		if was[event] != is[event] {
			return event
		}
	}
	return math.MaxInt
}

// Unshrunk returns a text from which Replay repeats a run.
func Unshrunk(o *runs.Outcome) (string, error) {
	if o.Schedule != nil {
		return o.Schedule.String(), nil
	}
	r, err := ReproOf(o)
	if err != nil {
		return "", err
	}
	return r.Text()
}

// ReproOf returns the schedule of a run, or else the random choices of its seed. A schedule always
// ends with the recovery, even if the walk that it records has stopped before that.
func ReproOf(o *runs.Outcome) (runs.Repro, error) {
	if o.Schedule != nil {
		return runs.Repro{Schedule: o.Schedule}, nil
	}
	s, seeded := o.Simulation, sim.Seeded(o.Seed)
	if s.Swarm {
		s.Faults, s.Swarm = sim.Swarm(seeded), false
	}
	choices := &sim.Recording{Chooser: seeded}
	_, err := s.RunWith(choices, nil, nil)
	return runs.Repro{Simulation: s, Choices: choices.Choices}, err
}
