package corrupt

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Learners lists the corruptions of valid traces that have learners, or that restart a node with
// slots retained below its checkpoint. A learner stores the log, but has no vote yet. Each
// corruption changes one event, which a trace validator must then reject.
var Learners = []Corruption{
	{"decision that a learner did not store", (*Trace).dropLearned},
	{"vote neither deferred nor requested", (*Trace).dropDeferral},
	{"copy of another node's message", (*Trace).copyForeign},
	{"restart that serves an unvouched log", (*Trace).dropRetained},
}

// dropLearned removes the write by which a learner stores a decision.
func (t *Trace) dropLearned() *Case {
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.Action == "ReceiveDecision" && e.State.Acceptor == nil && len(e.Writes) > 0
	})
	t.Events[i].Writes = t.Events[i].Writes[1:]
	return t.wrongAt(i, "the first write is missing")
}

// dropDeferral clears DeferVote, with which a learner puts off its request for a vote. Without the
// flag, the step should have sent that request.
func (t *Trace) dropDeferral() *Case {
	// With a proposal pending, the step may repeat an earlier request for the vote.
	i := t.pick(func(i int) bool { return t.Events[i].DeferVote && t.Events[i].State.Replica.Proposals.Len() == 0 })
	t.Events[i].DeferVote = false
	return t.wrongAt(i, "the vote is not deferred")
}

// copyForeign delivers at its sender a Decision that was sent to another node.
func (t *Trace) copyForeign() *Case {
	isDecisionToOther := map[uint64]bool{}
	for _, e := range t.Events {
		for _, m := range e.Sent {
			_, isDecision := m.Message.(paxos.Decision)
			isDecisionToOther[m.ID] = isDecision && m.To != m.From
		}
	}

	i := t.pick(func(i int) bool { return t.Events[i].Message != nil && isDecisionToOther[t.Events[i].Message.ID] })
	m := *t.Events[i].Message
	m.To = m.From
	t.Events[i].Message, t.Events[i].Node = &m, m.To
	return t.wrongAt(i, m.Envelope.String())
}

// dropRetained clears the flag Retained on the disk of a restarting node. The flag says that the
// votes below the checkpoint are the decisions. The node's state still treats them so.
func (t *Trace) dropRetained() *Case {
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.Action == trace.Start && e.Durable.Retained && e.Durable.First < e.Durable.Slot
	})
	d := *t.Events[i].Durable
	d.Retained = false
	t.Events[i].Durable = &d
	return t.wrongAt(i, "storage has dropped Retained")
}
