package nodes

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"multipaxos/internal/text/seqdiagram"
)

// maxNote is the length to which the text of a message is cut in a diagram. The page shows it all.
const maxNote = 100

// gutter is the number of columns before the first lane. It holds the number of the step.
const gutter = 6

// Ladder writes the run as a sequence diagram. Each node has a column, and time runs down.
func (r *Run) Ladder(w io.Writer) {
	spacing := min(24, max(12, 96/r.Size))
	layout := seqdiagram.Layout{Lanes: r.Size, First: gutter, Spacing: spacing}
	titles := layout.Blank()
	for lane := range r.Size {
		titles.Title(lane, fmt.Sprint("N", lane+1))
	}
	fmt.Fprintln(w, titles)
	for i, s := range r.Steps {
		row, note := layout.Lifelines(), ""
		row.Write(0, -gutter, fmt.Sprintf("%3d.", i+1))
		kind, rest, _ := strings.Cut(s.Message, " ")
		switch {
		case s.Order != "":
			row.Mark(s.Node-1, "● "+s.Order)
		case s.From == s.Node:
			row.Mark(s.Node-1, "↺ "+seqdiagram.Truncate(kind, spacing-4))
			note = rest
		default:
			row.LabeledArrow(s.From-1, s.Node-1, kind)
			note = rest
		}
		note = seqdiagram.Truncate(note, maxNote)
		for _, a := range s.Answers {
			note += "  ⇒ " + a
		}
		fmt.Fprintln(w, printable(strings.TrimRight(row.String()+"   "+strings.TrimSpace(note), " ")))
	}
	prefix := "  ✘  "
	for line := range strings.SplitSeq(r.Violation, "\n") {
		fmt.Fprintln(w, prefix+printable(line))
		prefix = "   "
	}
	r.printFinalStatuses(w)
}

// printable replaces control characters, so that a node's text cannot disturb the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func (r *Run) printFinalStatuses(w io.Writer) {
	last := slices.Clone(r.First)
	for _, s := range r.Steps {
		last[s.Node-1] = s.Status
	}
	for i, s := range last {
		if text := s.String(); text != "" {
			fmt.Fprintf(w, "     N%d %s\n", i+1, text)
		}
	}
}

// String describes the status in one line. It is empty for the zero Status.
func (s Status) String() string {
	var list []string
	if s.Leads {
		list = append(list, "leads")
	}
	if s.Term > 0 {
		list = append(list, fmt.Sprintf("term %d", s.Term))
	}
	if len(s.Log) > 0 {
		list = append(list, fmt.Sprintf("committed up to %d, log from %d: %s", s.Commit, s.first(), logTail(s.Log)))
	}
	if len(s.Holes) > 0 {
		list = append(list, fmt.Sprintf("holes at %v", s.Holes))
	}
	return strings.Join(list, ", ")
}

func logTail(log []Entry) string {
	const maxEntries = 8
	var list []string
	if len(log) > maxEntries {
		list = append(list, "…")
	}
	for _, e := range log[max(0, len(log)-maxEntries):] {
		text := seqdiagram.Truncate(fmt.Sprintf("%q", e.Data), 14)
		if e.Term > 0 {
			text = fmt.Sprintf("%d/%s", e.Term, text)
		}
		list = append(list, text)
	}
	return strings.Join(list, " ")
}
