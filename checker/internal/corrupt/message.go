package corrupt

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the corruptions that concern messages. Each changes a valid trace, for example by
// altering a message or by delivering it to the wrong node. It returns a Case that names the event
// at which a trace validator must reject the result. Event.Left counts the messages of a step that
// left the node before any crash.

func higher(b paxos.Ballot) paxos.Ballot { return paxos.Ballot{N: b.N + 1, Leader: b.Leader} }

// withBallot and the following functions return a message with one changed field, or nil if they
// have no field to change.
func withBallot(m paxos.Message) paxos.Message {
	if _, ok := m.(paxos.Active); ok {
		return nil
	}
	return with(m, higher)
}

func withSlot(m paxos.Message) paxos.Message {
	if _, ok := m.(paxos.Preempted); ok {
		return nil
	}
	return with(m, func(s paxos.Slot) paxos.Slot { return s + 1 })
}

func withProposal(m paxos.Message) paxos.Message { return with(m, otherProposal) }

func withDisk(m paxos.Message) paxos.Message {
	return with(m, func(d paxos.DiskID) paxos.DiskID { return d + 1 })
}

func withNumber(m paxos.Message) paxos.Message {
	return with(m, func(n uint64) uint64 { return n + 1 })
}

// with applies a change to a field of type T, and returns nil if the message has none.
func with[T any](m paxos.Message, change func(T) T) paxos.Message {
	if changed, ok := trace.Alter(m, change); ok {
		return changed
	}
	return nil
}

// otherProposal returns a different proposal: the client's next command, or a command in place of a
// no-op.
func otherProposal(p paxos.Proposal) paxos.Proposal {
	if p.ClientID == 0 {
		return paxos.Proposal{Caller: max(p.Caller, 1), ClientID: 1, Seq: 1, Input: p.Input}
	}
	p.Seq++
	return p
}

// replaceSent changes one message that event i sent, in a copy of the event's list.
func (t *Trace) replaceSent(i, j int, m trace.Message) {
	t.Events[i].Sent = slices.Clone(t.Events[i].Sent)
	t.Events[i].Sent[j] = m
}

// alterSent changes a message where it is sent, and not where it is delivered.
func alterSent(change func(paxos.Message) paxos.Message) func(*Trace) *Case {
	return func(t *Trace) *Case {
		changes := func(m trace.Message) bool { return change(m.Message) != nil }
		i := t.pick(func(i int) bool { return slices.ContainsFunc(t.Events[i].Sent, changes) })
		list := t.Events[i].Sent
		j := t.Random.IntN(len(list))
		for !changes(list[j]) {
			j = (j + 1) % len(list)
		}
		m := list[j]
		m.Message = change(m.Message)
		what := fmt.Sprintf("%v sent as %v", list[j].Envelope, m.Envelope)
		t.replaceSent(i, j, m)
		return t.wrongAt(i, what)
	}
}

// pickSent returns the indices of a random event, and of one of the messages that it has sent.
func (t *Trace) pickSent() (i, j int) {
	i = t.pick(func(i int) bool { return len(t.Events[i].Sent) > 0 })
	return i, t.Random.IntN(len(t.Events[i].Sent))
}

func (t *Trace) otherReceiver() *Case {
	i, j := t.pickSent()
	m := t.Events[i].Sent[j]
	to := t.otherNodeID(m.To)
	what := fmt.Sprintf("%v sent to %v", m.Envelope, to)
	m.To = to
	t.replaceSent(i, j, m)
	return t.wrongAt(i, what)
}

func (t *Trace) dropSent() *Case {
	i, j := t.pickSent()
	e := &t.Events[i]
	what := fmt.Sprintf("%v not sent", e.Sent[j].Envelope)
	if j < e.Left {
		e.Left--
	}
	e.Sent = slices.Delete(slices.Clone(e.Sent), j, j+1)
	return t.wrongAt(i, what)
}

// addSent adds a message to a step: a copy of another one, to another receiver.
func (t *Trace) addSent() *Case {
	source, _ := t.pickSent()
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.IsStep() && e.Action != trace.Cancel && e.Left == len(e.Sent)
	})
	e := &t.Events[i]
	m := t.Events[source].Sent[0]
	m.From, m.ID = e.Node, t.lastID(i)+1
	m.To = t.otherNodeID(m.To)
	alike := func(o trace.Message) bool { return o.To == m.To && fmt.Sprint(o.Message) == fmt.Sprint(m.Message) }
	if slices.ContainsFunc(e.Sent, alike) {
		return nil
	}
	e.Sent = append(slices.Clone(e.Sent), m)
	e.Left++
	return t.wrongAt(i, fmt.Sprintf("%v sent, too", m.Envelope))
}

// doubleSent sends a message twice.
func (t *Trace) doubleSent() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].Left > 0 && t.Events[i].Left == len(t.Events[i].Sent) })
	e := &t.Events[i]
	m := e.Sent[t.Random.IntN(len(e.Sent))]
	m.ID = t.lastID(i) + 1
	e.Sent = append(slices.Clone(e.Sent), m)
	e.Left++
	return t.wrongAt(i, fmt.Sprintf("%v sent twice", m.Envelope))
}

