package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/explore"
	"multipaxos/checker/host"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/markdown"
)

// Compared is the result of Shortest for one bug.
type Compared struct {
	Model  string   `json:"model"`  // where breadth-first search found the bug, if anywhere
	Action string   `json:"action"` // the wrong step
	Moves  int      `json:"moves"`
	Shrunk []Shrunk `json:"shrunk"`
}

// Shrunk is a random failure, before and after shrinking.
type Shrunk struct {
	Failure                   string
	Found, Took               float64 // CPU seconds
	FromSteps, FromActs       int
	Moves, Steps, Acts, Nodes int
}

// Shortest compares shrunk random failures with the shortest ones, which breadth-first search
// finds.
type Shortest struct {
	Runs     int           // number of random failures to shrink
	States   int           // limit of breadth-first search in each model
	Limit    time.Duration // CPU time of each random search
	Refine   bool          // look for wrong steps; if false, for other failures, and only at random
	Method   string        // method of the random searches
	Document string        // if set, its section "shortest" is updated after each mutant
}

// Measure prints a table in Markdown. The program, built with each bug, runs 'shortest --here BUG',
// which calls Here.
func (o Shortest) Measure(ctx context.Context, w io.Writer, bugs []zoo.Bug) error {
	if o.Runs < 0 || o.States < 1 {
		return fmt.Errorf("shortest: runs must be at least 0 and states at least 1, not %d and %d", o.Runs, o.States)
	}
	if err := search.KnownMethod(o.Method); err != nil {
		return err
	}
	t := tableWriter{w, o.Document, "shortest", markdown.Header("bug", "shortest", "shrunk", "acts",
		"the random failures, in steps", "CPU s to find, to shrink")}
	fmt.Fprint(w, t.head)
	return eachMutant(ctx, bugs, 1, func(program mutatedProgram) error {
		result, err := runForOne[Compared](ctx, program, "dev", "shortest", "--here", program.bug, "--runs",
			fmt.Sprint(o.Runs), "--states", fmt.Sprint(o.States), "--limit", o.Limit.String(), "--method", o.Method,
			fmt.Sprintf("--refine=%v", o.Refine))
		if err != nil {
			return err
		}
		return t.add(result.row(program.bug))
	})
}

// row returns the table row of a mutant. Each cell lists the results of all random failures.
func (r Compared) row(bug string) []string {
	shortest := "–"
	if r.Model != "" {
		shortest = fmt.Sprintf("%d %s (%s)", r.Moves, r.Action, r.Model)
	}
	var cells [4][]string
	for _, s := range r.Shrunk {
		cells[0] = append(cells[0], fmt.Sprintf("%d %s (%d)", s.Moves, s.Failure, s.Nodes))
		cells[1] = append(cells[1], fmt.Sprint(s.Acts))
		cells[2] = append(cells[2], fmt.Sprint(s.FromSteps))
		cells[3] = append(cells[3], fmt.Sprintf("%.1f, %.0f", s.Found, s.Took))
	}
	row := []string{bug, shortest}
	for _, cell := range cells {
		row = append(row, cmp.Or(strings.Join(slices.Compact(cell), "; "), "–"))
	}
	return row
}

// Here does the comparison on the protocol that this program was built with.
func (o Shortest) Here(ctx context.Context) (r Compared, err error) {
	if o.Refine {
		if r, err = breadthFirst(ctx, o.States); err != nil {
			return r, err
		}
	}
	for seed := range o.Runs {
		s, err := o.shrinkRandom(ctx, uint64(seed)+1)
		if err != nil {
			return r, err
		}
		if s.Failure != "" {
			r.Shrunk = append(r.Shrunk, s)
		}
	}
	return r, nil
}

// breadthFirst returns the shortest path to a wrong step in any of the models.
func breadthFirst(ctx context.Context, states int) (best Compared, err error) {
	bounds := shrink.Bounds()
	for _, name := range []string{"one", "clients", "two"} {
		config := bounds[name]
		m, err := explore.FromSpec(name, config)
		if err != nil {
			return best, err
		}
		out, err := explore.Run(ctx, io.Discard, explore.Options{Model: m, MaxStates: states, Equal: config})
		r := Compared{Model: name, Moves: len(out.Path) + 1}
		r.Action, _, _ = strings.Cut(out.Violation, " ")
		if errors.Is(err, explore.ErrDiffers) {
			r.Action, r.Moves = "Init", 0
		} else if err != nil {
			return best, err
		}
		if r.Action != "" && (best.Model == "" || r.Moves < best.Moves) {
			best = r
		}
	}
	return best, nil
}

// shrinkRandom searches with the seed, and shrinks the failure.
func (o Shortest) shrinkRandom(ctx context.Context, seed uint64) (s Shrunk, err error) {
	r, err := search.Search(ctx, search.Options{Method: o.Method, Seed: seed, Limit: o.Limit, Refined: o.Refine})
	if err != nil || r.Failure == nil || o.Refine && r.Failure.Refinement == nil {
		return s, err
	}
	start, options := host.CPU(), shrink.Options{}
	if o.Refine {
		options.Property = runs.Refinement
	}
	small, err := search.Shrink(ctx, r.Schedule, r.Failure, options)
	if err != nil {
		return s, err
	}
	s = Shrunk{Failure: small.Outcome.Property(), Found: r.CPU.Seconds(), Took: (host.CPU() - start).Seconds(),
		FromSteps: r.Failure.Steps, FromActs: r.Schedule.Size(), Steps: small.Outcome.Steps, Acts: small.Repro.Size(),
		Nodes: small.Outcome.Nodes}
	if o.Refine {
		s.Failure = small.Outcome.Refinement.Action
	}
	s.Moves, err = small.Repro.Moves()
	return s, err
}
