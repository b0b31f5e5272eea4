package score

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/text/markdown"
	"multipaxos/internal/text/textfile"
)

// A Table says which checkers find which mutants, or planted bugs. It has a row for each mutant,
// and a column for each checker. A cell is the CPU time in seconds and the property that failed, as
// in "0.35 Agreement". It is Nothing if the checker has found nothing, and empty if that was not
// measured.
type Table map[string]map[string]string // cells by bug and column

// columns returns the names of the columns that follow the mutant's ID.
func columns() []string {
	list := []string{Tests}
	for _, h := range Hunts {
		list = append(list, h.Checkers...)
	}
	return list
}

// Tests is the column for the handwritten tests of impl/paxos.
const Tests = "tests"

// Nothing is the cell of a checker that found nothing within its limit.
const Nothing = "–"

// DataFile returns the path of the CSV file that holds the table of a document, such as
// measured.csv for measured.md.
func DataFile(document string) string {
	return strings.TrimSuffix(document, filepath.Ext(document)) + ".csv"
}

// ReadTable reads a file that [Table.Write] has written. If the file does not exist, nothing has
// been measured yet, and the table is empty.
func ReadTable(path string) (Table, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Table{}, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	rows, err := csv.NewReader(file).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(rows) == 0 || !slices.Contains(rows[0], Tests) {
		return nil, fmt.Errorf("%s:1: not a table of bugs: the column %q is missing", path, Tests)
	}
	t := Table{}
	header := rows[0]
	for _, row := range rows[1:] {
		bug := row[0]
		t[bug] = map[string]string{}
		for i := 1; i < len(row); i++ {
			t[bug][header[i]] = row[i]
		}
	}
	return t, nil
}

// Write saves the rows of the given mutants as a CSV file.
func (t Table) Write(path string, bugs []string) error {
	return textfile.WriteWith(path, func(w io.Writer) error {
		return csv.NewWriter(w).WriteAll(t.rows(bugs))
	})
}

// rows returns a header, and a row for each of the mutants.
func (t Table) rows(bugs []string) [][]string {
	rows := [][]string{append([]string{"bug"}, columns()...)}
	for _, bug := range bugs {
		row := []string{bug}
		for _, c := range columns() {
			row = append(row, t[bug][c])
		}
		rows = append(rows, row)
	}
	return rows
}

// Enter records the findings of all checkers of the given hunts. A hunt is one search for the bug,
// by one or a few checkers.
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
		if f.Acts > 0 { // the size of the shrunk run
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
	rows := t.rows(bugs)
	var b strings.Builder
	b.WriteString(markdown.Header(rows[0]))
	for _, row := range rows[1:] {
		b.WriteString(markdown.Row(row))
	}
	return b.String()
}

// Totals returns the section [Part] of a document: how many of the mutants each checker found,
// and how many they found together.
func (t Table) Totals(bugs []string) string {
	counts := []any{"bugs found"}
	for _, c := range columns() {
		found := 0
		for _, bug := range bugs {
			if t.isFound(bug, c) {
				found++
			}
		}
		counts = append(counts, found)
	}
	return markdown.Header("column", columns()) + markdown.Row(counts...) + "\n" + t.summary(bugs)
}

// summary returns one line: how many of the mutants were found, and which took longest.
func (t Table) summary(bugs []string) string {
	found := 0
	slowest, longest := "", 0.0 // a bug, and its time in seconds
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
		found++
		if slowest == "" || soonest > longest {
			slowest, longest = bug, soonest
		}
	}
	return fmt.Sprintf("Found by a checker, the tests not counted: %d of %d bugs; the last, %s, after %.2f s of CPU.\n",
		found, len(bugs), slowest, longest)
}

// Killed returns the checkers that found the mutant. The handwritten tests do not count.
func (t Table) Killed(bug string) (by []string) {
	for _, c := range columns()[1:] {
		if t.isFound(bug, c) {
			by = append(by, c)
		}
	}
	return by
}

// Survivors returns those of the mutants that neither a checker nor a test has found.
func (t Table) Survivors(bugs []string) []string {
	return slices.DeleteFunc(slices.Clone(bugs), func(bug string) bool {
		return len(t.Killed(bug)) > 0 || t.isFound(bug, Tests)
	})
}

func (t Table) isFound(bug, column string) bool {
	return t[bug][column] != "" && t[bug][column] != Nothing
}

// Part names the section of fuzz/zoo/measured.md that has the totals.
const Part = "kills"