// moreLeft claims that more messages have left the node than its step has sent.
func (t *Trace) moreLeft() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].IsStep() })
	e := &t.Events[i]
	e.Left = len(e.Sent) + 1
	return t.wrongAt(i, fmt.Sprintf("%d of %d messages left", e.Left, len(e.Sent)))
}

// lastID returns the highest id up to event i.
func (t *Trace) lastID(i int) uint64 {
	for ; i >= 0; i-- {
		if n := len(t.Events[i].Sent); n > 0 {
			return t.Events[i].Sent[n-1].ID
		}
	}
	return 0
}

// alterDelivered changes a message where it is delivered, and not where it was sent.
func alterDelivered(change func(paxos.Message) paxos.Message) func(*Trace) *Case {
	return func(t *Trace) *Case {
		i := t.pick(func(i int) bool {
			return t.Events[i].Message != nil && change(t.Events[i].Message.Message) != nil
		})
		m := *t.Events[i].Message
		m.Message = change(m.Message)
		what := fmt.Sprintf("%v delivered as %v", t.Events[i].Message.Envelope, m.Envelope)
		t.Events[i].Message = &m
		return t.wrongAt(i, what)
	}
}

func (t *Trace) pickDelivery() int {
	return t.pick(func(i int) bool { return t.Events[i].Message != nil })
}

func (t *Trace) otherSender() *Case {
	i := t.pickDelivery()
	m := *t.Events[i].Message
	m.From = t.otherNodeID(m.From)
	what := fmt.Sprintf("%v delivered as from %v", t.Events[i].Message.Envelope, m.From)
	t.Events[i].Message = &m
	return t.wrongAt(i, what)
}

// otherAction handles a message as a Prepare.
func (t *Trace) otherAction() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].Message != nil && t.Events[i].Action != "ReceivePrepare" })
	t.Events[i].Action = "ReceivePrepare"
	return t.wrongAt(i, fmt.Sprintf("%v is handled as a Prepare", t.Events[i].Message.Envelope))
}

// otherNode delivers a message to another node.
func (t *Trace) otherNode() *Case {
	i := t.pickDelivery()
	e := &t.Events[i]
	e.Node = t.otherNodeID(e.Node)
	return t.wrongAt(i, fmt.Sprintf("%v is delivered to %v", e.Message.Envelope, e.Node))
}

// loseUnsent loses a message that has no copy in flight.
func (t *Trace) loseUnsent() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].Action == trace.Lose })
	for range 100 {
		if id := 1 + t.Random.Uint64N(t.lastID(i)+3); t.copies(id, i) == 0 {
			what := fmt.Sprintf("message %d lost in place of %d", id, t.Events[i].ID)
			t.Events[i].ID = id
			return t.wrongAt(i, what)
		}
	}
	return nil
}

// copies returns the number of copies of a message that are in flight before event end.
func (t *Trace) copies(id uint64, end int) (n int) {
	for i := range t.Events[:end] {
		switch e := &t.Events[i]; {
		case slices.ContainsFunc(e.Sent[:e.Left], func(m trace.Message) bool { return m.ID == id }):
			n++
		case e.Action == trace.Duplicate && e.ID == id:
			n++
		case concernsMessage(e, id):
			n--
		}
	}
	return n
}

// lessLeft marks the last message of a step as unsent, as a crash would, although the node
// continues or the message is received.
func (t *Trace) lessLeft() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].Left > 0 })
	e := &t.Events[i]
	e.Left--
	id := e.Sent[e.Left].ID
	crashed := false
	for j := i + 1; j < len(t.Events); j++ {
		next := &t.Events[j]
		if next.Node == e.Node && next.Action == trace.Crash {
			crashed = true // The crash explains the unsent message, unless that message shows up.
		}
		nodeContinues := !crashed && next.Node == e.Node && next.Action != trace.Fault
		if concernsMessage(next, id) || nodeContinues || next.Action == trace.End {
			return t.wrongAt(j, fmt.Sprintf("message %d did not leave, but event %d says otherwise", id, j+1))
		}
	}
	return nil
}

// changeEnd adds or removes one of the messages that the last event lists as in flight.
func (t *Trace) changeEnd() *Case {
	i := len(t.Events) - 1
	e := &t.Events[i]
	e.InFlight = slices.Clone(e.InFlight)
	if len(e.InFlight) == 0 || t.Random.IntN(2) == 0 {
		e.InFlight = append(e.InFlight, t.lastID(i))
		return t.wrongAt(i, "the last message is in flight once more at the end")
	}
	j := t.Random.IntN(len(e.InFlight))
	e.InFlight = slices.Delete(e.InFlight, j, j+1)
	return t.wrongAt(i, "a message is not in flight at the end")
}
