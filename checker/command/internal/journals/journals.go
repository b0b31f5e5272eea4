// Package journals merges the journals of a real cluster into a trace, and verifies the run.
package journals

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/command/internal/twoversions"
	"multipaxos/checker/linear"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/evidence"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/textfile"
)

// A Check verifies the files that a real cluster has left in a directory.
type Check struct {
	Command string // the name of the command, for the error after an interrupt
	Dir     string
	Timeout history.Timeout
}

// Verify merges the journals into a trace, and checks the replicas' states, the trace and the
// responses. Last, it calls tlc with the trace's file, so that the caller can have TLC check it.
func (k Check) Verify(ctx context.Context, tlc func(trace string) error) (result journalmerge.Result, err error) {
	path := filepath.Join(k.Dir, "trace.ndjson")
	interruptibly := func(check func() error) func() error {
		return func() error { return console.UntilCanceled(ctx, k.Command, check) }
	}
	err = console.RunChecks(
		func() error {
			var merged journalmerge.Result
			err := console.UntilCanceled(ctx, k.Command, func() (err error) {
				merged, err = Merge(k.Dir, path)
				return err
			})
			if !errors.Is(err, console.ErrInterrupted) { // an interrupted merge still writes to merged
				result = merged
			}
			return err
		},
		func() error { return VerifyReplicas(result) },
		interruptibly(func() error { return traces.Verify(path) }),
		interruptibly(func() error { return history.VerifyResponses(k.Timeout, k.Dir, result.History) }),
		func() error { return tlc(path) },
	)
	return result, cmp.Or(err, PartialError(k.Dir, result.Partial))
}

// VerifyMixed verifies the files of a cluster whose nodes ran different releases. Their journals
// cannot be merged into one trace.
func (k Check) VerifyMixed(ctx context.Context) error {
	traces.NoteUnevaluated()
	unmerged := func() (*linear.History, error) { return nil, history.ErrMixed }
	return console.UntilCanceled(ctx, k.Command, func() error {
		var result twoversions.Result
		return console.RunChecks(
			func() (err error) {
				result, err = twoversions.Dir(k.Dir)
				if wrong, ok := errors.AsType[*twoversions.Violation](err); ok {
					console.Printf("VIOLATION: %v\n", wrong)
					return console.ErrViolated
				}
				if err == nil {
					console.Printf("messages, as nodes ran different programs: %v\n", result)
				}
				return err
			},
			func() error { return history.VerifyResponses(k.Timeout, k.Dir, unmerged) },
			func() error { return PartialError(k.Dir, result.Part) },
		)
	})
}

// Merge merges the journals in dir into a trace. If that fails, an existing trace is kept: it
// may be the only readable record of a run of an earlier release.
func Merge(dir, path string) (result journalmerge.Result, err error) {
	bar := progress.New("steps merged", 0)
	err = textfile.WriteWith(path, func(file io.Writer) (err error) {
		w := bufio.NewWriterSize(file, 1<<20)
		if result, err = journalmerge.Dir(dir, w, journalmerge.Options{Progress: bar.Set}); err != nil {
			return err
		}
		return w.Flush()
	})
	bar.End()
	if err != nil {
		return result, err
	}
	console.Printf("%s: %v\n", path, result)
	evidence.Report(evidence.Figures{Nodes: len(result.Header.Nodes), Steps: int(result.Steps),
		Crashes: int(result.Crashes)})
	if result.Wrong != nil {
		console.Printf("VIOLATION: %v\n", result.Wrong)
		return result, console.ErrViolated
	}
	return result, nil
}

// VerifyReplicas checks that the nodes have the same state after the same slot.
func VerifyReplicas(result journalmerge.Result) error {
	if err := cmp.Or(result.Replicas.Check(), result.Diverged); err != nil {
		console.Printf("VIOLATION: %v\n", err)
		return console.ErrViolated
	}
	console.Printf("replicas: %v\n", result.Replicas)
	if result.Compared == 0 {
		console.Println("checksums: none to compare, so that holds for the replay, and the real states may differ")
	} else {
		console.Printf("checksums: the real states of %v were equal after slot %d\n",
			result.Compared, result.ComparedSlot)
	}
	return nil
}

// PartialError keeps a run from passing if only its beginning could be checked, for the given
// reason. It returns nil if the reason is "".
func PartialError(dir, reason string) error {
	if reason == "" {
		return nil
	}
	return fmt.Errorf("%s: no verdict: only a part of the run was checked, because %s", dir, reason)
}
