package sim

import (
	"cmp"
	"slices"

	"multipaxos/impl/paxos"
)

// This file checks the life cycle of disks, and makes the choices of Options.Learners. Those follow
// from the node's state, and not from the Chooser, so that a schedule can repeat a random run.

// checkStage checks a node's place in the life cycle after a step.
func (w *world) checkStage(n *node) {
	r := n.paxos.Replica
	hasVote := n.paxos.Acceptor != nil
	stored := max(n.disk.Slot, n.disk.Decided)
	switch {
	case r == nil, w.isCopy, hasVote && n.store.hadVote:
	case hasVote:
		n.store.hadVote = true
		w.noteVoters(n, slices.Clone(r.Voters), r.Slot)
	case n.store.hadVote:
		w.violate("StagesAdvance", "%v is a learner again, on a disk that has had a vote", n.address)
	case stored < r.Slot:
		w.violate("ExecutedIsStored", "the learner %v executed slot %d, but did not store it", n.address, stored)
	}
}

// deferVote sets Node.DeferVote before a timer fires. After each boot, a learner defers its vote for
// up to six CatchupTimeouts.
func (w *world) deferVote(n *node, timer paxos.TimerKind) {
	wait := 2 * ((int(n.disk.Disk) + int(n.boots)) % 4)
	n.paxos.DeferVote = !w.healed && !n.store.hadVote && n.catchups < wait
	if timer != paxos.CatchupTimeout {
		return
	}

	n.catchups++
	if n.paxos.DeferVote {
		w.stats.Deferred++
	}
}

// window returns how many slots a node retains below its checkpoint of slot.
func (w *world) window(n *node, slot paxos.Slot) paxos.Slot {
	window := cmp.Or(w.config.Window, paxos.DefaultWindow)
	if !w.Learners {
		return window
	}
	choices := [...]paxos.Slot{0, window, 2 * window}
	return choices[(int(slot)+int(n.address))%len(choices)]
}

// copyToLearners copies a Decision or Active that a leader sends to itself, for each learner that
// the leader does not know as a member.
func (w *world) copyToLearners(id uint64, e paxos.Envelope) {
	switch e.Message.(type) {
	case paxos.Decision, paxos.Active:
	default:
		return
	}

	r := w.nodes[e.From].paxos.Replica
	for _, n := range w.nodes[1:] {
		isLearner := n.up && n.paxos.Replica != nil && n.paxos.Acceptor == nil
		if !isLearner || n.address == e.From || r.Voters.MembersFrom(r.Slot).Has(n.address) {
			continue
		}
		w.stats.Copied++
		if w.Trace != nil {
			w.Trace.Duplicate(w.now, id)
		}
		e.To = n.address
		w.transmit(id, &e)
	}
}

// crashNewcomer crashes a learner, or a voter whose checkpoint predates its vote.
func (w *world) crashNewcomer() {
	isNewcomer := func(n *node) bool {
		d := &n.disk
		return n.up && d.Slot != 0 && d.State.Voters.Stage(n.address, d.Disk, d.Slot) == paxos.StageLearner
	}
	if n := w.chosenNode(uint8(w.choose(w.Nodes)), isNewcomer); n != nil {
		w.crash(n, "between steps")
	}
}
