package corrupt

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the corruptions that swap, drop, repeat or insert whole events of a valid trace, to
// test that a validator rejects the result. The hard part is to know where it must do so. A dropped
// event shows only at the first event that depends on it, and some changes leave a run that is
// still possible (Case.Equivalent).
//
// Events are numbered from 1, so the event at index i has the Seq i+1. A step is an event in which
// a node runs a handler. Of the messages that it has Sent, the first Left have left the node. If
// that is not all, the node has crashed during the step. Durable is set if a node starts, and is
// its disk.

// stateBefore returns the state of node a before event i, and whether the node can act then.
func (t *Trace) stateBefore(a paxos.Address, i int) (s trace.State, canAct bool) {
	for i--; i >= 0; i-- {
		e := &t.Events[i]
		if e.Node == a && (e.IsStep() || e.Action == trace.Crash) {
			return e.State, e.IsStep() && e.Left == len(e.Sent)
		}
	}
	return s, false
}

// isIdle reports whether event i is a timer, or the removal of a member, without any effect.
func (t *Trace) isIdle(i int) bool {
	e := &t.Events[i]
	return (e.Timer != nil || e.Member != 0) && len(e.Sent)+len(e.Writes)+len(e.Answers) == 0 && t.keepsState(i)
}

// swap exchanges two adjacent events. It tries a limited number of random places.
func (t *Trace) swap() *Case {
	for range 200 {
		i := t.Random.IntN(len(t.Events) - 2)
		if result := t.swapAt(i); result != nil {
			return result
		}
	}
	return nil
}

// swapAt exchanges events i and i+1. It returns nil if the trace does not tell whether the result
// is a possible run.
func (t *Trace) swapAt(i int) *Case {
	a, b := &t.Events[i], &t.Events[i+1]
	what := fmt.Sprintf("events %d, %s, and %d, %s, change places", a.Seq, a.Action, b.Seq, b.Action)
	aCausesB := slices.ContainsFunc(a.Sent, func(m trace.Message) bool { return concernsMessage(b, m.ID) })
	bothSend := len(a.Sent) > 0 && len(b.Sent) > 0 // message IDs must increase
	switch {
	case aCausesB:
		return t.swapped(i, &Case{What: what, At: a.Seq})
	case bothSend && a.Node != b.Node:
		return t.swapped(i, &Case{What: what, At: a.Seq + 1}) // the lower ids come second
	case a.Node != b.Node && !sameMessage(a, b):
		return t.swapped(i, &Case{What: what, Equivalent: Independent})
	case a.Node != b.Node || !t.changeDifferentFields(i):
		return nil
	}
	return t.swapped(i, &Case{What: what, At: a.Seq, By: b.Seq})
}

// sameMessage reports whether two events concern the same message.
func sameMessage(a, b *trace.Event) bool {
	if a.ID != 0 && concernsMessage(b, a.ID) {
		return true
	}
	return a.Message != nil && concernsMessage(b, a.Message.ID)
}

func (t *Trace) swapped(i int, result *Case) *Case {
	t.Events[i], t.Events[i+1] = t.Events[i+1], t.Events[i]
	t.Events[i].Time, t.Events[i+1].Time = t.Events[i+1].Time, t.Events[i].Time
	t.renumberEvents()
	result.Events = t.Events
	return result
}

// changeDifferentFields reports whether events i and i+1 of one node change different fields, in
// which case swapping them is detectable.
func (t *Trace) changeDifferentFields(i int) bool {
	a, b := &t.Events[i], &t.Events[i+1]
	before, up := t.stateBefore(a.Node, i)
	if !up || !a.IsStep() || !b.IsStep() || a.Durable != nil || a.Left < len(a.Sent) {
		return false
	}
	first, second := trace.Diff(before, a.State), trace.Diff(a.State, b.State)
	both := func(d trace.Difference) bool {
		return slices.ContainsFunc(second, func(o trace.Difference) bool { return o.Field == d.Field })
	}
	return len(first) > 0 && len(second) > 0 && !slices.ContainsFunc(first, both)
}

// drop removes an event. That shows at the node's next step or restart, at the receiver of a
// message, or at the End.
func (t *Trace) drop() *Case {
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return i < len(t.Events)-1 && e.Action != trace.Wipe && e.Action != trace.Cancel
	})
	dropped := t.Events[i]
	result := &Case{What: fmt.Sprintf("event %d, %s, left out", dropped.Seq, dropped.Action)}
	if j := t.firstDependent(i); j > 0 {
		result.At = uint64(j) // its number decreases by one
		if dropped.Message != nil {
			result.By = uint64(len(t.Events) - 1)
		}
	} else if dropped.Action == trace.Fault || t.isIdle(i) {
		result.Equivalent = Nothing
	} else {
		result.Equivalent = Forgotten
	}
	t.Events = slices.Delete(t.Events, i, i+1)
	t.renumberEvents()
	result.Events = t.Events
	return result
}

// keepsState reports whether event i leaves the node's state unchanged.
func (t *Trace) keepsState(i int) bool {
	before, _ := t.stateBefore(t.Events[i].Node, i)
	return trace.Equal(before, t.Events[i].State)
}

