package corrupt

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the corruptions that concern linearizable reads. Each changes a valid trace so that
// a read breaks a rule, for example by reusing its number. It returns a Case that names the event
// at which a trace validator must reject the result.
//
// A node numbers its reads, and has one under way at a time: Replica.Reading. It sends Ask to the
// Acceptors, and collects their answers in Replica.Told.

// setReadNumber changes the number of a read that event i begins.
func (t *Trace) setReadNumber(i int, number uint64) {
	e := &t.Events[i]
	e.Read, e.Sent = number, slices.Clone(e.Sent)
	for j := range e.Sent {
		e.Sent[j].Message = paxos.Ask{Number: number}
	}
	r := *e.State.Replica
	r.Reading = number
	e.State.Replica = &r
}

// oldRead uses the number of a read again.
func (t *Trace) oldRead() *Case {
	earlier := func(i int) int {
		e := &t.Events[i]
		return slices.IndexFunc(t.Events[:i], func(o trace.Event) bool { return o.Read != 0 && o.Node == e.Node })
	}
	i := t.pick(func(i int) bool { return t.Events[i].Read != 0 && earlier(i) >= 0 })
	number := t.Events[earlier(i)].Read
	t.setReadNumber(i, number)
	return t.wrongAt(i, fmt.Sprintf("%v reads with %d once more", t.Events[i].Node, number))
}

// overlappingRead begins a read during another one.
func (t *Trace) overlappingRead() *Case {
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.IsStep() && e.Left == len(e.Sent) && e.State.Replica != nil && e.State.Replica.Reading != 0
	})
	e := trace.Event{Time: t.Events[i].Time, Node: t.Events[i].Node, Action: trace.BeginRead, Read: 1 << 40,
		State: t.Events[i].State}
	t.Events = slices.Insert(t.Events, i+1, e)
	t.renumberEvents()
	t.setReadNumber(i+1, e.Read)
	return t.wrongAt(i+1, fmt.Sprintf("%v reads while it reads", e.Node))
}

// changeTold removes an Acceptor's answer to a read.
func (t *Trace) changeTold() *Case {
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.IsStep() && e.State.Replica != nil && len(e.State.Replica.Told) > 0
	})
	e := &t.Events[i]
	r := *e.State.Replica
	r.Told = r.Told[1:]
	e.State.Replica = &r
	return t.wrongAt(i, fmt.Sprintf("%v was told less", e.Node))
}
