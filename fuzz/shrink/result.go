package shrink

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/text/digits"
)

// Result is the smallest failure so far, and the cost of the search.
type Result struct {
	Run     runs.Run      // repeats the smallest run
	Outcome *runs.Outcome // the outcome of Run
	First   *runs.Outcome // the original failure
	Before  int           // the number of choices of the original
	Runs    int           // how many candidates were run
	Spent   int           // the Cost so far
	Budget  int           // the limit on Spent
	Weight  int           // estimates how much there is to read

	Shortest bool // breadth-first search has shown that no run is shorter
}

// String summarizes the result in one line.
func (r Result) String() string {
	from, to := r.First, r.Outcome
	return fmt.Sprintf("from %s steps and %s choices to %s steps and %s choices; %d nodes, %d operations; %s runs",
		digits.Thousands(from.Steps), digits.Thousands(r.Before), digits.Thousands(to.Steps),
		digits.Thousands(r.Run.Size()), to.Nodes, to.Operations, digits.Thousands(r.Runs))
}

// File records the shrunk run. It returns an error unless the run fails again, in the same property
// or at a step that the specification forbids.
func (r Result) File(bug, title string) (*savedrun.File, error) {
	run := r.Run
	run.SkipValidation = false // as a replay will run it
	f, err := savedrun.New(title, bug, r.First.Command(), run)
	if err == nil && !slices.Contains(f.Properties(), r.Outcome.Property()) && f.Property() != runs.Refinement {
		err = fmt.Errorf("the shrunk run violated %s, but not when it was run again: %s", r.Outcome.Property(),
			cmp.Or(f.Failure, "it passed"))
	}
	return f, err
}

// Title describes the shrunk failure in one line, starting with its first wrong step. original is
// the run before shrinking, and howFound says how that was found.
func (r Result) Title(original *runs.Outcome, howFound string) string {
	o := r.Outcome
	if o.WrongStep() == nil {
		return o.Property() + " broken, " + howFound
	}
	title := "first wrong step: " + o.WrongStep().Action
	// If the step breaks a user's predicate or an invariant, Conjunct is its name.
	if o.WrongStep().IsPredicate || o.WrongStep().IsInvariant {
		title = o.WrongStep().Conjunct + " broken by " + o.WrongStep().Action
	}
	// Refinement is the property that a wrong step violates.
	if o.Property() != runs.Refinement {
		title += ", then " + o.Property() + " broken"
	}
	title += ", " + howFound
	if original.Property() != o.Property() {
		title += ", where " + original.Property() + " broke, too"
	}
	return title
}