// firstDependent returns the index of the first event that is impossible without event i, or -1.
func (t *Trace) firstDependent(i int) int {
	e := &t.Events[i]
	if e.Action == trace.Fault || t.isIdle(i) {
		return -1
	}
	// These say whether the effects of e are still in the node's memory, and still on its disk.
	isInMemory, isOnDisk := e.IsStep() && !t.keepsState(i), len(e.Writes) > 0
	for j := i + 1; j < len(t.Events); j++ {
		next := &t.Events[j]
		for _, m := range e.Sent {
			if concernsMessage(next, m.ID) {
				return j
			}
		}
		switch {
		case next.Action == trace.End && e.Message == nil && e.Left == 0 && e.ID == 0:
			return -1 // a crash has erased its effects
		case next.Action == trace.End:
			return j
		case e.Action == trace.Duplicate && concernsMessage(next, e.ID) && t.copies(e.ID, j+1) == 0:
			return j // it consumes the last copy, which the duplication added
		}
		if next.Node != e.Node || next.Action == trace.Fault || e.Node == 0 {
			continue
		}
		showsChange := isInMemory && next.IsStep() && next.Durable == nil
		switch {
		case e.Action == trace.Start || e.Action == trace.Crash || showsChange:
			return j
		case e.Left < len(e.Sent):
			isInMemory = false // it crashes now
		case next.Action == trace.Wipe:
			isOnDisk = false
		case next.Durable != nil && isOnDisk:
			return j
		}
		if next.Action == trace.Crash {
			isInMemory = false
		}
	}
	return len(t.Events) - 1
}

// duplicate repeats an event. It avoids those whose repetition may be a valid step with an effect,
// such as the delivery of a message that the network has duplicated.
func (t *Trace) duplicate() *Case {
	doubled := map[uint64]bool{} // the IDs of duplicated messages
	for i := range t.Events {
		if e := &t.Events[i]; e.Action == trace.Duplicate {
			doubled[e.ID] = true
		}
	}
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return i < len(t.Events)-1 && (e.Timer == nil || len(e.Sent) > 0 || t.isIdle(i)) && e.Action != trace.Wipe &&
			(e.Command == nil || len(e.Sent) > 0) && (e.Message == nil || !doubled[e.Message.ID]) && !doubled[e.ID]
	})
	e := t.Events[i]
	result := &Case{What: fmt.Sprintf("event %d, %s, twice", e.Seq, e.Action), At: e.Seq + 1}
	if e.Action == trace.Fault || t.isIdle(i) {
		result.At, result.Equivalent = 0, Nothing
	}
	t.Events = slices.Insert(t.Events, i, e)
	t.renumberEvents()
	result.Events = t.Events
	return result
}

// deliverEarly delivers a message right before it is sent.
func (t *Trace) deliverEarly() *Case {
	i := t.pickDelivery()
	e := t.Events[i]
	from := slices.IndexFunc(t.Events, func(s trace.Event) bool {
		return slices.ContainsFunc(s.Sent, func(m trace.Message) bool { return m.ID == e.Message.ID })
	})
	e.Time = t.Events[from].Time
	t.Events = slices.Insert(slices.Delete(t.Events, i, i+1), from, e)
	t.renumberEvents()
	return t.wrongAt(from, fmt.Sprintf("%v delivered before it was sent", e.Message.Envelope))
}

// causeWithoutRole fires a timer of a role that is not running, or removes a member at a node
// without a Replica.
func (t *Trace) causeWithoutRole() *Case {
	// The huge numbers below are a slot and a role that no run has.
	causes := []struct {
		action   string
		kind     paxos.TimerKind
		runsRole func(s trace.State) bool
	}{
		{"ScoutSendPrepare", paxos.Retransmit, func(s trace.State) bool { return s.Scout != nil }},
		{"BootstrapSendJoin", paxos.Retransmit, func(s trace.State) bool { return s.Bootstrap != nil }},
		{"LeaderSendActive", paxos.Heartbeat, func(s trace.State) bool { return s.Leader != nil }},
		{"ReplicaAskMissing", paxos.CatchupTimeout, func(s trace.State) bool { return s.Replica != nil }},
		{"ReplicaCampaign", paxos.ElectionTimeout, func(s trace.State) bool { return s.Leader != nil }},
		{"CommanderSendAccept", paxos.Retransmit, func(s trace.State) bool { return s.Commanders.Has(1 << 40) }},
		{"Sleep", paxos.Retransmit, func(trace.State) bool { return false }},
		{trace.Remove, 0, func(s trace.State) bool { return s.Replica != nil }},
	}
	cause := causes[t.Random.IntN(len(causes))]
	for range 200 {
		i := t.Random.IntN(len(t.Events))
		a := t.Header.Nodes[t.Random.IntN(len(t.Header.Nodes))]
		s, canAct := t.stateBefore(a, i)
		if !canAct || cause.runsRole(s) {
			continue
		}
		e := trace.Event{Time: t.Events[i].Time, Node: a, Action: cause.action, State: s,
			Timer: &trace.Timer{Role: 1 << 20, Kind: cause.kind}}
		switch cause.action {
		case "CommanderSendAccept":
			e.Timer.Slot = 1 << 40
		case trace.Remove:
			e.Timer, e.Member = nil, a
		}
		t.Events = slices.Insert(t.Events, i, e)
		t.renumberEvents()
		return t.wrongAt(i, fmt.Sprintf("%v: %s", a, cause.action))
	}
	return nil
}
