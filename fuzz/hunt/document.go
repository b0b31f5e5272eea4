package hunt

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/docs"
	"multipaxos/internal/text/markdown"
)

// A tableWriter prints a table with a row for each mutant, and keeps a section of a document up to
// date.
type tableWriter struct {
	w    io.Writer
	path string // the document; empty for none
	part string // name of the section; see package docs
	head string
}

// add prints a row, whose first cell is the ID of a mutant, and replaces that mutant's row in the
// document.
func (d tableWriter) add(row []string) error {
	fmt.Fprint(d.w, markdown.Row(row))
	if d.path == "" {
		return nil
	}
	return docs.Update(d.path, d.part, func(old string) string {
		lines := []string{markdown.Row(row)}
		for i, cells := range markdown.Rows(old) {
			if i > 0 && cells[0] != row[0] { // row 0 has the titles
				lines = append(lines, markdown.Row(cells))
			}
		}
		slices.Sort(lines)
		return d.head + strings.Join(lines, "")
	})
}
