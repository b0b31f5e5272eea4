package linear

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/linear/figure"
	"multipaxos/internal/text/abbrev"
)

// Porcupine's drawing has a row for each client. This file adds rows of annotations, which show
// what else happened: leaders, crashes, partitions, decided slots, and a marker for the violation.
// An annotation is a point or a bar. Its times are positions in the history, that is, indices of
// events. The page of a simulated run may also have a Figure, with what only the run's trace knows.
// Its times are moments, of which [figure.Scale] lie between two events.

// The rows of annotations. Porcupine sorts rows by name, so each starts with a number. It
// shows their details as plain text, unlike those of operations, so they must not be escaped.
const (
	rowWrong     = "0 wrong response"
	rowStuck     = "0 "
	rowLeader    = "1 leader"
	rowCrash     = "2 down "
	rowPartition = "3 partition "
	rowFault     = "3 latest fault"
	rowDecided   = "4 decided slot"
	rowNote      = "5 "
)

const (
	leaderColor   = "#d1c4e9"
	conflictColor = "#ffcdd2"
	markerColor   = "#ef9a9a"
)

// violationMarker marks the response that no order explains, if it lies between two positions.
func (h *History) violationMarker(report *Report, first, last int64) []porcupine.Annotation {
	bad := report.Counterexample
	if bad == nil || bad.Event < first || bad.Event > last {
		return nil
	}
	description := "rule " + string(bad.Rule)
	switch {
	case report.Verdict == Unknown:
		description = "not explained"
	case bad.Rule == RuleOrder:
		description = "not linearizable"
	}
	details := bad.describe(report.shortener())
	if h.hasFile() {
		details = bad.Where + ": " + details
	}
	return []porcupine.Annotation{{Tag: rowWrong, Start: bad.Event, BackgroundColor: markerColor,
		Description: description, Details: details}}
}

// annotations returns the notes and decisions between two positions, clipped to that range.
func (h *History) annotations(first, last int64) []porcupine.Annotation {
	var all []porcupine.Annotation
	open := map[string]porcupine.Annotation{} // the unfinished bar of each row
	var rows []string                         // the keys of open, in the order in which the bars began
	finish := func(row string, end int64) {
		if bar, begun := open[row]; begun {
			bar.End = end
			all = append(all, bar)
			delete(open, row)
		}
	}
	lastFault := -1 // the position of the previous note of a fault
	for i := range h.Events {
		e, at := &h.Events[i], int64(i)
		if e.Kind != Decided && e.Kind != Note {
			continue
		}
		bar := annotation(e, at)
		if e.Note == NoteFault {
			bar.Details = fmt.Sprintf("%s: %s %s", h.cite(i), e.Text, e.Node)
			// Jepsen reports each fault twice: when it begins to inject it, and when it has done so.
			if begun := open[rowFault]; i == lastFault+1 && begun.Description == bar.Description {
				bar.Start = begun.Start
				delete(open, rowFault)
			}
			lastFault = i
		}
		finish(bar.Tag, at)
		if e.Note == NoteCrash || e.Note == NotePartition || e.Note == NoteLeader || e.Note == NoteFault {
			open[bar.Tag] = bar
			rows = append(rows, bar.Tag)
		} else {
			all = append(all, bar)
		}
	}
	for _, row := range rows {
		finish(row, int64(len(h.Events)))
	}
	return clip(all, first, last)
}

// toMoments converts positions in the history to the moments of a Figure.
func toMoments(operations []porcupine.Operation, annotations []porcupine.Annotation) {
	for i := range operations {
		operations[i].Call *= figure.Scale
		operations[i].Return *= figure.Scale
	}
	for i := range annotations {
		annotations[i].Start *= figure.Scale
		annotations[i].End *= figure.Scale
	}
}

// withFigure replaces the rows of leaders and decisions by those of the Figure, and adds the bar of
// a call that never ends. The Figure knows more than the history, which does not say when a leader
// steps down, and has only one decision of each slot.
func withFigure(all []porcupine.Annotation, f *figure.Figure, first, last int64) []porcupine.Annotation {
	all = slices.DeleteFunc(all, func(a porcupine.Annotation) bool {
		isReplacedDecision := a.Tag == rowDecided && len(f.Decisions) > 0
		return a.Tag == rowLeader || isReplacedDecision
	})
	var leaders []porcupine.Annotation
	for _, bar := range f.Leaders {
		leaders = append(leaders, porcupine.Annotation{Tag: rowLeader + " " + bar.Row, Start: bar.Start, End: bar.End,
			Description: bar.Text, Details: bar.Details, BackgroundColor: leaderColor})
	}
	all = append(all, clip(leaders, first, last)...)
	if bar := f.Stuck; bar != nil {
		all = append(all, porcupine.Annotation{Tag: rowStuck + bar.Row, Start: max(bar.Start, first), End: last,
			Description: bar.Text, Details: bar.Details, BackgroundColor: conflictColor})
	}

	// All decisions of the slot are drawn, side by side, even if they lie outside the drawing. They
	// follow the start of a leader's bar that the left edge has cut.
	at := first
	for _, bar := range f.Decisions {
		at = max(at+1, min(bar.Start, last))
		all = append(all, porcupine.Annotation{Tag: rowDecided + " " + bar.Row, Start: at, End: at,
			Description: bar.Text, Details: bar.Details, BackgroundColor: conflictColor})
	}
	return all
}

// clip returns the parts of the annotations that lie between two positions.
func clip(all []porcupine.Annotation, first, last int64) []porcupine.Annotation {
	var inside []porcupine.Annotation
	for _, bar := range all {
		bar.End = max(bar.End, bar.Start)
		if bar.Start <= last && bar.End >= first {
			bar.Start, bar.End = max(bar.Start, first), min(bar.End, last)
			inside = append(inside, bar)
		}
	}
	return inside
}

// annotation turns a note or a decision into a point.
func annotation(e *Event, at int64) porcupine.Annotation {
	a := porcupine.Annotation{Start: at, Description: e.Node,
		Details: fmt.Sprintf("%s %s at %v: %s", e.Note, e.Node, e.Time, e.Text)}
	switch {
	case e.Kind == Decided:
		a.Tag, a.Description, a.BackgroundColor = rowDecided, fmt.Sprint(e.Slot), "#e1f5fe"
		a.Details = fmt.Sprintf("slot %d decided at %v: %v", e.Slot, e.Time,
			command{e.Client, e.Seq, e.Input})
	case e.Note == NoteFault:
		name, _, _ := strings.Cut(e.Text, " ")
		a.Tag, a.Description, a.BackgroundColor = rowFault, abbrev.Truncate(name, 40), "#ffe0b2"
	case e.Note == NoteLeader:
		a.Tag, a.BackgroundColor = rowLeader, leaderColor
	case e.Note == NoteCrash:
		a.Tag, a.Description, a.BackgroundColor = rowCrash+e.Node, "down", "#cfd8dc"
	case e.Note == NoteRestart:
		a.Tag, a.Description, a.BackgroundColor = rowCrash+e.Node, "up", "#dcedc8"
	case e.Note == NotePartition:
		// The text is in the tooltip: a long label would stretch every operation that overlaps it.
		a.Tag, a.Description, a.BackgroundColor = rowPartition+e.Node, "cut", "#ffe0b2"
	case e.Note == NoteHeal:
		a.Tag, a.Description, a.BackgroundColor = rowPartition+e.Node, "healed", "#dcedc8"
	default:
		a.Tag, a.Description = rowNote+e.Note, e.Node+" "+e.Text
	}
	return a
}
