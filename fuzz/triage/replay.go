package triage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
)

// This file replays a failing run on an edited protocol, for make try REPLAY=FILE.
//
// Someone who has edited the protocol replays a failing run to learn whether the edit fixes it. If
// the run still fails, the answer is no. A pass is harder to trust. A saved act selects its event
// by its position among the pending ones, so an edit that adds or removes one message changes all
// later events. The run may then pass only because it no longer reaches the bug.
//
// A saved run also has the trace of the failure. Its replay counts as a pass only if it repeats
// that trace up to the wrong step.

// Replay runs a saved run or a schedule on the protocol of this program, and reports whether it
// fails. It returns an error if the run passes for a reason that says nothing about the bug.
func Replay(path string) (report string, failed bool, err error) {
	saved, rerun, err := readAndRerun(path)
	if err != nil {
		return "", false, err
	}
	if rerun.Failure != "" {
		return describeFailure(rerun), true, nil
	}

	if err := cmp.Or(checkProbeHasMajority(rerun.Outcome()), checkReachesWrongStep(saved, rerun)); err != nil {
		return "", false, fmt.Errorf("%s: no verdict: %w; search again", path, err)
	}
	return rerun.Verdicts, false, nil
}

// readAndRerun reads a saved run or a schedule, and records a new run of it. For a schedule, saved
// has only the Run, the choices that repeat the run.
func readAndRerun(path string) (saved, rerun *savedrun.File, err error) {
	saved = &savedrun.File{}
	if filepath.Ext(path) == ".txtar" {
		saved, err = savedrun.Read(path)
	} else {
		saved.Run, err = runs.ReadRun(path)
	}
	if err != nil {
		return nil, nil, err
	}
	rerun, err = savedrun.New(saved.Title, "", saved.Found, saved.Run)
	if err == nil && rerun.Failure == "" && saved.Run.HarmOnly {
		// With HarmOnly, a run ignores broken invariants until clients suffer. Clients no longer
		// do, so run it again with all invariants.
		strict := saved.Run
		strict.HarmOnly = false
		rerun, err = savedrun.New(saved.Title, "", saved.Found, strict)
	}
	return saved, rerun, err
}

// describeFailure returns the report on a failing run. The checkers trust the state machine, so if
// that is wrong, the report names it instead of blaming the protocol.
func describeFailure(file *savedrun.File) string {
	if err := CheckMachine(file.Outcome()); err != nil {
		return err.Error() + "\n"
	}
	return file.Verdicts + Code(file) + summarize(file)
}

// checkProbeHasMajority returns an error if the run's probe could not fail. A call need
// not be answered at a node that cannot reach a majority.
func checkProbeHasMajority(o *runs.Outcome) error {
	if o.Probe != nil && (o.Probed == nil || o.Probed.Majority == 0) {
		return errors.New("the probe's caller has no connected majority")
	}
	return nil
}

// checkReachesWrongStep returns an error if the new run leaves the saved trace before the step that
// was wrong. It accepts any run if the file records no wrong step.
func checkReachesWrongStep(saved, rerun *savedrun.File) error {
	differs, wrong := firstDifferentEvent(saved.Trace, rerun.Trace), saved.WrongStep.Event
	if differs < wrong {
		return fmt.Errorf("the run passes, but already event %d differs from the saved one, "+
			"and the first wrong step was event %d", differs, wrong)
	}
	return nil
}

// firstDifferentEvent returns the number of the first event in which two traces differ. It compares
// only the events that both have, because a long trace is truncated when it is saved. If those are
// equal, it returns math.MaxInt.
func firstDifferentEvent(a, b string) int {
	linesA, linesB := strings.Split(strings.TrimSpace(a), "\n"), strings.Split(strings.TrimSpace(b), "\n")
	for event := 1; event < min(len(linesA), len(linesB)); event++ { // line 0 is the header
		if linesA[event] != linesB[event] {
			return event
		}
	}
	return math.MaxInt
}
