// Package narrate describes each event of a run in one sentence. The playground, the trace page and
// Porcupine's page all use its words.
//
// It describes a step by its effects, and does not predict them. So its sentences stay true when a
// bug is on, or a handler was edited.
package narrate

import (
	"cmp"
	"fmt"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A Narrator follows a run from its first event. The zero value is ready for use.
type Narrator struct {
	// ReadOutput returns the result of the read that an event completes. It may be nil, because a
	// trace has no queries.
	ReadOutput func(e *trace.Event) string

	messages trace.Ledger[paxos.Envelope]      // the messages in flight
	nodes    [paxos.MaxAddress + 1]nodeSummary // each node after its latest step
	last     nodeStep                          // the event described last, if it was a step
}

// Describe returns the sentence for the next event.
func (n *Narrator) Describe(e *trace.Event) string {
	// The validator checks that the trace accounts for its messages. So errors are ignored here.
	// Fate returns the message that the event delivers, loses or duplicates. Of the sent messages,
	// only the first e.Left have left the node.
	message, _ := n.messages.Fate(e)
	for i, m := range e.Sent {
		_ = n.messages.Send(m.ID, m.Envelope, i < e.Left)
	}
	n.last = nodeStep{}

	switch e.Action {
	case trace.Lose:
		return describeFate(message, cmp.Or(fates[e.Text], "lost"))
	case trace.Duplicate:
		return describeFate(message, "duplicated")
	case trace.Fault:
		return fmt.Sprintf("Fault: %s.", e.Text)
	case trace.End:
		if e.Text != "" {
			return fmt.Sprintf("The run ends, and a step has failed: %s.", e.Text)
		}
		return "The run ends."
	case trace.Wipe:
		return fmt.Sprintf("%v loses its disk, with all its promises and votes.", e.Node)
	case trace.Crash:
		n.nodes[e.Node] = nodeSummary{}
		// The sentence says nothing of the disk, because the next event may be a Wipe.
		return fmt.Sprintf("%v %s: its memory is erased.", e.Node, strings.TrimSpace("crashes "+e.Text))
	}

	n.last = nodeStep{e: e, was: n.nodes[e.Node], is: summarize(&e.State)}
	n.nodes[e.Node] = n.last.is
	text := e.Node.String() + " " + n.last.verbPhrase()
	// An answer without a client is that of a read.
	for _, a := range e.Answers {
		switch {
		case a.ClientID != 0 && a.Slot == 0:
			text += fmt.Sprintf("; client c%d learns that its session has expired", a.ClientID)
		case a.ClientID != 0:
			text += fmt.Sprintf("; client c%d gets %s", a.ClientID, Quote(a.Output))
		case n.ReadOutput != nil:
			text += "; the reading client gets " + Quote(n.ReadOutput(e))
		default:
			text += fmt.Sprintf("; the reading client sees the state before slot %d", a.Slot)
		}
	}
	return text + "."
}

// Handlers returns the functions of impl/paxos for the event that was described last, such as
// "Acceptor.HandlePrepare". The one that explains it best comes first.
func (n *Narrator) Handlers() []string {
	if n.last.e == nil {
		return nil
	}
	return n.last.handlers()
}

// fates has the words for each reason why a message is lost.
var fates = map[string]string{
	trace.CutOff:  "lost, because the link is cut",
	trace.Crashed: "lost, because the receiver is down",
	trace.Refused: "refused as invalid",
}

func describeFate(e paxos.Envelope, fate string) string {
	if e.Message == nil {
		return "A message is " + fate + "."
	}
	return fmt.Sprintf("The %s from %v to %v is %s.", TypeOf(e.Message), e.From, e.To, fate)
}
