package linear

import (
	"bytes"
	"io"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/host"
)

// drawn is the number of executed slots in a drawing: a few screens.
const (
	drawn        = 24
	drawnTimeout = 2 * time.Second
)

// Story describes the run above a drawing.
type Story struct {
	Failure string        // what the run broke; "": nothing
	Cause   string        // what led to the failure, one finding per line
	Event   uint64        // of the trace, that broke it; 0: none
	At      time.Duration // the time to show; 0: that of the report's violation, or the first
	Command string        // that does the run again
	Page    string        // the inspection page, beside the drawing
}

// Visualize is Draw without a Story.
func Visualize(h *History, report *Report, path string) error { return Draw(h, report, Story{}, path) }

// Draw writes an HTML file with the operations around the violation, or the first ones, and
// porcupine's order of them. Rows below the clients show leaders, crashes, partitions, decided
// slots and notes. The file needs no network.
func Draw(h *History, report *Report, story Story, path string) error {
	w := h.windowToDraw(report, story.At)
	first, last := w.bounds()
	info, clients := h.search(w, last)
	info.AddAnnotations(wrongAnswer(report, first, last))
	info.AddAnnotations(h.annotations(first, last))
	var drawing bytes.Buffer
	if err := porcupine.Visualize(model(w.initial), info, &drawing); err != nil {
		return err
	}
	return host.WriteFile(path, func(out io.Writer) error {
		return frame(out, drawing.String(), banner{Story: story, Report: report, Window: w, Clients: clients})
	})
}

// search has porcupine order the window's operations, and returns the clients by row.
func (h *History) search(w window, end int64) (porcupine.LinearizationInfo, []uint64) {
	formatState := make([]Operation, len(w.operations))
	copy(formatState, w.operations)
	operations := porcupineOperations(h.Machine, formatState)
	var clients []uint64
	for i := range operations {
		operations[i].Return = min(operations[i].Return, end) // a pending operation ends with the drawing
		if operations[i].ClientId == len(clients) {
			clients = append(clients, operations[i].Metadata.(*Operation).Client)
		}
	}
	m := model(w.initial)
	m.Partition = func(operations []porcupine.Operation) [][]porcupine.Operation {
		parts := partition(operations)
		for _, p := range parts {
			limit(p, drawnTimeout)
		}
		return parts
	}
	_, info := porcupine.CheckOperationsVerbose(m, operations, 0)
	return info, clients
}

func (h *History) windowToDraw(report *Report, at time.Duration) window {
	if s := report.Smallest; s != nil {
		return window{initial: s.initial, operations: s.Operations}
	}
	p := parse(h)
	if bad := report.Counterexample; bad != nil {
		return p.around(Options{}, bad.Slot, drawn*3/4, drawn/4, bad.Operation)
	}
	w := p.around(Options{}, h.decidedBy(at), drawn*3/4, drawn/4, nil)
	if at == 0 {
		w = p.around(Options{}, 0, 0, drawn, nil)
	}
	if len(w.operations) == 0 { // nothing was executed: show what was called
		w.operations = p.operations[:min(len(p.operations), drawn)]
	}
	return w
}

// decidedBy returns the highest slot decided by a time.
func (h *History) decidedBy(at time.Duration) (slot uint64) {
	for i := range h.Events {
		if e := &h.Events[i]; e.Kind == Decided && e.Time <= at {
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
