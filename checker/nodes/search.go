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
// or has Eventually, no run took one of its orders or reached a condition of Sometimes, or a
// failure could not be repeated.
func (m Model) Search(ctx context.Context, w io.Writer, o Search) (out Outcome, err error) {
	p, err := m.plan()
	switch {
	case err != nil:
		return out, err
	case o.Runs < 0 || o.MaxTime < 0 || o.Steps < 0 || o.Runs == 0 && o.MaxTime == 0:
		return out, fmt.Errorf("model %s: a random search needs a positive number of runs or a time limit, "+
			"and no negative limits", m.Name)
	case len(m.Eventually) > 0:
		return out, fmt.Errorf("model %s: random runs cannot check Eventually: use an exhaustive search", m.Name)
	}
	limited := ctx
	if o.MaxTime > 0 {
		var cancel func()
		limited, cancel = context.WithTimeout(ctx, o.MaxTime)
		defer cancel()
	}
	out.Model = m.Name
	begin, progress, covered := time.Now(), newProgress(w, o.Progress), p.newCoverage()
	for seed := o.Seed; limited.Err() == nil && (o.Runs == 0 || out.Runs < o.Runs); seed++ {
		x, err := p.start()
		if err != nil {
			return out, err
		}
		x = x.runRandomly(ctx, seed, cmp.Or(o.Steps, m.Steps, 1000))
		out.Runs++
		out.Steps += len(x.turns)
		covered.merge(x.coverage)
		progress("%d runs  %d steps", out.Runs, out.Steps)
		if x.err == nil {
			continue
		}
		if !isModelError(x.err) {
			fmt.Fprintf(w, "%s: the run with seed %d fails after %d steps: %s\nShrinking it …\n", m.Name, seed,
				len(x.turns), printable(firstLine(x.err.Error())))
			x = p.shrink(limited, x, seed, progress)
		}
		if isModelError(x.err) {
			return out, fmt.Errorf("model %s: %w", m.Name, x.err)
		}
		out.Seed = seed
		out.Rules, _ = p.rules(covered)
		return out, p.reportViolation(w, &out, x.turns, x.err, nil)
	}
	if out.Wall = time.Since(begin); ctx.Err() != nil {
		out.Stopped = "an interrupt"
		return out, nil
	}
	return out, p.reportRandomRuns(w, &out, covered)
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
		return fmt.Errorf("model %s: no verdict: none of %d random runs reached %s", p.Name, out.Runs,
			quoteAll(out.Missing))
	}
	var vacuous []string
	out.Rules, vacuous = p.rules(covered)
	fmt.Fprintf(w, "%s: %d random runs with %d steps broke no rule, in %.0f s. That is no proof: others may.\n",
		p.Name, out.Runs, out.Steps, out.Wall.Seconds())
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
