package journalmerge

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// The merge takes a step that receives a message only after the step that sent the message. It is
// at a dead end if each node with events left waits for a message that no journal has sent. This
// file finds out why.
//
// A harmless cause, such as a journal that is still growing, makes the result partial. Otherwise
// the message is a violation, and the report says where it may have come from. A node's next[0] is
// the event that it waits to take, and the event's key is a hash of the awaited message.

// explainDeadEnd determines why no remaining event can come next. At most one of the awaited
// messages is reported as the violation, because the others may be its consequences. It prefers a
// message whose origin it can explain, and otherwise takes the earliest.
func (m *merger) explainDeadEnd() error {
	var culprit *node // the receiver of the message to report
	var why error     // the origin of that message, if known
	lostEnd := ""     // set if the sender's journal may have lost its last steps
	for _, a := range m.result.Header.Nodes {
		n := m.nodes[a]
		if n.ended != "" {
			m.result.Partial = fmt.Sprintf("the recording of %v ended early: %s", a, n.ended)
		}
		if len(n.next) == 0 {
			continue
		}
		e := &n.next[0]
		sender := m.nodes[e.From]
		switch {
		case sender == nil || sender.path == "":
			return fmt.Errorf("the journal of %v is missing, but %v received messages from it", e.From, a)
		case len(sender.next) == 0 && sender.journalIsGrowing():
			m.result.Partial = fmt.Sprintf("%v is still running, and its journal is growing", e.From)
			return nil
		case slices.Contains(m.arrived[:], e.key): // the same message was received recently
			repeats := fmt.Sprintf("the network duplicates messages: %v received one from %v twice", a, e.From)
			m.result.Partial = cmp.Or(m.result.Partial, repeats) // a journal that ended early explains it, too
			continue
		case m.isVoteOfOthers(a, e):
			m.result.Partial = cmp.Or(m.result.Partial,
				fmt.Sprintf("%v has missed its removal, and recovered a vote for which only its peers were asked", a))
			continue
		}
		evidence := m.explainUnsent(e)
		if m.unsent[e.key] {
			// A crash undid the step that sent this message, so the violation is certain. Other
			// nodes may wait only for this one, and their causes are guesses.
			m.reportViolation(n.self, e, evidence)
			return nil
		}
		if sender.mayHaveLostSend(n) {
			lostEnd = fmt.Sprintf("a journal of %v may have lost its end, %s: it lacks the sending of %s to %v",
				e.From, lostEndCause, describeEvent(e), a)
		}
		if why != nil {
			continue // The first message with a known origin stays the one to report.
		}
		if culprit == nil || evidence != nil || m.eventTime(n, e) < m.eventTime(culprit, &culprit.next[0]) {
			culprit, why = n, evidence
		}
	}
	if lostEnd != "" { // That explains why all others wait.
		m.result.Partial = cmp.Or(m.result.Partial, lostEnd)
		return nil
	}
	mayBeHarmless := why == nil && m.result.Partial != ""
	if culprit == nil || mayBeHarmless {
		return nil
	}
	e := &culprit.next[0]
	if why == nil {
		why = fmt.Errorf("%v never sent this message", e.From)
	}
	m.reportViolation(culprit.self, e, why)
	return nil
}

// isVoteOfOthers reports whether a removed node receives an Accept that was sent only to others.
// That is no fault: a restarted node recovers Accepts from the votes that its peers report, and a
// peer that has missed the removal reports them for slots in which the node is no member.
func (m *merger) isVoteOfOthers(receiver paxos.Address, e *event) bool {
	message, _, _ := wire.ReadMessage(e.Message) // explainUnsent reports an error
	accept, isAccept := message.(paxos.Accept)
	var hasLeft, wasReceived bool
	for _, a := range m.result.Header.Nodes {
		if n := m.nodes[a].node; n != nil && n.Replica != nil {
			voters := n.Replica.Voters
			if voters.DiskOf(receiver) != 0 && !voters.MembersFrom(accept.Slot).Has(receiver) {
				hasLeft = true
			}
		}
		wasReceived = wasReceived || slices.Contains(m.arrived[:], keyOf(e.From, a, e.Message))
	}
	return isAccept && hasLeft && wasReceived
}

// explainUnsent returns the likely origin of a received message that was never sent, or nil.
func (m *merger) explainUnsent(e *event) error {
	if m.unsent[e.key] {
		return fmt.Errorf("the message was sent before its step was durable: %v lost that step in a crash", e.From)
	}
	received, _, err := wire.ReadMessage(e.Message)
	if err != nil {
		return err
	}
	for _, sent := range m.lost { // the recent messages that never arrived
		if sent.From == e.From && reflect.TypeOf(sent.Message) == reflect.TypeOf(received) &&
			messageSubject(sent.Message) == messageSubject(received) {
			return fmt.Errorf("the message was altered in transit: %v sent %s", e.From, excerpt(sent.Message.String()))
		}
	}
	return nil
}

// messageSubject returns the first words of a message: its type and its slot or ballot.
func messageSubject(m paxos.Message) string {
	words := strings.SplitN(m.String(), " ", 3)
	return strings.Join(words[:min(2, len(words))], " ")
}

// journalIsGrowing reports whether the last journal is still being written. That is the only sign
// of a running node on a file system without locks.
func (n *node) journalIsGrowing() bool {
	info, err := os.Stat(n.path)
	return err == nil && info.Size() > n.size
}

func (m *merger) reportViolation(node paxos.Address, e *event, err error) {
	m.result.Wrong = &Violation{node, describeEvent(e), err}
}

// rolesChanged is the error for a step of another release that does not replay. That is no evidence
// of a fault.
func rolesChanged(path string) error {
	return fmt.Errorf("%s: the roles have changed since this journal was written, and this version cannot replay it: "+
		"use the release that wrote it", path)
}

// describeEvent describes an event in one line.
func describeEvent(e *event) string {
	switch {
	case e.Durable != nil:
		return "Start"
	case e.Message != nil:
		m, _, err := wire.ReadMessage(e.Message)
		if err != nil {
			return fmt.Sprintf("a message from %v", e.From)
		}
		return fmt.Sprintf("%s from %v", excerpt(m.String()), e.From)
	case e.Timer != nil:
		return "the timer " + e.Timer.Kind.String()
	case e.Invoked != nil:
		return fmt.Sprintf("the command c%d#%d %s", e.Invoked.Client, e.Invoked.Seq, excerpt(e.Invoked.Input))
	case e.Removed != 0:
		return fmt.Sprintf("Remove %v", e.Removed)
	case e.Ahead:
		return fmt.Sprintf("AskAhead %d", e.Read)
	case e.Read != 0:
		return fmt.Sprintf("Read %d", e.Read)
	case e.Written != 0:
		return fmt.Sprintf("the checkpoint of slot %d", e.Written)
	}
	return "Cancel"
}

// excerpt shortens a text to fit in a line.
func excerpt(s string) string {
	if len(s) > 200 {
		return s[:100] + " … " + s[len(s)-100:]
	}
	return s
}
