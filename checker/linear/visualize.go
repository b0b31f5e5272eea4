package linear

import (
	"bytes"
	"html/template"
	"io"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/linear/figure"
	"multipaxos/internal/text/textfile"
)

// drawn is the number of executed slots in a visualization, which fills a few screens.
const (
	drawn        = 24
	drawnTimeout = 2 * time.Second
)

// A Story describes the run in the banner above a visualization.
type Story struct {
	Failure string        // Failure is the violated property, if any.
	Cause   string        // Cause lists what led to the failure, one finding per line.
	Event   uint64        // Event is the failure's number in the trace, or 0.
	At      time.Duration // At is the time to show; 0 means the violation, or else the start.
	Command string        // Command reproduces the run.
	Page    string        // Page is the trace page, in the same directory.

	// Explanation follows the headline as it is, so its writer must have escaped all text in it.
	Explanation template.HTML

	// Figure is what only the trace of a simulated run can add to the page. It may be nil.
	Figure *figure.Figure
}

// Visualize is Draw without a Story.
func Visualize(h *History, report *Report, path string) error { return Draw(h, report, Story{}, path) }

// Draw writes Porcupine's visualization of the operations around the violation, or else of the
// first ones, as a self-contained HTML file. It always draws the operations that the report names.
// Rows below the clients show leaders, crashes, partitions, decided slots and notes.
func Draw(h *History, report *Report, story Story, path string) error {
	w := h.windowToDraw(report, story.At)
	for _, o := range report.named() {
		w.include(o)
	}
	first, last := w.bounds()
	if f := story.Figure; f != nil && f.Stuck != nil {
		call := f.Stuck.Start / figure.Scale
		if report.Counterexample == nil {
			w = h.windowBefore(call)
			first, last = w.bounds()
		}
		last = max(last, min(call+drawn, int64(len(h.Events))))
	}
	m := model(w.initial)
	if w.initial == nil {
		m = orderModel(report.placed)
	}
	m = h.withLabels(m, w, report.Smallest)
	operations, clients := h.rows(w, last, report)
	annotations := append(h.violationMarker(report, first, last), h.annotations(first, last)...)
	if story.Figure != nil {
		stretch(operations, annotations)
		annotations = withFigure(annotations, story.Figure, first*figure.Scale, last*figure.Scale)
	}
	parts := partition(operations)
	info := searchToDraw(m, w, parts, report)
	info.AddAnnotations(annotations)
	var drawing bytes.Buffer
	if err := porcupine.Visualize(m, info, &drawing); err != nil {
		return err
	}
	return textfile.WriteWith(path, func(out io.Writer) error {
		return frame(out, drawing.String(), banner{Story: story, Report: report, Window: w, Clients: clients,
			Boxes: len(operations), WrongBox: slices.IndexFunc(slices.Concat(parts...), report.blames)})
	})
}

// visibleRows is the number of clients that fit on the first screen, below the banner.
const visibleRows = 8

// rows returns the window's operations, and the client of each row.
func (h *History) rows(w window, end int64, r *Report) ([]porcupine.Operation, []uint64) {
	operations := porcupineOperations(h.Machine, slices.Clone(w.operations), r.named()...)
	var clients []uint64
	for i := range operations {
		operations[i].Return = min(operations[i].Return, end) // A pending operation ends at the right edge.
		if operations[i].ClientId == len(clients) {
			clients = append(clients, operations[i].Metadata.(*Operation).Client)
		}
	}

	if i := slices.IndexFunc(operations, r.blames); i >= 0 && operations[i].ClientId >= visibleRows {
		row := operations[i].ClientId
		clients[0], clients[row] = clients[row], clients[0]
		for i := range operations {
			if o := &operations[i]; o.ClientId == 0 || o.ClientId == row {
				o.ClientId = row - o.ClientId
			}
		}
	}
	return operations, clients
}

// searchToDraw runs Porcupine on the partitions of a window.
func searchToDraw(m porcupine.Model, w window, parts [][]porcupine.Operation, r *Report) porcupine.LinearizationInfo {
	b := newBudget(r.limit, w.operations)
	for _, part := range parts {
		limit(part, drawnTimeout, b)
	}
	m.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return parts }
	_, info := porcupine.CheckOperationsVerbose(m, slices.Concat(parts...), 0)

	orders := info.PartialLinearizations() // shares its memory with info
	for i, part := range parts {
		blamed := slices.IndexFunc(part, r.blames)
		orders[i] = blameFirst(orders[i], blamed, len(part))
	}
	return info
}

