package score

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/text/markdown"
)

// Table is a kill table: the time that each checker needed for each bug.
type Table map[string]map[string]string // cells by bug and column

// columns returns the names of the columns that follow the mutant's ID.
func columns() []string {
	list := []string{Tests}
	for _, h := range Hunts {
		list = append(list, h.Checkers...)
	}
	return list
}

// Tests is the column of the tests of impl/paxos, scenarios among them.
const Tests = "tests"

// Nothing is the cell of a checker that found nothing within its limit.
const Nothing = "–"

// ReadTable parses the output of [Table.Markdown].
func ReadTable(text string) Table {
	t := Table{}
	var header []string
	for _, cells := range markdown.Rows(text) {
		switch {
		case cells[0] == "bug":
			header = cells
		case len(cells) == len(header):
			t[cells[0]] = map[string]string{}
			for i, cell := range cells[1:] {
				t[cells[0]][header[i+1]] = cell
			}
		}
	}
	return t
}

// Enter records the findings of all checkers of the given hunts.
func (t Table) Enter(bug string, hunts []string, found []Finding) {
	if t[bug] == nil {
		t[bug] = map[string]string{}
	}
	for _, name := range hunts {
		for _, c := range checkersOf(name) {
			t[bug][c] = Nothing
		}
	}
	for _, f := range found {
		property, _, _ := strings.Cut(f.Found, ":")
		t[bug][f.Checker] = fmt.Sprintf("%.2f %s", f.Seconds, property)
		if f.Acts > 0 {
			t[bug][f.Checker] += fmt.Sprintf(" (%d)", f.Acts)
		}
	}
}

func checkersOf(name string) []string {
	if h, err := Find(name); err == nil {
		return h.Checkers
	}
	return []string{name}
}

// Measured reports whether the mutant's row has a cell for each checker of the hunt.
func (t Table) Measured(bug, hunt string) bool {
	return !slices.ContainsFunc(checkersOf(hunt), func(c string) bool { return t[bug][c] == "" })
}

// Markdown returns the table with the rows of the given mutants.
func (t Table) Markdown(bugs []string) string {
	var b strings.Builder
	b.WriteString(markdown.Header("bug", columns()))
	for _, bug := range bugs {
		var cells []string
		for _, c := range columns() {
			cells = append(cells, t[bug][c])
		}
		b.WriteString(markdown.Row(bug, cells))
	}
	return b.String()
}

// Summary returns one line: how many of the mutants were found, and which took longest.
func (t Table) Summary(bugs []string) string {
	found, slowest, longest := 0, "", 0.0
	for _, bug := range bugs {
		soonest := math.Inf(1)
		for _, c := range t.Killed(bug) {
			seconds, _, _ := strings.Cut(t[bug][c], " ")
			if s, err := strconv.ParseFloat(seconds, 64); err == nil {
				soonest = min(soonest, s)
			}
		}
		if math.IsInf(soonest, 1) {
			continue
		}
		if found++; slowest == "" || soonest > longest {
			slowest, longest = bug, soonest
		}
	}
	return fmt.Sprintf("Found by a checker, the tests not counted: %d of %d bugs; the last, %s, after %.2f s of CPU.\n",
		found, len(bugs), slowest, longest)
}

// Killed returns the checkers that found the mutant. The handwritten tests do not count.
func (t Table) Killed(bug string) (by []string) {
	for _, c := range columns()[1:] {
		if cell := t[bug][c]; cell != "" && cell != Nothing {
			by = append(by, c)
		}
	}
	return by
}

// Survivors returns those of the mutants that neither a checker nor a test has found.
func (t Table) Survivors(bugs []string) []string {
	return slices.DeleteFunc(slices.Clone(bugs), func(bug string) bool {
		return len(t.Killed(bug)) > 0 || t[bug][Tests] != "" && t[bug][Tests] != Nothing
	})
}

// Part names the kill table in fuzz/zoo/measured.md.
const Part = "kills"
