package schedules

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/triage"
	"multipaxos/impl/trace"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/text/shell"
)

// LacksMutant reports whether a run needs a mutant that this program does not have. Other events
// then say nothing about a change of the protocol.
func LacksMutant(f *savedrun.File) bool {
	if f.Bug == "" || os.Getenv(overlay.Switch) == f.Bug {
		return false
	}
	r, err := f.Replay() // the user may have made the mutant's edit in the source
	return err != nil || !r.Reproduced()
}

// AdviceOnMutant says how to replay a run whose mutant this program lacks.
func AdviceOnMutant(f *savedrun.File) string {
	return fmt.Sprintf("the run needs the mutant %q; omit --here to build the protocol with it", f.Bug)
}

// IsOutdated reports whether a change of the protocol is known to have altered a saved run. To find
// out, it replays the run. canReplay is false if this program lacks the run's mutant; the question
// is then mostly left to the build that has the mutant.
func IsOutdated(f *savedrun.File, canReplay bool) bool {
	if f.TraceVersion >= trace.Version {
		return false
	}
	if !canReplay {
		return f.Version < savedrun.Version // All runs in older formats have changed, so skip the build.
	}
	r, err := f.Replay()
	return err != nil || r.RolesChanged()
}

// CheckOutdated handles a run whose choices now give other events, so that a pass says nothing
// about the saved one. A violation is still real, unless the run's mutant may have caused it.
func CheckOutdated(f *savedrun.File, path string, mutated bool) error {
	o, err := f.Run.Do(nil)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if o.Failure() != "" && !mutated {
		console.Printf("%s: the protocol has changed since this run was saved, and its schedule now FAILS: %s\n",
			path, o.Failure())
		return console.ErrViolated
	}
	return fmt.Errorf("%w; '%s replay --update %s' records it anew if it still violates the same properties",
		OutdatedError(f, path), console.Program(), shell.Quote(path))
}

// OutdatedError says that a change of the protocol has altered a saved run.
func OutdatedError(f *savedrun.File, path string) error {
	return fmt.Errorf("%s: cannot replay: the protocol has changed since this run was saved (trace version %d, now %d)",
		path, f.TraceVersion, trace.Version)
}

// Saved replays a saved run with the protocol that this program was built with. It passes if the
// run is still what the file says, even if that is a failure.
func (p Replay) Saved(f *savedrun.File, path string) error {
	r, err := f.Replay()
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	console.Printf("%s: %s\n%s", path, f.Title, r.Rerun.Verdicts)
	if f.Note != "" {
		console.Println(f.Note)
	}
	console.Print(triage.Code(r.Rerun))
	if p.Page != "" {
		if err := r.Rerun.Draw(p.Page, path); err != nil {
			return err
		}
	}
	if p.Out != "" {
		files, err := Save(f.Run, path, p.Out)
		if err != nil {
			return err
		}
		console.Println(files.Table(console.Program()))
		if err := writeScenario(files, path); err != nil {
			return err
		}
	}
	switch {
	case r.RolesChanged() && !r.Reproduced():
		return fmt.Errorf("%w, and the run no longer violates the same properties", OutdatedError(f, path))
	case f.TraceVersion < trace.Version && !r.RolesChanged() && !p.Update:
		console.Println("reproduced: the run is what the file says, byte for byte, except for the trace's version")
		return nil
	case f.TraceVersion == trace.Version && len(r.Differences) == 0:
		p.Notes.NoEffect("on a saved run that is up to date", "update")
		console.Println("reproduced: the run is what the file says, byte for byte")
		return nil
	case p.Update && r.Reproduced():
		_, err := r.Rerun.Save(filepath.Dir(path), strings.TrimSuffix(filepath.Base(path), ".txtar"))
		console.Println("updated: the run, or the version of a format, differed from the file")
		return err
	}
	console.Println(strings.Join(append([]string{"NOT reproduced"}, r.Differences...), "\n  "))
	if LacksMutant(f) {
		console.Println(AdviceOnMutant(f))
	} else if f.Failure != "" && r.Rerun.Failure == "" {
		console.Print("the saved failure is gone: the run now passes\n", triage.RegressionAdvice(path))
	}
	return console.ErrViolated
}

// RequirePass checks that the run passes without the mutant.
func RequirePass(f *savedrun.File) error {
	o, err := f.Run.Do(nil)
	if err != nil {
		return err
	}
	if o.Failure() != "" {
		console.Printf("without the bug: FAILED %s\n", o.Failure())
		return console.ErrViolated
	}
	console.Printf("without the bug: passed, %d steps\nwith the bug %s:\n", o.Steps, f.Bug)
	return nil
}

// SavedWithMutant replays a run in a build with the given mutant.
func (p Replay) SavedWithMutant(ctx context.Context, id, path string) error {
	args := []string{"replay", "--here"}
	if p.Out != "" {
		args = append(args, "--out", p.Out)
	}
	if p.Page != "" {
		args = append(args, "--page", p.Page)
	}
	if p.Update {
		args = append(args, "--update")
	}
	again, err := mutants.Builds.Command(ctx, id, append(args, path)...)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return console.Delegate(ctx, again)
}
