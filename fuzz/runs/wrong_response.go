package runs

import (
	"fmt"
	"slices"

	"multipaxos/checker/linear"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// A run usually ends at the first violated invariant, before any client has noticed. With
// Ending.KeepGoing it goes on, to show what the bug does to a client. This file checks the history
// after each response of such a run, and ends the run at the first response that is wrong.
//
// It checks as a client would, by calls and responses alone. The check at the end of an ordinary
// run is stricter: it also fails a linearizable history that contradicts the decided slots.

// Linearizability is the property that a sequential order of the operations explains all responses.
const Linearizability = "Linearizability"

// A responseChecker finds the first response that makes a history non-linearizable.
type responseChecker struct {
	history  *linear.Recorder
	trace    *trace.Recorder // nil if the run is not traced
	options  linear.Options
	sessions int // the limit on client sessions; see sim.Shape.Sessions

	responses int            // the number of responses so far
	wrong     *sim.Violation // the first wrong response, or nil
}

// maxUnanswered is the number of calls without a response beyond which a history is not examined.
// Each may double the search for a linearization, and nobody would read the result.
const maxUnanswered = 7

// check examines the history after a response, when clients have made this many calls.
func (c *responseChecker) check(calls int) {
	if c.wrong != nil {
		return
	}
	c.responses++
	if calls-c.responses > maxUnanswered {
		return
	}
	h := c.history.History()
	// The nodes reject the commands of evicted sessions, so a copy of the history shows those as
	// no-ops.
	if c.sessions > 0 {
		masked := *h
		masked.Events = slices.Clone(h.Events)
		maskEvicted(masked.Events, c.sessions)
		h = &masked
	}
	// Certificate tries the order of the slots. That takes linear time, and explains almost all
	// histories.
	if verdict, _ := linear.Certificate(h, c.options); verdict == linear.Linearizable {
		return
	}
	options := c.options
	options.KeepPending = true // an open call may have taken effect, even if no slot has it
	if linear.Porcupine(h, options) != linear.Violation {
		return
	}
	last := h.Events[len(h.Events)-1]
	c.wrong = &sim.Violation{Property: Linearizability, Detail: describeResponse(last.Client, last.Output)}
	if c.trace != nil {
		c.wrong.Event = c.trace.Seq()
	}
}

func describeResponse(client uint64, output string) string {
	return fmt.Sprintf("client %d got the response %s", client, output)
}

func (c *responseChecker) hasFailed() bool { return c.wrong != nil }

// explainWrongResponse checks the history as clients saw it, and adds the expected response to the
// description of the wrong one.
func (o *Outcome) explainWrongResponse(options linear.Options) (err error) {
	if o.Report, err = CheckResponses(o.History, options); err != nil {
		return err
	}
	if bad := o.Report.Counterexample; bad != nil && bad.Operation != nil {
		found, want := bad.Contrast()
		// Describe the operation that the report's page marks. It may precede the one that ended
		// the run, because check skips a history with too many open calls.
		o.WrongResponse().Detail = describeResponse(bad.Operation.Client, found) + ", want " + want
	}
	return nil
}

// CheckResponses checks a history as its clients saw it, by calls and responses alone.
func CheckResponses(h *linear.History, options linear.Options) (*linear.Report, error) {
	return linear.Check(withoutSlots(h), options)
}

// withoutSlots returns a copy of h that says nothing about slots. Decisions become notes, so that
// all events keep their positions.
func withoutSlots(h *linear.History) *linear.History {
	view := *h
	view.Events = slices.Clone(h.Events)
	for i := range view.Events {
		e := &view.Events[i]
		if e.Kind == linear.Decided {
			*e = linear.Event{Kind: linear.Note, Time: e.Time, Note: "decided"}
		}
		e.Slot = 0
		e.Before = 0
	}
	return &view
}
