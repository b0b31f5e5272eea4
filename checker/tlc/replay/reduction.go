package replay

import (
	"slices"

	"multipaxos/checker/model"
)

// To keep its states few, a TLC model may discard the messages that can have no further effect.
// That is its reduction. A replay compares all messages with TLC's, so this file discards the same
// messages from the code's state.
//
// A Reduced model has the rule of package model. A model of Flaws.tla, the specification with
// deliberate bugs, names its rule in the constant Kept, and may also cut links between nodes.

// discardMessages removes the messages that the model's reduction discards after step e. A world is
// a state of the cluster, and a cell is one node with the messages that were sent to it.
func (w *world) discardMessages(c *cluster, e Event) {
	if c.Kept == "" && !c.Reduced {
		return
	}
	s, mayCrash := w.state(), w.crashes < c.config.MaxCrashes
	// open reports whether a Prepare may still get a Promise that matters.
	open := func(prepare *model.Message) bool { return c.config.Open(s, prepare) }
	w.msgs = nil
	for _, cell := range s.Cells {
		if c.Kept == "" {
			for _, m := range c.config.Useful(cell.Node, cell.Inbox, mayCrash, open) {
				w.msgs = insertSorted(w.msgs, &item[model.Message]{m.Key(), &m})
			}
			continue
		}
		for _, m := range cell.Inbox {
			key := m.Key()
			// Under KeepOnce, a Decision or a Join disappears with the step that receives it.
			isConsumed := c.Kept == "KeepOnce" && (e.Action == "ReceiveDecision" || e.Action == "ReceiveJoin") &&
				c.texts[key] == e.Message
			if !isConsumed && c.keeps(m, func() bool { return c.config.Counts(cell.Node, m, mayCrash, open) }) {
				w.msgs = insertSorted(w.msgs, &item[model.Message]{key, m})
			}
		}
	}
}

// keeps implements KeepUseful and KeepDelivered of Flaws.tla. The function hasEffect reports
// whether the message can still have an effect on its receiver.
func (m *Model) keeps(sent *model.Message, hasEffect func() bool) bool {
	isRequest := sent.Type == model.Prepare || sent.Type == model.Accept
	switch keepsAll := m.Kept == "KeepDelivered"; {
	case sent.Type == model.Decision, keepsAll && sent.Type == model.Accept:
		return true
	case !m.delivers(sent):
		return false
	default:
		mayPreempt := isRequest && slices.Contains(m.Steps, "Preempted")
		return keepsAll || mayPreempt || hasEffect()
	}
}

// delivers reports whether a model of Flaws.tla has steps that deliver a message. m.Steps lists the
// types that are delivered. ThroughN3 cuts both directions between nodes 1 and 2, and AndToN1 only
// the one from 1 to 2.
func (m *Model) delivers(sent *model.Message) bool {
	switch {
	case sent.From == 1 && sent.To == 2 && (m.Links == "ThroughN3" || m.Links == "AndToN1"):
		return false
	case sent.From == 2 && sent.To == 1 && m.Links == "ThroughN3":
		return false
	}
	return slices.Contains(m.Steps, sent.Type.String())
}
