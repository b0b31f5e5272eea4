package sim

import (
	"cmp"

	"multipaxos/impl/paxos"
)

// A learner is a node that executes the log, but has no vote yet. The protocol leaves some choices
// about learners and checkpoints to its driver, and Options.Learners makes the simulator vary them.
// The choices follow from the node's state, and not from the source of random numbers, so that a
// schedule, which lists events but no random choices, can repeat a random run.

// deferVote sets Node.DeferVote before a timer fires. After each start, a learner waits for up to
// six CatchupTimeouts before it asks for its vote. It does not wait once the faults have ended, or
// if its disk has had a vote.
func (w *world) deferVote(n *node, timer paxos.TimerKind) {
	timeoutsToWait := 2 * ((int(n.disk.Disk) + int(n.boots)) % 4)
	n.paxos.DeferVote = !w.isHealed() && !n.store.hadVote && n.catchups < timeoutsToWait
	if timer != paxos.CatchupTimeout {
		return
	}

	n.catchups++
	if n.paxos.DeferVote {
		w.stats.Deferred++
	}
}

// retainedSlots returns how many slots a node retains below its checkpoint of slot.
func (w *world) retainedSlots(n *node, slot paxos.Slot) paxos.Slot {
	window := cmp.Or(w.config.Window, paxos.DefaultWindow)
	if !w.Learners {
		return window
	}
	choices := [...]paxos.Slot{0, window, 2 * window}
	return choices[(int(slot)+int(n.address))%len(choices)]
}

// crashNewcomer crashes a node that is a learner according to the checkpoint on its disk. The node
// may have become a voter since.
func (w *world) crashNewcomer() {
	isNewcomer := func(n *node) bool {
		d := &n.disk
		return n.up && d.Slot != 0 && d.State.Voters.Stage(n.address, d.Disk, d.Slot) == paxos.StageLearner
	}
	if n := w.nodes.pick(uint8(w.choose(w.Nodes)), isNewcomer); n != nil {
		w.kill(n, "between steps")
	}
}
