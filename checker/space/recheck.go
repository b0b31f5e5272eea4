package space

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"multipaxos/checker/internal/intern"
)

// A search that resumes does not visit the checkpoint's states again, but its properties may have
// changed. They are functions, so no digest can show that. So a checkpoint lists the arguments on
// which the properties were evaluated, and the resumed search evaluates its own on them. There are
// far fewer arguments than states, because many states differ only in their messages.
//
// The invariants of a Checker read the messages too, so a list of their arguments could be as long
// as that of the states. Only the program that wrote such a checkpoint may continue from it.

// arguments collects the local states on which the properties are evaluated. The memo's lock guards
// it. A search without a checkpoint has none.
type arguments struct {
	tuples *intern.Codes // tuples holds a base for each node.
	pairs  *intern.Codes // pairs holds a node and its base, twice.
}

const pairWidth = 4

func newArguments(nodes int) *arguments {
	return &arguments{tuples: intern.NewCodes(nodes), pairs: intern.NewCodes(pairWidth)}
}

// savedArguments is the part of a checkpoint that lists the arguments of the properties.
type savedArguments struct {
	Tuples, Pairs []uint32
	Records       []uint64 // Records holds the keys of histories.next.
	Program       string   // Program identifies the executable, if the protocol is a Checker.
}

// thisProgram returns a digest of the executable, or "" if that cannot be read. Tests replace it.
var thisProgram = sync.OnceValue(func() string {
	path, errPath := os.Executable()
	code, errRead := os.ReadFile(path)
	if errPath != nil || errRead != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(code))
})

func (w *network) saveArguments() *savedArguments {
	saved := &savedArguments{Tuples: flatten(w.arguments.tuples), Pairs: flatten(w.arguments.pairs)}
	if w.checker != nil {
		saved.Program = thisProgram()
	}
	if w.histories != nil {
		for key, r := range w.histories.next {
			if r.err == nil {
				saved.Records = append(saved.Records, key)
			}
		}
		slices.Sort(saved.Records)
	}
	return saved
}

func flatten(codes *intern.Codes) (all []uint32) {
	for id := range codes.Len() {
		all = append(all, codes.At(uint32(id))...)
	}
	return all
}

// These errors restart the search, which then finds the shortest counterexample if there is one.
var (
	errUnlistedArguments = restartError("the checkpoint does not show that the properties are unchanged")
	errOtherProgram      = restartError("another build wrote the checkpoint, perhaps with other invariants")
	errPropertyChanged   = restartError("a property has changed since the checkpoint was written")
)

// recheck evaluates the properties on the arguments of a checkpoint, whose memo has been rebuilt.
// saved is nil if the checkpoint's format has no such list.
func (s *search) recheck(ctx context.Context, saved *savedArguments) error {
	w, v := s.space.common(), s.newEvaluator()
	if saved == nil {
		if v != nil || w.checkPair != nil || w.histories != nil || w.checker != nil {
			return errUnlistedArguments
		}
		return nil
	}
	if w.checker != nil && (saved.Program == "" || saved.Program != thisProgram()) {
		return errOtherProgram
	}
	err := errors.Join(v.recheck(ctx, saved.Tuples), w.recheckPairs(ctx, saved.Pairs),
		w.recheckHistories(ctx, saved.Records))
	if err != nil {
		return cmp.Or[error](ctx.Err(), errPropertyChanged)
	}
	return nil
}

// recheck also finds out anew which conditions of Sometimes have held.
func (v *evaluator) recheck(ctx context.Context, tuples []uint32) error {
	if v == nil {
		return nil
	}
	for _, c := range v.search.sometimes {
		delete(v.search.met, c.name)
	}
	for tuple := range slices.Chunk(tuples, len(v.tuple)) {
		copy(v.tuple, tuple)
		if err := cmp.Or(ctx.Err(), v.compute().err); err != nil {
			return err
		}
	}
	return nil
}

func (w *network) recheckPairs(ctx context.Context, pairs []uint32) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range slices.Chunk(pairs, pairWidth) {
		if err := cmp.Or(ctx.Err(), w.checkBases(int(p[0]), p[1], int(p[2]), p[3])); err != nil {
			return err
		}
	}
	return nil
}

func (w *network) recheckHistories(ctx context.Context, records []uint64) error {
	for _, key := range records {
		known := len(w.histories.list)
		id, err := w.histories.after(uint32(key>>32), uint32(key), w.memo)
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if int(id) >= known { // The visited states have the history that the former Recorder returned.
			return errPropertyChanged
		}
	}
	return nil
}
