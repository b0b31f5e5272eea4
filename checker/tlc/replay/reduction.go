package replay

import (
	"slices"

	"multipaxos/checker/model"
)

// discardMessages removes the messages that the model's reduction discards after step e.
func (w *world) discardMessages(c *cluster, e Event) {
	if c.Kept == "" && !c.Reduced {
		return
	}
	s, mayCrash := w.state(), w.crashes < c.config.MaxCrashes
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
			once := c.Kept == "KeepOnce" && (e.Action == "ReceiveDecision" || e.Action == "ReceiveJoin") &&
				c.texts[key] == e.Message
			if !once && c.keeps(m, func() bool { return c.config.Counts(cell.Node, m, mayCrash, open) }) {
				w.msgs = insertSorted(w.msgs, &item[model.Message]{key, m})
			}
		}
	}
}

// keeps implements KeepUseful and KeepDelivered of Flaws.tla.
func (m *Model) keeps(sent *model.Message, counts func() bool) bool {
	asks := sent.Type == model.Prepare || sent.Type == model.Accept
	switch delivered := m.Kept == "KeepDelivered"; {
	case sent.Type == model.Decision, delivered && sent.Type == model.Accept:
		return true
	case !m.delivers(sent):
		return false
	default:
		return delivered || asks && slices.Contains(m.Steps, "Preempted") || counts()
	}
}

// delivers reports whether a model of Flaws.tla has steps that deliver a message.
func (m *Model) delivers(sent *model.Message) bool {
	apart := sent.From+sent.To == 3 && sent.From*sent.To == 2
	if apart && (m.Links == "ThroughN3" || m.Links == "AndToN1" && sent.From == 1) {
		return false
	}
	return slices.Contains(m.Steps, sent.Type.String())
}
