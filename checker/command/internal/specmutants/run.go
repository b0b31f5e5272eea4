package specmutants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/text/markdown"
)

// Options configure Run.
type Options struct {
	Dir     string // Dir holds models.json and the modules. Default "spec".
	Tier    string // Tier selects the models. Default tlc.Quick.
	Mutants int
	Seed    uint64
}

// readModules returns the modules to mutate: the protocol with its invariants, and the liveness
// properties, if there are any.
func readModules(dir string) ([]tlamodule.Module, error) {
	modules, err := tlamodule.Read(filepath.Join(dir, "MultiPaxos.tla"))
	if err != nil {
		return nil, err
	}
	const liveness = "MCLive.tla"
	text, err := os.ReadFile(filepath.Join(dir, liveness))
	if errors.Is(err, fs.ErrNotExist) {
		return modules, nil
	}
	return append(modules, tlamodule.Module{File: liveness, Text: string(text)}), err
}

// An Outcome records which model killed a mutant, if any.
type Outcome struct {
	Mutant
	NoticedBy string        // NoticedBy is the model and its result, or empty if the mutant survived.
	CPU       time.Duration // CPU is the time that TLC used.
}

// Run generates mutants, runs the models against each until one kills it, and writes a table to w.
// The outcome is Violation if a mutant survives: it is then either equivalent, or a model is
// missing. An error comes with BadInput.
func Run(ctx context.Context, w io.Writer, o Options) (tlc.Outcome, error) {
	o.Dir, o.Tier = cmp.Or(o.Dir, "spec"), cmp.Or(o.Tier, tlc.Quick)
	entries, err := tlc.ReadModels(filepath.Join(o.Dir, tlc.ModelsFile))
	if err != nil {
		return tlc.BadInput, err
	}
	if entries, err = tlc.Select(entries, o.Tier, nil); err != nil {
		return tlc.BadInput, err
	}
	modules, err := readModules(o.Dir)
	if err != nil {
		return tlc.BadInput, err
	}
	texts := map[string]string{}
	var all []Mutant
	for _, m := range modules {
		texts[m.File] = m.Text
		all = append(all, allMutants(m.File, m.Text)...)
	}
	fmt.Fprintf(w, "%d single changes; %d of them, seed %d, on the models of tier %s\n\n", len(all), o.Mutants,
		o.Seed, o.Tier)
	fmt.Fprint(w, markdown.Header(markdown.Right("#"), "place", "operator", "change", "before", "after",
		"noticed by", markdown.Right("CPU s")))
	t := tester{Options: o, entries: entries, texts: texts, sound: map[string]bool{}, hits: map[string]int{}}
	made, unnoticed, err := t.tryAll(ctx, w, shuffled(all, o.Seed))
	if err != nil {
		return tlc.BadInput, err
	}
	fmt.Fprintf(w, "\n%d mutants, %d noticed, %d not\n", made, made-unnoticed, unnoticed)
	if unnoticed > 0 || made < o.Mutants {
		return tlc.Violation, nil
	}
	return tlc.OK, nil
}

// A tester runs models against mutants.
type tester struct {
	Options
	entries []tlc.Entry
	texts   map[string]string // texts holds the source of each module.
	hits    map[string]int    // hits counts the mutants that each model has killed.
	sound   map[string]bool   // sound marks the models that pass on the unmodified module.
}

// tryAll tests mutants in order until enough have run, and writes a row for each. Mutants that SANY
// rejects do not count.
func (t *tester) tryAll(ctx context.Context, w io.Writer, mutants []Mutant) (made, unnoticed int, err error) {
	for _, m := range mutants {
		if made == t.Mutants {
			break
		}
		before := usage.Children().CPU
		outcome, err := t.try(ctx, m)
		outcome.CPU = usage.Children().CPU - before
		if errors.Is(err, errSyntax) {
			continue
		}
		if err != nil {
			return made, unnoticed, err
		}
		made++
		outcome.writeRow(w, made, t.texts[m.Module])
		if outcome.NoticedBy == "" {
			unnoticed++
		}
	}
	return made, unnoticed, nil
}

func (o Outcome) writeRow(w io.Writer, number int, text string) {
	fmt.Fprint(w, markdown.Row(number, fmt.Sprintf("%s:%d", o.Module, o.Line), o.Operator, o.Rule,
		markdown.Code(o.Before(text)), markdown.Code(o.After(text)), cmp.Or(o.NoticedBy, "**nothing**"),
		fmt.Sprintf("%.0f", o.CPU.Seconds())))
}

// errSyntax reports that SANY rejects the mutant.
var errSyntax = errors.New("mutant does not parse")

