package hunt

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/docs"
)

// A tableWriter prints a table with a row for each mutant, and keeps a section of a document up to
// date.
type tableWriter struct {
	w    io.Writer
	path string // the document; empty for none
	part string // name of the section; see package docs
	head string
}

// add prints a row, and replaces the mutant's row in the document.
func (d tableWriter) add(bug, row string) error {
	fmt.Fprintln(d.w, row)
	if d.path == "" {
		return nil
	}
	return docs.Update(d.path, d.part, func(old string) string {
		var rows []string
		for line := range strings.Lines(old) {
			if strings.HasPrefix(line, "| ") && !strings.HasPrefix(line, "| bug ") &&
				!strings.HasPrefix(line, "| "+bug+" |") {
				rows = append(rows, line)
			}
		}
		rows = append(rows, row+"\n")
		slices.Sort(rows)
		return d.head + strings.Join(rows, "")
	})
}
