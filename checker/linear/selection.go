package linear

import (
	"slices"
	"time"
)

// A page has room for a few dozen operations, and a history may have millions. This file selects
// the excerpt that is drawn. It prefers, in this order:
//
//   - the operations that the check of a history without slots has found to show the violation;
//   - the order that the history's own search has found;
//   - the whole history, if it is short and has no log;
//   - the slots around the violation, or around the time at which the run failed;
//   - the first slots.
//
// If a run failed only because a call was stuck, that is, never ended, the page shows the slots
// before that call instead.

// The size of a drawing, in executed slots or else in operations. It fills a few screens.
const (
	drawnSlots  = 24
	drawnBefore = drawnSlots * 3 / 4 // those before the violation
	drawnAfter  = drawnSlots / 4     // the violation, and those after it
)

// A selection is the part of a history that a page draws.
type selection struct {
	excerpt
	left, right int64 // the edges of the drawing, as indices of events
}

// selectForDrawing returns what to draw. It includes the operations of the counterexample. The
// story tells when and how the run failed.
func (h *History) selectForDrawing(report *Report, story Story) (s selection) {
	stuckCall, isStuck := story.stuckCall()
	if isStuck && report.Counterexample == nil {
		s.excerpt = parse(h).beforeStuckCall(stuckCall)
	} else {
		s.excerpt = h.excerptToDraw(report, story.At)
	}
	for _, o := range report.blamedOperations() {
		s.include(o)
	}

	s.left, s.right = s.bounds()
	if isStuck { // Leave room for the bar of that call.
		s.right = max(s.right, min(stuckCall+drawnSlots, int64(len(h.Events))))
	}
	return s
}

// excerptToDraw returns the first excerpt that applies, of those that the top of this file lists.
func (h *History) excerptToDraw(report *Report, failedAt time.Duration) excerpt {
	if s := report.Smallest; s != nil {
		return excerpt{initial: s.initial, operations: s.Operations}
	}
	if report.nearViolation != nil {
		return excerpt{operations: report.nearViolation}
	}
	// p.around takes a slot, how many slots to draw before it and from it on, and an operation that
	// must be drawn too.
	switch p, bad := parse(h), report.Counterexample; {
	case h.Search != nil:
		return p.orFirstCalls(p.ofOwnSearch(report))
	case report.Slots == 0 && p.fitsOnPage(): // An excerpt of slots would lack reads and open calls.
		return excerpt{initial: p.initial(), operations: p.operations}
	case bad != nil:
		return p.around(bad.Slot, drawnBefore, drawnAfter, bad.Operation)
	case failedAt != 0:
		return p.orFirstCalls(p.aroundTime(failedAt))
	default:
		return p.orFirstCalls(p.around(0, 0, drawnSlots, nil))
	}
}

// fitsOnPage reports whether the whole history can be drawn. It must also be narrow, because the
// search for its order is exponential in the number of calls that are open at once.
func (p *parsedHistory) fitsOnPage() bool {
	return len(p.operations) <= drawnSlots && widthWithPending(p.operations) <= visibleRows
}

// orFirstCalls returns e or, if e is empty because nothing took effect, the history's first calls.
func (p *parsedHistory) orFirstCalls(e excerpt) excerpt {
	if len(e.operations) == 0 {
		e.operations = p.operations[:min(len(p.operations), drawnSlots)]
	}
	return e
}

// ofOwnSearch returns the operations that a Search placed, and the one that it could not place.
func (p *parsedHistory) ofOwnSearch(report *Report) (e excerpt) {
	for _, placed := range report.ownOrder {
		i, _ := slices.BinarySearchFunc(p.operations, Operation{Call: placed.Call}, byCall)
		e.operations = append(e.operations, p.operations[i])
	}
	if bad := report.Counterexample; bad != nil && bad.Event >= 0 {
		e.operations = append(e.operations, *bad.Operation)
	}
	return e
}

// aroundTime returns the slots around the time at which a run failed. If reads were answered just
// then, it returns them, and the slots around the state that they saw: a stale read may break a
// rule of the protocol, although an order explains its response.
func (p *parsedHistory) aroundTime(at time.Duration) excerpt {
	reads := p.readsAnsweredAt(at)
	if len(reads) == 0 {
		return p.around(p.decidedBy(at), drawnBefore, drawnAfter, nil)
	}
	e := p.around(reads[0].Before, drawnBefore, drawnAfter, nil)
	for _, o := range reads[:min(len(reads), drawnSlots)] {
		e.include(o)
	}
	return e
}

// beforeStuckCall returns the last operations before a call that never ends. They are few, so that
// the row of that call is on the first screen.
func (p *parsedHistory) beforeStuckCall(call int64) excerpt {
	const slots = visibleRows / 2
	e := p.around(p.decidedBy(p.Events[call].Time), slots-1, 1, nil)
	if len(e.operations) == 0 {
		e.operations = slices.DeleteFunc(slices.Clone(p.operations), func(o Operation) bool { return o.Call != call })
	}
	return e
}

// readsAnsweredAt returns the reads that bypassed the log, and got their responses at a time.
func (p *parsedHistory) readsAnsweredAt(at time.Duration) (reads []Operation) {
	for _, o := range p.operations {
		if o.Before != 0 && p.Events[o.Return].Time == at {
			reads = append(reads, o)
		}
	}
	return reads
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