// try runs the models against a mutant. A model kills it if the result differs from the pinned one,
// if TLC cannot evaluate it, or if there are more states than pinned. If it survives, the Go model
// compares each edge, and TLC must take the required branches.
func (t *tester) try(ctx context.Context, m Mutant) (Outcome, error) {
	found := Outcome{Mutant: m}
	dir, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		return found, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(t.Dir)); err != nil {
		return found, err
	}
	// The copy of a symbolic link still leads to the user's file, so it must not be written
	// through.
	module := filepath.Join(dir, m.Module)
	if err := os.Remove(module); err != nil {
		return found, err
	}
	if err := os.WriteFile(module, []byte(m.Apply(t.texts[m.Module])), 0o644); err != nil {
		return found, err
	}
	for _, e := range t.promisingFirst() {
		if found.NoticedBy, err = runModel(ctx, dir, e); err != nil {
			return found, err
		}
		if found.NoticedBy != "" {
			t.hits[e.Name]++
			return found, t.checkBaseline(ctx, e)
		}
	}
	return t.tryOtherChecks(ctx, dir, found)
}

// checkBaseline returns an error if a model fails on the unmodified module.
func (t *tester) checkBaseline(ctx context.Context, e tlc.Entry) error {
	if t.sound[e.Name] {
		return nil
	}
	noticed, err := runModel(ctx, t.Dir, e)
	if err == nil && noticed != "" {
		err = fmt.Errorf("the unmodified specification fails: %s", noticed)
	}
	t.sound[e.Name] = err == nil
	return err
}

// promisingFirst orders models by their chance per CPU second to kill a mutant, based on their
// kills so far. Models that expect a violation come last, because few mutants change that result.
func (t *tester) promisingFirst() []tlc.Entry {
	score := func(e tlc.Entry) float64 {
		seconds, chance := 1.5+float64(e.Generated)/8000, 1.0
		switch {
		case e.Expect == tlc.ExpectViolates:
			chance = 0.3
		case !tlc.Distributable(t.Dir, e):
			seconds += 10 // Liveness checks are slow.
		}
		return (chance + float64(t.hits[e.Name])) / seconds
	}
	sorted := slices.Clone(t.entries)
	slices.SortStableFunc(sorted, func(a, b tlc.Entry) int { return cmp.Compare(score(b), score(a)) })
	return sorted
}

// errTooMany ends a run with more states than pinned.
var errTooMany = errors.New("too many states")

// runModel runs a model, and describes how its result differs from the pin, if at all.
func runModel(ctx context.Context, dir string, e tlc.Entry) (string, error) {
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	checks, err := tlc.CheckModels(limited, dir, []tlc.Entry{e}, runtime.GOMAXPROCS(0),
		tlc.Reporter{Progress: func(_ tlc.Entry, p tlc.Progress) {
			if e.Expect == tlc.ExpectPass && p.Distinct > 2*e.Distinct+1000 {
				cancel(errTooMany)
			}
		}})
	var input *tlc.InputError
	var cut *tlc.CutOffError
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case err == nil && len(checks[0].Failures) > 0:
		return e.Name + ": " + checks[0].Failures[0], nil
	case err == nil:
		return "", nil
	case context.Cause(limited) == errTooMany:
		return e.Name + ": more than twice the states", nil
	case errors.As(err, &input) && input.Parse:
		return "", errSyntax
	case errors.As(err, &input):
		return e.Name + ": TLC: " + firstWords(input.Msg), nil
	case errors.As(err, &cut) && !killed.MatchString(cut.Reason):
		return e.Name + ": TLC: " + firstWords(cut.Reason), nil
	default:
		return "", err
	}
}

// killed matches the error of a process that was terminated by a signal.
var killed = regexp.MustCompile(`^(signal|exit status 1[34]\d)`)

// firstWords returns the identifying start of a TLC error.
func firstWords(s string) string {
	words := strings.Fields(s)
	if len(words) > 12 {
		words = append(words[:12:12], "…")
	}
	return strings.Join(words, " ")
}

// tryOtherChecks compares TLC's transitions with the Go model's, and checks branch coverage.
func (t *tester) tryOtherChecks(ctx context.Context, dir string, found Outcome) (Outcome, error) {
	for _, e := range t.entries {
		if !stategraph.Modelled(e) {
			continue
		}
		if stategraph.Equal(ctx, io.Discard, stategraph.Options{Dir: dir, Names: []string{e.Name}}) == tlc.Violation {
			found.NoticedBy = "`check dev model " + e.Name + "`: another edge"
			return found, nil
		}
	}
	reached, err := tlc.Reach(ctx, dir, t.Tier, t.entries)
	if err == nil && len(reached.Failures) > 0 {
		found.NoticedBy = "branches: " + reached.Failures[0]
	}
	return found, err
}
