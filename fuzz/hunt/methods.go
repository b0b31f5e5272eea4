package hunt

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"multipaxos/fuzz/search"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/system/parallel"
	"multipaxos/internal/text/markdown"
)

// Methods measures how soon each method of package search finds each bug.
type Methods struct {
	Methods  []string
	Runs     int           // searches for each bug and method, with seeds 1, 2, …
	Workers  int           // number of concurrent searches
	Limit    time.Duration // CPU time of each search
	Refine   bool          // also validate each step against the specification
	Document string        // if set, its section "methods" is updated after each mutant
}

// Measure prints a table in Markdown: the median of the CPU seconds, and the number of successful
// searches if some failed.
func (m Methods) Measure(ctx context.Context, w io.Writer, bugs []zoo.Bug) error {
	if m.Runs < 1 || m.Workers < 1 {
		return fmt.Errorf("methods: runs and workers must be at least 1, not %d and %d", m.Runs, m.Workers)
	}
	for _, name := range m.Methods {
		if err := search.KnownMethod(name); err != nil {
			return err
		}
	}
	t := tableWriter{w, m.Document, "methods", markdown.Header("bug", m.Methods)}
	fmt.Fprint(w, t.head)
	return eachMutant(ctx, bugs, 1, func(program mutatedProgram) error {
		results, err := m.search(ctx, program)
		if err != nil {
			return err
		}
		cells := []string{program.bug}
		for i := range m.Methods {
			cells = append(cells, median(results[i*m.Runs:(i+1)*m.Runs], m.Limit))
		}
		return t.add(cells)
	})
}

// search runs the program once for each method and seed.
func (m Methods) search(ctx context.Context, program mutatedProgram) ([]search.Report, error) {
	results := make([]search.Report, len(m.Methods)*m.Runs)
	return results, parallel.For(ctx, m.Workers, len(results), func(_, i int) (err error) {
		results[i], err = m.runSearch(ctx, program, m.Methods[i/m.Runs], 1+i%m.Runs)
		return err
	})
}

func (m Methods) runSearch(ctx context.Context, program mutatedProgram, method string,
	seed int) (search.Report, error) {
	return runForOne[search.Report](ctx, program, "search", "--json", "--method", method, "--seed", strconv.Itoa(seed),
		"--limit", m.Limit.String(), fmt.Sprintf("--refine=%v", m.Refine))
}

// median returns the table cell for the searches. One that found nothing counts as longer than the
// limit.
func median(results []search.Report, limit time.Duration) string {
	results = slices.Clone(results)
	slices.SortFunc(results, func(a, b search.Report) int {
		if (a.Found == "") != (b.Found == "") {
			return cmp.Compare(len(b.Found), len(a.Found))
		}
		return cmp.Compare(a.Seconds, b.Seconds)
	})
	found := slices.IndexFunc(results, func(s search.Report) bool { return s.Found == "" })
	middle := results[(len(results)-1)/2]
	switch {
	case found < 0:
		return fmt.Sprintf("%.2f", middle.Seconds)
	case middle.Found == "":
		return fmt.Sprintf("> %v (%d)", limit, found)
	}
	return fmt.Sprintf("%.2f (%d)", middle.Seconds, found)
}
