package score

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/fuzz/triage"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/progress"
)

// This file fills the gallery in histories/, which has one short saved run for each mutant of
// package zoo. Finding such a run can take minutes, so a saved run is kept for as long as it still
// shows its bug. Otherwise a new one comes from a handwritten script, from the old run's acts, or
// from a random search, and is shrunk by package triage.
//
// To file a bug is to save its run there. A run first shows a wrong step, one that the
// specification forbids, and then perhaps harm: a failure that a client suffers.

// harmless says why a mutant cannot violate an invariant or stall a simulated cluster. Its saved
// run shows only the wrong step.
var harmless = map[string]string{
	"L2": "The bug only delays an election: when a majority has timed out, a node campaigns without a Propose.",
	"L8": "The bug only delays the new node: the next heartbeat tells it that it is behind, and it asks for the " +
		"Decision.",
	"orphan": "The bug only wastes messages: the leftover Commanders never stop, but they follow the protocol and " +
		"cannot change a decision.",
	"read-hangs": "The read hangs only while some node is unreachable. Once all respond, a majority has no vote in " +
		"the slot, or the leader has adopted one and decides it.",
}

// FileBugs saves a run of each bug in the gallery. It runs 'check dev gallery --here BUG', which
// calls FileBug, in a build with that bug.
func FileBugs(ctx context.Context, bugs []zoo.Bug, limit time.Duration) error {
	return withAllMutants(ctx, checkPackage, zoo.BuildTogether, func(program *zoo.Together) error {
		return fileEach(ctx, program, bugs, limit)
	})
}

func fileEach(ctx context.Context, program *zoo.Together, bugs []zoo.Bug, limit time.Duration) (err error) {
	for _, bug := range bugs {
		cmd, bugErr := program.Command(ctx, bug.ID, "dev", "gallery", "--here", bug.ID, "--limit", limit.String())
		if bugErr == nil {
			cmd.Stdout = os.Stdout
			cmd.Stderr = os.Stderr
			bugErr = cmd.Run()
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if bugErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", bug.ID, bugErr))
		}
	}
	return err
}

// FileBug saves in dir a run that shows the bug that this program was built with. It keeps the
// acts of an existing run that still shows the same failures. limit bounds the CPU time of each
// search for a first failure.
func FileBug(ctx context.Context, w io.Writer, dir string, bug zoo.Bug, limit time.Duration) error {
	file, stale, err := replaySaved(filepath.Join(dir, bug.ID+".txtar"))
	if err != nil {
		return err
	}
	if file == nil || needsMoreNodes(file, bug) {
		if file, err = findRun(ctx, bug, stale, limit); err != nil {
			return err
		}
	}
	if file == nil {
		fmt.Fprintf(w, "%s: nothing found\n", bug.ID)
		return nil
	}
	file.Title = bug.Title
	if reason, ok := harmless[bug.ID]; ok && len(file.Properties()) == 1 && file.Property() == runs.Refinement {
		file.Note = reason
	}
	path, err := file.SaveToGallery(dir, bug.ID)
	fmt.Fprintf(w, "%s: %s, %d steps\n", path, strings.Join(file.Properties(), ", "), file.Steps)
	return err
}

// needsMoreNodes reports whether a run has a single node, which is a poor example of a bug about
// quorums.
func needsMoreNodes(file *savedrun.File, bug zoo.Bug) bool {
	return isAboutQuorums(bug) && file.Run.Nodes == 1
}

func isAboutQuorums(bug zoo.Bug) bool {
	return strings.Contains(bug.Title, "quorum") || strings.Contains(bug.Title, "majority")
}

// replaySaved replays the run at path. It returns the new recording if that has the saved result.
// Otherwise it returns the run, if that has acts, as a start for a search.
func replaySaved(path string) (current *savedrun.File, stale *runs.Run, err error) {
	f, err := savedrun.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	r, err := f.Replay()
	if err != nil {
		return nil, nil, err
	}
	// The search for harm is done if the file names the harm, or has a note on why there is none.
	if investigated := f.Harm != "" || f.Note != ""; investigated && r.Reproduced() {
		return r.Rerun, nil, nil
	}
	if f.Run.IsRandom() {
		return nil, nil, nil
	}
	return nil, &f.Run, nil
}

// findRun investigates the first failure that it gets: from the bug's script, the stale run,
// or a random search. It returns nil if none of them fails.
func findRun(ctx context.Context, bug zoo.Bug, stale *runs.Run, limit time.Duration) (*savedrun.File, error) {
	script, err := readScript(bug.ID)
	if err != nil {
		return nil, err
	}
	if script != nil && isAboutQuorums(bug) {
		// Shrinking could leave one node, so a script that misleads a client is saved as it is.
		unshrunk := *script
		unshrunk.KeepGoing = true
		file, err := savedrun.New(bug.Title, bug.ID, galleryCommand+bug.ID, unshrunk)
		if err != nil || file.Harm != "" {
			return file, err
		}
	}
	for _, s := range []*runs.Run{script, stale} {
		if s == nil {
			continue
		}
		if o, err := s.Do(nil); err != nil {
			return nil, err
		} else if o.Failure() != "" {
			return investigate(ctx, bug, *s, o)
		} else if s == script {
			return nil, fmt.Errorf("%s no longer shows the bug; update or delete it", scriptPath(bug.ID))
		}
	}
	for _, method := range []string{"pos", "guided", "pct"} {
		r, err := search.Search(ctx, search.Options{Method: method, Seed: 1, Limit: limit, ValidateSteps: true})
		if err != nil {
			return nil, err
		}
		if r.Failure != nil {
			return investigate(ctx, bug, r.Schedule, r.Failure)
		}
	}
	return nil, nil
}

const galleryCommand = "go run ./checker/cmd/check dev gallery "

// investigate shrinks a failing run, and searches for a wrong response that follows from it. It
// spends less on that search for a bug that is not expected to cause one.
func investigate(ctx context.Context, bug zoo.Bug, run runs.Run, o *runs.Outcome) (*savedrun.File, error) {
	o.RepeatCommand = galleryCommand + bug.ID
	failure := triage.NewFailure(run, o, "")
	failure.Bug = bug.ID
	failure.Scripted = true
	failure.ShrinkBudget = shrink.Budget / 16
	failure.Goal = triage.WrongResponse
	failure.NewBar = func(name string, total int) triage.Bar { return progress.New(name, total) }
	if strings.HasPrefix(bug.Breaks, "liveness") || harmless[bug.ID] != "" {
		failure.HarmBudget = search.HarmBudget / 16
	}
	return failure.Investigate(ctx)
}

func scriptPath(id string) string { return filepath.Join("fuzz", "testdata", "scripts", id+".txt") }

// readScript returns the run of the handwritten script for a bug, or nil if there is none.
func readScript(id string) (*runs.Run, error) {
	path := scriptPath(id)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s, err := shrink.DirectedSchedule(path, string(text))
	return &s, err
}
