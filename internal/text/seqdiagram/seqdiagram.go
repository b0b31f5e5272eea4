// Package seqdiagram draws sequence diagrams as text. Each node has a lane, time runs down, and each
// step is a row:
//
//	N1    N2    N3
//	 ├─────┼────▶●    N3 receives a message from N1
//	 │x────┤     │    a message from N2 to N1 is lost
//	 │───Ask────▶│    a labeled arrow
//
// The package knows only lanes and arrows. Its callers decide what a step is, and add the text on
// both sides: impl/trace for a trace, checker/tlc for a counterexample of the specification, and
// checker/nodes for a run of any protocol.
package seqdiagram

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A Layout places the lanes, which are numbered from 0. Its other units are columns of text.
type Layout struct {
	Lanes   int
	First   int // the column of lane 0
	Spacing int // the distance between two lanes
	Width   int // the width of a row, unless a text extends it
}

// Centered returns a layout in which each lane runs down the middle of a strip of its own.
func Centered(lanes, spacing int) Layout {
	return Layout{Lanes: lanes, First: spacing / 2, Spacing: spacing, Width: lanes * spacing}
}

func (l Layout) has(lane int) bool   { return 0 <= lane && lane < l.Lanes }
func (l Layout) column(lane int) int { return l.First + lane*l.Spacing }

// A Row is one line of a diagram. Its methods draw nothing for a lane that the layout lacks, so a
// diagram can leave nodes out.
type Row struct {
	layout Layout
	cells  []rune
}

// Blank returns a row of spaces.
func (l Layout) Blank() *Row {
	r := &Row{layout: l}
	r.extend(l.Width)
	return r
}

// Lifelines returns a row with a lifeline in each lane.
func (l Layout) Lifelines() *Row {
	r := l.Blank()
	for lane := range l.Lanes {
		r.Lifeline(lane)
	}
	return r
}

func (r *Row) String() string { return string(r.cells) }

func (r *Row) extend(width int) {
	for len(r.cells) < width {
		r.cells = append(r.cells, ' ')
	}
}

// Write draws text, starting offset columns to the right of a lane.
func (r *Row) Write(lane, offset int, text string) {
	if r.layout.has(lane) {
		at, runes := r.layout.column(lane)+offset, []rune(text)
		r.extend(at + len(runes))
		copy(r.cells[at:], runes)
	}
}

// Mark draws text that starts in a lane.
func (r *Row) Mark(lane int, text string) { r.Write(lane, 0, text) }

// Title draws a name that ends in a lane.
func (r *Row) Title(lane int, name string) { r.Write(lane, 1-utf8.RuneCountInString(name), name) }

const lifeline = '│'

// Lifeline draws the vertical line of a lane.
func (r *Row) Lifeline(lane int) { r.Mark(lane, string(lifeline)) }

// Arrow draws a message that arrives. It joins the lifelines that it meets. Its head is just before
// the receiver's lane, or in that lane if a node sends to itself.
func (r *Row) Arrow(from, to int) { r.arrow(from, to, '▶', '◀') }

// Lost draws a message like Arrow, with an x for its head.
func (r *Row) Lost(from, to int) { r.arrow(from, to, 'x', 'x') }

func (r *Row) arrow(from, to int, rightHead, leftHead rune) {
	if !r.layout.has(from) || !r.layout.has(to) {
		return
	}
	start, end := r.layout.column(from), r.layout.column(to)
	if start == end {
		r.cells[end] = rightHead
		return
	}
	step, head, tail := 1, rightHead, '├'
	if end < start {
		step, head, tail = -1, leftHead, '┤'
	}
	for at := start; at != end; at += step {
		switch {
		case r.cells[at] != lifeline:
			r.cells[at] = '─'
		case at == start:
			r.cells[at] = tail
		default:
			r.cells[at] = '┼'
		}
	}
	r.cells[end-step] = head
}

// LabeledArrow draws a message between two different lanes, with a label in its middle. It joins no
// lifelines, and hides those that it crosses. The spacing must be at least 5.
func (r *Row) LabeledArrow(from, to int, label string) {
	if !r.layout.has(from) || !r.layout.has(to) {
		return
	}
	left, right := r.layout.column(min(from, to)), r.layout.column(max(from, to))
	for at := left + 1; at < right; at++ {
		r.cells[at] = '─'
	}
	if from < to {
		r.cells[right-1] = '▶'
	} else {
		r.cells[left+1] = '◀'
	}
	room := right - left - 4
	runes := []rune(Truncate(label, room))
	copy(r.cells[left+2+(room-len(runes))/2:], runes)
}

// Truncate cuts text to at most a positive number of columns, and marks a cut with an ellipsis. It
// keeps an escape whole, and a letter with its accents. Package abbrev knows all of Unicode's
// characters, but it needs another module, and checker/nodes must need none.
func Truncate(text string, columns int) string {
	if utf8.RuneCountInString(text) <= columns {
		return text
	}
	kept := ""
	for rest := text; columns > 0; {
		r, _, tail, err := strconv.UnquoteChar(rest, '"')
		if err != nil { // a quote, or a backslash that begins no escape
			tail = rest[1:]
		}
		if !unicode.IsMark(r) {
			kept = strings.TrimSuffix(text, rest)
		}
		columns -= utf8.RuneCountInString(strings.TrimSuffix(rest, tail))
		rest = tail
	}
	return kept + "…"
}

// Wrap joins the items to lines of up to width columns. An item that is longer gets its own line.
func Wrap(items []string, width int) (lines []string) {
	for _, item := range items {
		last := len(lines) - 1
		if last >= 0 && utf8.RuneCountInString(lines[last])+2+utf8.RuneCountInString(item) <= width {
			lines[last] += ", " + item
		} else {
			lines = append(lines, item)
		}
	}
	return lines
}
