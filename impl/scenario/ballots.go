package scenario

import (
	"cmp"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// This file follows the promises and votes of a scenario, to tell which values are chosen.
//
// A value is chosen once a majority has voted for it in one ballot, even if no node knows that.
// Package ballots does the counting. The World, which is the scenario's cluster, reports each step
// of a node to it, and uses the result for the rule Agreement and for "expect chosen".

// Decided returns the values that a majority has chosen for a slot in some ballot, or that a
// Decision has announced. Two or more values violate Agreement.
func (w *World) Decided(slot paxos.Slot) []paxos.Proposal { return w.ballots.Decided(slot) }

// Conflict returns the slot that has violated Agreement first, or 0.
func (w *World) Conflict() paxos.Slot { return w.conflict }

// Majority returns the number of votes that choose a value for a slot.
func (w *World) Majority(slot paxos.Slot) int { return w.ballots.Majority(slot) }

// Rounds returns the ballots that have a promise or a proposal for a slot, in ascending order.
func (w *World) Rounds(slot paxos.Slot) []ballots.Round { return w.ballots.Rounds(slot) }

// A chosenLog has a text for each value that a majority has voted for in one ballot. It is brought
// up to date only when an expectation needs it.
type chosenLog struct {
	eventLog
	has    map[string]bool // the texts that the log already has
	unread []paxos.Slot    // the slots that may have new votes
}

// chosenValues returns the log of chosen values, brought up to date.
func (w *World) chosenValues() *eventLog {
	chosen := &w.chosen
	if chosen.has == nil {
		chosen.has = map[string]bool{}
	}
	slices.Sort(chosen.unread)
	for _, slot := range slices.Compact(chosen.unread) {
		for _, r := range w.ballots.Rounds(slot) {
			if text := describeChosen(slot, r.Ballot, r.Value); r.Chosen && !chosen.has[text] {
				chosen.has[text] = true
				chosen.add(text)
			}
		}
	}
	chosen.unread = nil
	return &chosen.eventLog
}

// recordBallots notes the promises, proposals and votes of a step. If the step sends a Decision
// with a second value for a slot, that violation is returned, and stops the scenario's current
// line. Any other violation is reported only when the line ends.
func (w *World) recordBallots(m *Member, cause *trace.Cause, sent []paxos.Envelope) (err error) {
	step := ballots.Step{Node: m.Address, Disk: m.Disk.Disk, Acceptor: m.Node.Acceptor, Leader: m.Node.Leader,
		IsStart: cause.Action == trace.Start, Sent: sent}
	if cause.Message != nil {
		step.Received = cause.Message.Message
	}
	if accept, ok := step.Received.(paxos.Accept); ok {
		w.chosen.unread = append(w.chosen.unread, accept.Slot)
	}
	for _, breach := range append(w.words.Add(step), w.ballots.Add(step)...) {
		if breach.Rule == ballots.Agreement {
			w.conflict = cmp.Or(w.conflict, breach.Slot)
		}
		if violation := w.violatef(breach.Rule, "%s", breach.Text); breach.IsAnnounced {
			err = cmp.Or(err, violation)
		} else {
			w.deferViolation(violation)
		}
	}
	return err
}
