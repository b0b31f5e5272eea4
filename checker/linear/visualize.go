package linear

import (
	"bytes"
	"html/template"
	"io"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/linear/figure"
	"multipaxos/checker/linear/internal/work"
	"multipaxos/internal/text/textfile"
)

// This file writes the HTML page of a history. Porcupine draws a row for each client, a box for
// each operation, and the order that its search has found. [Draw] prepares that drawing in these
// steps:
//
//   - Select an excerpt, because a whole history is too long to draw (selection.go).
//   - Give each client a row, and each box a label (labels.go).
//   - Have Porcupine search the excerpt, and mark the response that the report blames (blame.go).
//   - Add rows for leaders, faults and decisions (annotate.go).
//   - Put a banner with the verdict above the drawing (banner.go).

// A Story is what the caller knows about a run beyond its history, such as why the run failed. The
// banner above the drawing shows it. All fields are optional.
type Story struct {
	Failure string        // Failure is the violated property, if any.
	Cause   string        // Cause lists what led to the failure, one finding per line.
	Event   uint64        // Event is the failure's number in the trace, or 0.
	At      time.Duration // At is the time to show; 0 means the violation, or else the start.
	Command string        // Command reproduces the run.
	Page    string        // Page links to the page that steps through the run, in the same directory.

	// Explanation follows the headline as it is, so its writer must have escaped all text in it.
	Explanation template.HTML

	// Figure is what only the trace of a simulated run can add to the page. It may be nil.
	Figure *figure.Figure
}

// stuckCall returns the index of the event of a call that never ends, if the story has one.
func (s Story) stuckCall() (event int64, ok bool) {
	if s.Figure == nil || s.Figure.Stuck == nil {
		return 0, false
	}
	return s.Figure.Stuck.Start / figure.Scale, true
}

// Visualize is Draw without a Story.
func Visualize(h *History, report *Report, path string) error { return Draw(h, report, Story{}, path) }

// Draw writes Porcupine's visualization of the operations around the violation, or else of the
// first ones, as a self-contained HTML file. It always draws the operations that the report names.
// Rows below the clients show leaders, crashes, partitions, decided slots and notes.
func Draw(h *History, report *Report, story Story, path string) error {
	shown := h.selectForDrawing(report, story)
	boxes, clients := h.layOut(shown, report)
	annotations := append(h.violationMarker(report, shown.left, shown.right), h.annotations(shown.left, shown.right)...)
	if story.Figure != nil { // A Figure has a finer time scale, with figure.Scale moments per event.
		toMoments(boxes, annotations)
		annotations = withFigure(annotations, story.Figure, shown.left*figure.Scale, shown.right*figure.Scale)
	}

	short := newShortener(h.Machine, shown.operations, report.Counterexample, report.Smallest)
	model := h.withLabels(modelToDraw(shown.excerpt, report), shown.excerpt, report.Smallest, short)
	parts := partitionByKey(boxes)
	info, gaveUp := searchToDraw(model, parts, Options{Limit: report.limit}.newBudget(shown.operations))
	report.markBlamed(&info, parts)
	info.AddAnnotations(annotations)
	var drawing bytes.Buffer
	if err := porcupine.Visualize(model, info, &drawing); err != nil {
		return err
	}

	b := banner{Story: story, Report: report, Excerpt: shown.excerpt, Clients: clients, Boxes: len(boxes),
		WrongBox: slices.IndexFunc(slices.Concat(parts...), report.blames), gaveUp: gaveUp, short: short}
	return textfile.WriteWith(path, func(out io.Writer) error { return writePage(out, drawing.String(), b) })
}

// visibleRows is the number of clients that fit on the first screen, below the banner.
const visibleRows = 8

// layOut returns a box for each operation, and the client of each row. Porcupine calls the row of a
// box its ClientId.
func (h *History) layOut(shown selection, report *Report) (boxes []porcupine.Operation, clients []uint64) {
	boxes = porcupineOperations(h.Machine, slices.Clone(shown.operations), report.blamedOperations()...)
	for i := range boxes {
		boxes[i].Return = min(boxes[i].Return, shown.right) // A pending operation ends at the right edge.
		if isNewRow := boxes[i].ClientId == len(clients); isNewRow {
			clients = append(clients, boxes[i].Metadata.(*Operation).Client)
		}
	}
	if i := slices.IndexFunc(boxes, report.blames); i >= 0 && boxes[i].ClientId >= visibleRows {
		swapWithTopRow(boxes, clients, boxes[i].ClientId) // The wrong response must be on the first screen.
	}
	return boxes, clients
}

func swapWithTopRow(boxes []porcupine.Operation, clients []uint64, row int) {
	clients[0], clients[row] = clients[row], clients[0]
	for i := range boxes {
		switch box := &boxes[i]; box.ClientId {
		case 0:
			box.ClientId = row
		case row:
			box.ClientId = 0
		}
	}
}

// modelToDraw returns the model with which Porcupine orders an excerpt. If the state
// before the excerpt is unknown, no search is possible, and only the order that the report has is
// shown.
func modelToDraw(e excerpt, report *Report) porcupine.Model {
	if e.initial == nil {
		return fixedOrderModel(report.ownOrder)
	}
	return porcupineModel(e.initial)
}

// fixedOrderModel accepts only the given order, so that Porcupine draws it. Its state is the number
// of operations that have taken effect.
func fixedOrderModel(order []Placement) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return 0 },
		Step: func(current, input, _ any) (bool, any) {
			n := current.(int)
			return n < len(order) && order[n].Call == input.(*porcupineInput).Call, n + 1
		},
		DescribeState: func(current any) string { return order[current.(int)-1].State },
	}
}

// searchToDraw runs Porcupine on the partitions of an excerpt, and returns the orders that it
// found. If a search gave up, a longer order may exist.
func searchToDraw(m porcupine.Model, parts [][]porcupine.Operation, b *work.Budget) (
	info porcupine.LinearizationInfo, gaveUp bool) {
	const timeout = 2 * time.Second
	var allowances []*work.Allowance
	for _, part := range parts {
		allowances = append(allowances, shareAllowance(part, timeout, b))
	}
	m.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return parts }
	result, info := porcupine.CheckOperationsVerbose(m, slices.Concat(parts...), 0)
	gaveUp = result != porcupine.Ok && slices.ContainsFunc(allowances, (*work.Allowance).Exhausted)

	// The model rejects every step once its allowance of work is spent. But Porcupine replays the
	// orders when it draws them, and would panic at a rejected step. So lift the limit.
	for _, part := range parts {
		shareAllowance(part, math.MaxInt64, nil)
	}
	return info, gaveUp
}
