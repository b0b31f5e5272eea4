package predicate

import (
	"multipaxos/checker/model"
	"multipaxos/impl/trace"
)

// A Watcher is a check that needs the whole run, whereas a predicate of [All] sees one state at a
// time. The trace validator (package refine) shows the Watcher each valid step, and asks for its
// verdict when the run ends.
type Watcher interface {
	// Step gets an event, and its node in the Go specification after that event, with the sent
	// messages in n.Out. It must not keep the node.
	Step(e *trace.Event, n *model.Node, log Log)

	// End gets the number of events of a valid run. It returns the name of a rule and the event
	// that violates the rule, or event 0 if the run passes.
	End(events uint64) (rule string, seq uint64)
}

// NewWatcher returns the Watcher of one run.
type NewWatcher func(trace.Header) Watcher

// A Log holds the decisions that some node has executed.
type Log interface {
	// Executed returns the decision of a slot, and whether the decision changed the state machine.
	// ok is false if no node has executed the slot.
	Executed(slot int) (p model.Proposal, changed, ok bool)
}
