package explain

import (
	"fmt"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/figure"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// This file adds bars to Porcupine's drawing of a run: one for each period in which a node leads,
// and one for each decision of a slot that was decided twice.
//
// Those facts come from the trace, which has the nodes' steps. But the drawing shows the history,
// which has the clients' calls, and its axis is not a time: event i of the history is at
// i*figure.Scale. So this file reads both records in step, and gives each bar a moment on that
// axis, between two events of the history.

// A timeline places the leaders and decisions of a trace among the events of its history.
type timeline struct {
	history  []linear.Event
	position int         // the index of the first event of the history that has not happened yet
	moment   int64       // the latest moment that was given to a bar
	run      ballots.Run // the promises, votes and decisions so far

	leaders []figure.Bar
	leading [paxos.MaxAddress + 1]term // the current term of each node
	decided map[paxos.Slot][]figure.Bar
}

// A term is the time for which a node leads in one ballot.
type term struct {
	ballot paxos.Ballot // NullBallot if the node does not lead
	bar    int          // its index in leaders
}

// follow adds the next event of the trace.
func (t *timeline) follow(e *trace.Event) {
	var ballot paxos.Ballot
	if l := e.State.Leader; l != nil && l.Active {
		ballot = l.BallotNum
	}
	termChanges := ballot != t.leading[e.Node].ballot && (e.IsStep() || e.Action == trace.Crash)
	t.advance(e, termChanges && ballot != paxos.NullBallot)
	if termChanges {
		t.lead(e, ballot)
	}

	for _, slot := range t.run.Follow(e) {
		t.noteDecision(e, slot)
	}
}

// advance moves t.position past the events of the history that precede e or record it. Many events
// have the same time, so the time alone cannot tell.
func (t *timeline) advance(e *trace.Event, isElection bool) {
	for t.position < len(t.history) && t.history[t.position].Time < e.Time {
		t.position++
	}
	for i := t.position; i < len(t.history) && t.history[i].Time == e.Time; i++ {
		h := &t.history[i]
		recordsElection := isElection && h.Note == linear.NoteLeader
		if h.Node == e.Node.String() && (recordsElection || isRecordedBy(e, h)) {
			t.position = i + 1
			return
		}
	}
}

// nextMoment returns a moment after those of all bars so far, and before the history's next event.
// Were two bars to share a moment, Porcupine could draw a decision before the election of its
// leader.
func (t *timeline) nextMoment() int64 {
	next := int64(t.position) * figure.Scale
	t.moment = min(max(t.moment, next-figure.Scale)+1, next-1)
	return t.moment
}

// isRecordedBy reports whether h is the history's record of e. Both must be of the same node.
func isRecordedBy(e *trace.Event, h *linear.Event) bool {
	switch h.Kind {
	case linear.Call:
		return e.Command != nil && uint64(e.Command.Client) == h.Client && e.Command.Seq == h.Seq
	case linear.Return:
		return len(e.Answers) > 0
	}
	return e.Action == trace.Crash && h.Note == linear.NoteCrash
}

// lead ends the current term of e's node, and begins one in the ballot unless that is the
// NullBallot.
func (t *timeline) lead(e *trace.Event, ballot paxos.Ballot) {
	at := t.nextMoment()
	if was := t.leading[e.Node]; was.ballot != paxos.NullBallot {
		t.leaders[was.bar].End = at
		t.leaders[was.bar].Details += fmt.Sprintf(" to event %d", e.Seq)
	}
	t.leading[e.Node] = term{ballot, len(t.leaders)}
	if ballot != paxos.NullBallot {
		t.leaders = append(t.leaders, figure.Bar{
			Row: e.Node.String(), Text: ballot.String(), Start: at, End: int64(len(t.history)) * figure.Scale,
			Details: fmt.Sprintf("%v leads in ballot %v, from event %d", e.Node, ballot, e.Seq),
		})
	}
}

// noteDecision adds a bar for the slot's next value, which this event has decided. The rivals are
// all values that were decided for the slot.
func (t *timeline) noteDecision(e *trace.Event, slot paxos.Slot) {
	if t.decided == nil {
		t.decided = map[paxos.Slot][]figure.Bar{}
	}
	rivals := narrate.Rivals(t.run.Decided(slot))
	value := rivals.Value(rivals[len(t.decided[slot])])
	t.decided[slot] = append(t.decided[slot], figure.Bar{
		Row: fmt.Sprint(slot), Start: t.nextMoment(),
		Details: fmt.Sprintf("slot %d is decided as %s in event %d", slot, value, e.Seq),
	})
}

// decisions returns the decisions of the slot that was first decided twice, if any.
func (t *timeline) decisions() []figure.Bar {
	if t.run.Conflict == nil {
		return nil
	}
	slot := t.run.Conflict.Slot
	bars, rivals := t.decided[slot], narrate.Rivals(t.run.Decided(slot))
	for i := range bars {
		bars[i].Text = rivals.Label(rivals[i])
	}
	return bars
}
