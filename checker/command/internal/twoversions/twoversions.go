package twoversions

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"multipaxos/checker/refine/journalmerge"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A Result summarizes what was checked.
type Result struct {
	Lives int        // Lives is the number of journals, one per process start.
	Steps int        // Steps is the number of replayed steps.
	Again int        // Again is the number of replayed journals: those of the current binary.
	Slots paxos.Slot // Slots is the number of consecutive decided slots.
	First paxos.Slot // First is the first of those slots.
	Part  string     // Part, if set, says why only a part of the run was checked.

	Ignored []string // Ignored is as in [journalmerge.Result].
}

func (r Result) String() string {
	text := fmt.Sprintf("%d slots, each decided once, by a majority in one ballot; %d journals, "+
		"%d of them from this binary, whose %d steps replay exactly",
		r.Slots, r.Lives, r.Again, r.Steps)
	for _, sentence := range r.Ignored {
		text += "\n" + sentence
	}
	if r.Part != "" {
		text += "\nThis is only a part of the run: " + r.Part
	}
	return text
}

// A Violation is a broken protocol property that every version must keep.
type Violation struct{ Err error }

func (v *Violation) Error() string { return v.Err.Error() }

// Unwrap returns the description of the violation.
func (v *Violation) Unwrap() error { return v.Err }

func violated(format string, args ...any) error { return &Violation{fmt.Errorf(format, args...)} }

// Later is the name of the directory for the journals of the newer binary. It distinguishes two
// binaries that have the same wire version but different roles. Such a run gets a weaker check, so
// the name must be one that no user would choose by chance.
const Later = "recorded-by-the-newer-binary"

func isLater(path string) bool { return filepath.Base(filepath.Dir(path)) == Later }

// Is reports whether the journals under dir were written by more than one binary.
func Is(dir string) (several bool, err error) {
	type program struct {
		version uint64
		later   bool
	}
	list, err := journal.List(dir)
	if err != nil {
		return false, err
	}
	found := map[program]bool{}
	for _, path := range list.Paths {
		r, err := journal.Open(path)
		if err != nil {
			return false, err
		}
		found[program{r.Header().Version, isLater(path)}] = true
		if err := r.Close(); err != nil {
			return false, err
		}
	}
	return len(found) > 1, nil
}

// Dir checks the journals under dir. Any error other than a *Violation concerns the files.
func Dir(dir string) (r Result, err error) {
	list, err := journal.List(dir)
	if err != nil {
		return r, err
	}
	ev, named := newEvidence(), slices.ContainsFunc(list.Paths, isLater)
	for _, path := range list.Paths {
		if err := ev.read(path); err != nil {
			return r, err
		}
		r.Lives++
		if ev.header.Version != wire.Version || named && !isLater(path) {
			continue
		}
		steps, err := journalmerge.Alone(path, journalmerge.Options{})
		if errors.As(err, new(*journalmerge.Violation)) {
			err = violated("%s: %w", path, err)
		}
		r.Again, r.Steps = r.Again+1, r.Steps+steps
		if err != nil {
			return r, err
		}
	}
	r.Part = cmp.Or(journalmerge.StillRunning(list.Unfinished), ev.ended)
	r.Ignored = slices.Concat(list.LeftOut, ev.ignored)
	ev.ended = r.Part // A vote may be missing then.
	return r, ev.check(&r)
}
