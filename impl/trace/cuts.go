package trace

import (
	"fmt"

	"multipaxos/impl/paxos"
)

// Cuts follows the network partitions in a trace. A link is one direction between two nodes, and a
// Fault event lists all links that are cut from then on. Cuts checks that no message arrives over a
// cut link, and that a message is lost to a partition only if its link is cut.
//
// Traces record cuts since version 2. A nil Cuts checks nothing.
type Cuts struct {
	blocked [paxos.MaxAddress + 1]paxos.Addresses // for each receiver, the senders that cannot reach it
}

// Step processes the next event. The error names a message that crossed a cut link.
func (c *Cuts) Step(e *Event) error {
	switch {
	case c == nil: // nothing is checked
	case e.Change.Cut != nil:
		*c = Cuts{}
		for _, l := range *e.Change.Cut {
			c.blocked[l.To] = c.blocked[l.To].With(l.From)
		}
	case e.Message != nil && e.Message.From != e.Node && c.blocked[e.Node].Has(e.Message.From):
		return fmt.Errorf("message %d crossed a cut link: %v", e.Message.ID, e.Message.Envelope)
	case e.original.From == e.original.To:
		// e.original is the event's message as it was sent. Here it names no link: the event has no
		// message, or one that a node sent to itself, of which a learner may get a copy.
	case e.Action == Lose && e.Text == CutOff && !c.blocked[e.original.To].Has(e.original.From):
		return fmt.Errorf("message %d was lost to a partition, but its link is not cut: %v", e.ID, e.original)
	}
	return nil
}