// named returns the operations of the counterexample: the wrong one, and the one it contradicts.
func (r *Report) named() (operations []Operation) {
	bad := r.Counterexample
	if bad == nil || bad.Event < 0 { // A Search may blame something that is not in the history.
		return nil
	}
	for _, o := range []*Operation{bad.Operation, bad.Other} {
		if o != nil {
			operations = append(operations, *o)
		}
	}
	return operations
}

// blames reports whether an operation is the counterexample.
func (r *Report) blames(o porcupine.Operation) bool {
	bad := r.Counterexample
	return bad != nil && bad.Operation != nil && bad.Operation.Call == o.Metadata.(*Operation).Call
}

// blameFirst arranges the partial linearizations of n operations so that the page opens on one that
// cannot place the blamed operation. If two responses contradict each other, either could be marked
// as invalid, and the mark must agree with the headline.
func blameFirst(orders [][]int, blamed, n int) [][]int {
	if len(orders) == 0 || len(orders[0]) == n {
		return orders // the responses alone may be linearizable, although the slots are wrong
	}
	beforeBlamed := func(order []int) []int {
		if i := slices.Index(order, blamed); i >= 0 {
			return order[:i]
		}
		return order
	}
	slices.SortFunc(orders, slices.Compare) // Porcupine lists them in random order
	longerFirst := func(a, b []int) int { return len(b) - len(a) }
	first := beforeBlamed(slices.MinFunc(orders, func(a, b []int) int {
		return longerFirst(beforeBlamed(a), beforeBlamed(b))
	}))

	// Porcupine would move a longer one to the front.
	orders = slices.DeleteFunc(orders, func(o []int) bool { return len(o) > len(first) || slices.Equal(o, first) })
	slices.SortStableFunc(orders, longerFirst)
	return slices.Insert(orders, 0, first)
}

func (h *History) windowToDraw(report *Report, at time.Duration) window {
	if s := report.Smallest; s != nil {
		return window{initial: s.initial, operations: s.Operations}
	}
	if report.neighborhood != nil {
		return window{operations: report.neighborhood}
	}
	p := parse(h)
	if h.Search != nil {
		return p.searchedWindow(report)
	}
	// A window of slots lacks reads and open calls, so a short history without a log is drawn whole.
	// The search for its order is exponential in the number of calls that are open at once.
	if report.Slots == 0 && len(p.operations) <= drawn && widthWithPending(p.operations) <= visibleRows {
		return window{initial: p.initial(), operations: p.operations}
	}
	if bad := report.Counterexample; bad != nil {
		return p.around(bad.Slot, drawn*3/4, drawn/4, bad.Operation)
	}
	if reads := p.readsAnsweredAt(at); at != 0 && len(reads) > 0 {
		// A stale read may break a rule of the protocol, although an order explains its response.
		w := p.around(reads[0].Before, drawn*3/4, drawn/4, nil)
		for _, o := range reads[:min(len(reads), drawn)] {
			w.include(o)
		}
		return w
	}
	w := p.around(h.decidedBy(at), drawn*3/4, drawn/4, nil)
	if at == 0 {
		w = p.around(0, 0, drawn, nil)
	}
	if len(w.operations) == 0 { // Nothing was executed, so show the calls.
		w.operations = p.operations[:min(len(p.operations), drawn)]
	}
	return w
}

// readsAnsweredAt returns the reads that bypassed the log, and got their responses at a time.
func (p *parsed) readsAnsweredAt(at time.Duration) (reads []Operation) {
	for _, o := range p.operations {
		if o.Before != 0 && p.Events[o.Return].Time == at {
			reads = append(reads, o)
		}
	}
	return reads
}

// windowBefore returns the last operations before a call that never ends. They are few, so that the
// row of that call is on the first screen.
func (h *History) windowBefore(call int64) window {
	const slots = visibleRows / 2
	p := parse(h)
	w := p.around(h.decidedBy(h.Events[call].Time), slots-1, 1, nil)
	if len(w.operations) == 0 {
		w.operations = slices.DeleteFunc(p.operations, func(o Operation) bool { return o.Call != call })
	}
	return w
}

// decidedBy returns the highest slot decided by a time. Without a log, the responses tell.
func (h *History) decidedBy(at time.Duration) (slot uint64) {
	for i := range h.Events {
		if e := &h.Events[i]; (e.Kind == Decided || e.Kind == Return) && e.Time <= at {
			slot = max(slot, e.Slot)
		}
	}
	return slot
}

// bounds returns the position of the first call, and the one after the last event.
func (w window) bounds() (first, last int64) {
	first = Infinity
	for i := range w.operations {
		o := &w.operations[i]
		first = min(first, o.Call)
		last = max(last, o.Call+1)
		if !o.Pending() {
			last = max(last, o.Return+1)
		}
	}
	return min(first, last), last
}
