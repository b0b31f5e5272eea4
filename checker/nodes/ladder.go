package nodes

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

// maxNote is the length to which the text of a message is cut in a diagram. The page shows it all.
const maxNote = 100

// Ladder writes the run as a sequence diagram. Each node has a column, and time runs down.
func (r *Run) Ladder(w io.Writer) {
	width := min(24, max(12, 96/r.Size))
	column := func(id int) int { return 6 + width*(id-1) }
	var head strings.Builder
	for id := 1; id <= r.Size; id++ {
		fmt.Fprintf(&head, "%*s", column(id)+1-head.Len(), fmt.Sprint("N", id))
	}
	fmt.Fprintln(w, head.String())
	for i, s := range r.Steps {
		line, note := overwrite(nil, 0, fmt.Sprintf("%3d.", i+1)), ""
		for id := 1; id <= r.Size; id++ {
			line = overwrite(line, column(id), "│")
		}
		kind, rest, _ := strings.Cut(s.Message, " ")
		switch {
		case s.Order != "":
			line = overwrite(line, column(s.Node), "● "+s.Order)
		case s.From == s.Node:
			line, note = overwrite(line, column(s.Node), "↺ "+truncate(kind, width-4)), rest
		default:
			drawArrow(line, column(s.From), column(s.Node), kind)
			note = rest
		}
		note = truncate(note, maxNote)
		for _, a := range s.Answers {
			note += "  ⇒ " + a
		}
		fmt.Fprintln(w, printable(strings.TrimRight(string(line)+"   "+strings.TrimSpace(note), " ")))
	}
	prefix := "  ✘  "
	for line := range strings.SplitSeq(r.Violation, "\n") {
		fmt.Fprintln(w, prefix+printable(line))
		prefix = "   "
	}
	r.printFinalStatuses(w)
}

// overwrite writes text over a line from a column on, and extends the line if necessary.
func overwrite(line []rune, at int, text string) []rune {
	runes := []rune(text)
	for len(line) < at+len(runes) {
		line = append(line, ' ')
	}
	copy(line[at:], runes)
	return line
}

// drawArrow draws a message between two columns, with its kind in the middle.
func drawArrow(line []rune, from, to int, kind string) {
	left, right := min(from, to), max(from, to)
	for at := left + 1; at < right; at++ {
		line[at] = '─'
	}
	if from < to {
		line[right-1] = '▶'
	} else {
		line[left+1] = '◀'
	}
	room := right - left - 4
	label := []rune(truncate(kind, room))
	copy(line[left+2+(room-len(label))/2:], label)
}

func truncate(text string, length int) string {
	if runes := []rune(text); len(runes) > length {
		return string(runes[:length-1]) + "…"
	}
	return text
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
		text := truncate(fmt.Sprintf("%q", e.Data), 14)
		if e.Term > 0 {
			text = fmt.Sprintf("%d/%s", e.Term, text)
		}
		list = append(list, text)
	}
	return strings.Join(list, " ")
}
