// Package markdown writes the lines of Markdown tables. Cells are not padded to a common width, so
// a row can be printed as soon as it is known, and a changed cell changes only its line.
package markdown

import (
	"fmt"
	"strings"
)

// Right is the title of a column that is aligned to the right.
type Right string

// Header returns the first two lines of a table. It takes titles as [Row] takes cells.
func Header(titles ...any) string {
	rule := "|"
	titles = flatten(titles)
	for _, title := range titles {
		if _, right := title.(Right); right {
			rule += "--:|"
		} else {
			rule += "---|"
		}
	}
	// An empty title takes one space, as in a table that is written by hand.
	return strings.ReplaceAll(Row(titles...), "|  |", "| |") + rule + "\n"
}

// escape keeps a text within its cell. A bar would end the cell even inside a code span.
var escape = strings.NewReplacer("|", `\|`, "\n", " ").Replace

// Row returns one line of a table. Each value is formatted as by fmt.Sprint, and may contain inline
// Markdown. A []string or []Right fills one cell per element.
func Row(cells ...any) string {
	var b strings.Builder
	for _, cell := range flatten(cells) {
		b.WriteString("| " + escape(fmt.Sprint(cell)) + " ")
	}
	return b.String() + "|\n"
}

func flatten(values []any) (flat []any) {
	for _, value := range values {
		switch list := value.(type) {
		case []string:
			for _, text := range list {
				flat = append(flat, text)
			}
		case []Right:
			for _, title := range list {
				flat = append(flat, title)
			}
		default:
			flat = append(flat, value)
		}
	}
	return flat
}

// Code returns text as a code span, or "" if it is empty. The text must not contain a backquote.
func Code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
