package nodes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
)

// Search holds the options of a random search. Runs or MaxTime must be set.
type Search struct {
	Seed     uint64        // Seed determines the first run. Each further run adds 1.
	Runs     int           // Runs is the number of runs; 0 means until MaxTime.
	Steps    int           // Steps is the length of a run; 0 means Model.Steps, or else 1000.
	MaxTime  time.Duration // MaxTime limits the search, including shrinking; 0 means no limit.
	Progress bool          // Progress prints a line every two seconds.
}

const progressInterval = 2 * time.Second

// Search tries random runs under the same safety rules as Explore, and shrinks the first that
// fails. Each run draws its own rates of orders, crashes, loss, duplication and partitions.
//
// A violation is part of the Outcome. An error means that there is no verdict: the model is invalid
// or has progress properties, no run took one of its orders or reached a condition of Sometimes, or
// a failure could not be repeated. The steps that led to it, if any, are written to w and are in
// Outcome.Evidence.
func (m Model) Search(ctx context.Context, w io.Writer, o Search) (out Outcome, err error) {
	p, err := m.plan()
	switch {
	case err != nil:
		return out, err
	case o.Runs < 0 || o.MaxTime < 0 || o.Steps < 0 || o.Runs == 0 && o.MaxTime == 0:
		return out, fmt.Errorf("model %s: a random search needs a positive number of runs or a time limit, "+
			"and no negative limits", m.Name)
	case m.hasGoals():
		return out, fmt.Errorf("model %s: random runs cannot check Eventually or Recoverable: use an exhaustive search",
			m.Name)
	}
	out.Model = m.Name
	if err := p.search(ctx, w, o, &out); err != nil {
		return p.withoutVerdict(w, out, err)
	}
	return out, nil
}

func (p *plan) search(ctx context.Context, w io.Writer, o Search, out *Outcome) error {
	p.interrupt = ctx.Done()
	limited := ctx
	if o.MaxTime > 0 {
		var cancel func()
		limited, cancel = context.WithTimeout(ctx, o.MaxTime)
		defer cancel()
	}
	begin, progress, covered := time.Now(), newProgress(w, o.Progress), p.newCoverage()
	previous := new(execution)
	for seed := o.Seed; limited.Err() == nil && (o.Runs == 0 || out.Runs < o.Runs); seed++ {
		started := time.Now()
		x, err := p.start()
		if err != nil { // The same setup has worked before, so the last run may have left something behind.
			return previous.withEvidence(err)
		}
		x = x.runRandomly(limited, seed, cmp.Or(o.Steps, p.Steps, 1000))
		previous, out.Seed = x, seed
		out.Runs++
		out.Steps += len(x.turns)
		covered.merge(x.coverage)
		progress("%d runs  %d steps", out.Runs, out.Steps)
		if x.err == nil {
			continue
		}
		if isModelError(x.err) {
			return x.withEvidence(x.err)
		}
		fmt.Fprintf(w, "%s: the run with seed %d fails after %d steps: %s\nShrinking it …\n", p.Name, seed,
			len(x.turns), printable(firstLine(x.err.Error())))
		if deadline, ok := limited.Deadline(); ok { // Leave time to confirm the run.
			var cancel func()
			limited, cancel = context.WithDeadline(limited, deadline.Add(-time.Since(started)))
			defer cancel()
		}
		if x, err = p.shrink(limited, x, seed, progress); err != nil {
			fmt.Fprintln(w, "Shrinking has stopped:", printable(firstLine(err.Error())))
			reportEvidence(w, out, "ERROR while shrinking a run of", err)
		}
		out.Rules, _ = p.rules(covered)
		if err := p.confirm(out, x, nil); err != nil {
			return err
		}
		out.Run.print(w, "VIOLATION of")
		return nil
	}
	if out.Seed, out.Wall = 0, time.Since(begin); ctx.Err() != nil {
		out.Stopped = "an interrupt"
		return nil
	}
	return p.reportRandomRuns(w, out, covered)
}

// reportRandomRuns prints the verdict of random runs that found no violation.
func (p *plan) reportRandomRuns(w io.Writer, out *Outcome, covered *coverage) error {
	if err := p.checkTaken(covered, true); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(p.Sometimes)) {
		if !covered.met[name] {
			out.Missing = append(out.Missing, name)
		}
	}
	if len(out.Missing) > 0 {
		return fmt.Errorf("no verdict: none of %d random runs reached %s", out.Runs, quoteAll(out.Missing))
	}
	var vacuous []string
	out.Rules, vacuous = p.rules(covered)
	fmt.Fprintf(w, "%s: %d random runs with %d steps broke no rule, in %.0f s. That is no proof: others may.\n",
		p.Name, out.Runs, out.Steps, out.Wall.Seconds())
	out.Warnings = p.warnings(covered)
	printList(w, "WARNING", out.Warnings)
	printList(w, "Steps", p.describeSteps(true))
	printList(w, "Rules checked", out.Rules)
	printList(w, "Nothing to check", vacuous)
	printList(w, "Reached", covered.reached())
	return nil
}

// newProgress returns a function that prints a line to w, at most once per progressInterval.
func newProgress(w io.Writer, enabled bool) func(format string, args ...any) {
	begin := time.Now()
	last := begin
	return func(format string, args ...any) {
		if enabled && time.Since(last) > progressInterval {
			last = time.Now()
			fmt.Fprintf(w, "%6.0fs  %s\n", time.Since(begin).Seconds(), fmt.Sprintf(format, args...))
		}
	}
}
