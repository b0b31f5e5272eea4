package sim

import (
	"fmt"
	"runtime"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file runs one step of a node, as a server would. A handler of package paxos takes a message
// or a timer, changes the node's memory, and leaves its effects in world.out: writes, messages,
// timers and responses. finishStep then carries out the effects in that order, and runs the
// simulator's checks on the step. The world is the state of the whole run.

// deliver lets a node handle a message, if the network brings the message to it.
func (w *world) deliver(e *event) {
	if !w.network.arrives(e) {
		return
	}
	n := w.nodes[e.envelope.To]
	w.log.addDelivery(e.id, &e.envelope)
	w.bootstrap.observeJoin(&e.envelope)
	w.resetOut()
	w.network.handling = e.id // if the handler panics, the message counts as still in flight
	var err error
	w.runHandler(func() { err = n.paxos.Receive(e.envelope, &w.out) })
	w.network.handling = 0
	if err != nil {
		w.stats.Refused++
		w.lose(e.id, trace.Refused)
		return
	}
	w.stats.Steps++
	w.ledger.noteAnnouncement(n, e.envelope.Message)
	cause := trace.Cause{ID: e.id}
	if w.Trace != nil {
		w.message = e.envelope
		cause.Action, cause.Message = trace.ReceiveAction(e.envelope.Message), &w.message
	}
	w.finishStep(n, cause)
}

// fireTimer fires a timer, unless its role has stopped.
func (w *world) fireTimer(e *event) {
	n := w.nodes[e.node]
	if !n.up || n.boots != e.boots { // the node has crashed since it set the timer
		return
	}
	n.timers[e.timer.Role] &^= 1 << e.timer.Kind // the timer is no longer pending
	w.log.addTimer(n, e.timer)
	cause := trace.Cause{}
	if w.Trace != nil {
		cause.Action, w.timer = trace.TimerAction(n.paxos, e.timer)
		cause.Timer = &w.timer
	}
	w.resetOut()
	if w.Learners {
		w.deferVote(n, e.timer.Kind)
	}
	fired := true
	if s := w.takeSnapshot(n, e.timer.Kind); s != nil {
		w.timer.Slot = s.Slot
		window := w.retainedSlots(n, s.Slot)
		w.runHandler(func() { n.paxos.Compact(s.Slot, window, s.State(), &w.out) })
	} else {
		w.runHandler(func() { fired = n.paxos.Fire(e.timer, &w.out) })
	}
	if !fired {
		w.log.forgetTimer()
		return
	}
	w.stats.Steps++
	if e.timer.Kind == paxos.CheckpointTimeout && w.CheckpointBytes > 0 && len(w.out.Writes) == 0 {
		w.setTimers(n) // a trace omits the timer of a checkpoint that waits for more bytes
		return
	}
	w.finishStep(n, cause)
}

// campaign fires an ElectionTimeout that the node has not set, which is how a driver asks a node to
// lead. It reports whether the node has a Leader.
func (w *world) campaign(n *node) bool {
	if !n.up || n.paxos.Leader == nil {
		return false
	}
	timer := paxos.Timer{Role: n.paxos.Replica.ID(), Kind: paxos.ElectionTimeout}
	w.fireTimer(&event{kind: timerEvent, node: n.address, boots: n.boots, timer: timer})
	return true
}

// takeSnapshot returns the snapshot that observe has made earlier, and that a CheckpointTimeout
// should store, or nil if the node should handle the timer itself. A server writes its state in the
// background, so a checkpoint may lag behind the executed slots. With Options.Learners,
// takeSnapshot also returns a snapshot that does not lag, because only Node.Compact lets the driver
// choose how many slots to retain.
func (w *world) takeSnapshot(n *node, timer paxos.TimerKind) *paxos.Snapshot {
	s := n.snapshot
	if timer != paxos.CheckpointTimeout || s == nil {
		return nil
	}
	n.snapshot = nil
	if s.Slot == n.paxos.Replica.Slot && !w.Learners {
		return nil
	}
	return s
}

// resetOut prepares w.out for the next step. Unlike Out.Reset, it does not clear the old effects,
// which would take 2% of a run's time. They are small, and soon overwritten.
func (w *world) resetOut() {
	o := &w.out
	o.Writes, o.Messages, o.Alarms, o.Answers = o.Writes[:0], o.Messages[:0], o.Alarms[:0], o.Answers[:0]
}

// runHandler runs a node's part of a step, which may change only that node and w.out. If the
// handler takes too long, Run ends the trace from another goroutine, so this one must not go on.
func (w *world) runHandler(handler func()) {
	if w.Trace != nil {
		w.inHandler.Store(true)
		defer func() {
			if !w.inHandler.Swap(false) {
				_ = recover()
				runtime.Goexit()
			}
		}()
	}
	handler()
}

// finishStep carries out the effects of a step: first the writes, then the messages. A crash can
// come at any point in between. A step whose writes did not reach the disk did not happen.
func (w *world) finishStep(n *node, cause trace.Cause) {
	crash, sent, torn := w.crashWithinStep()
	firstID := w.network.lastID + 1 // of the step's messages
	if torn != nil {
		w.log.addCrashInStep(n, CrashBeforeWrites, &w.out, 0, firstID)
		w.tearStep(n, cause, *torn)
		return
	}
	w.log.addStep(n, &w.out, firstID)
	w.storage.write(n, w.out.Writes)
	if w.Trace != nil {
		w.Trace.Step(w.now, n.paxos, cause, &w.out, firstID, sent)
		n.traced = true
		w.checkCallersRules()
	}
	w.observe(n)
	w.storage.checkStage(n)
	w.noteMessages()
	if w.phase == probing {
		w.checkProbeStep(n)
	}
	w.verdict.locate() // assign any new violation to this step's event in the trace
	w.network.sendFirst(sent, w.out.Messages, w.Learners)
	if crash {
		w.log.addCrashInStep(n, CrashAfterWrites, &w.out, sent, firstID)
		w.crash(n, trace.AfterWrites)
		return
	}
	w.log.endStep()
	w.setTimers(n)
	for _, a := range w.out.Answers {
		w.clients.handleResponse(n, a)
	}
	w.beginRead(n)
}

// checkCallersRules fails the run by the rules of Options.BrokenRules, unless it drops them.
func (w *world) checkCallersRules() {
	if w.BrokenRules == nil {
		return
	}
	for _, v := range w.BrokenRules() {
		if w.Drops(v.Property) {
			w.verdict.noteBreach(v.Property, "%s", v.Detail)
		} else {
			w.verdict.violate(v.Property, "%s", v.Detail)
		}
	}
}

// setTimers queues the timers that the current step has set.
func (w *world) setTimers(n *node) {
	for _, a := range w.out.Alarms {
		w.ledger.checkTimer(n, a.Timer)
		due := w.now + a.After*n.rate/normalRate
		*w.queue.push(due) = event{kind: timerEvent, node: n.address, boots: n.boots, timer: a.Timer}
	}
}

// crashWithinStep reports whether the node crashes within this step. sent is the number of messages
// that leave the node. If the crash interrupts the writes, torn says how much reaches the disk.
func (w *world) crashWithinStep() (crash bool, sent int, torn *tear) {
	sent = len(w.out.Messages)
	switch w.schedule.stepCrash.kind {
	case CrashBeforeWrites:
		if len(w.out.Writes) == 0 {
			return true, 0, nil
		}
		return true, 0, &tear{kept: 0, outOf: 1}
	case CrashAfterWrites:
		return true, w.schedule.stepCrash.sent % (sent + 1), nil
	}
	if !w.Faults.Torn || sent == 0 || !w.chance(4) { // Torn strikes 4 of 10,000 steps that send
		return false, sent, nil
	}
	if len(w.out.Writes) > 0 {
		if t, torn := chooseTear(w.chooser, w.out.Writes); torn {
			return true, 0, &t
		}
	}
	return true, sent - 1 - w.choose(sent), nil
}

// tearStep crashes a node in a step whose writes are incomplete on disk, so the step did not
// happen.
func (w *world) tearStep(n *node, cause trace.Cause, t tear) {
	w.stats.TornSteps++
	if cause.ID != 0 {
		w.lose(cause.ID, trace.Crashed)
	}
	wrote, total := n.tearWrites(w.out.Writes, t)
	w.stop(n, fmt.Sprintf("within a step, with %d of %d bytes on disk", wrote, total))
}

// observe compares the slots that the node executed with those of the other nodes, and notices an
// election. It also keeps a snapshot for the node's next checkpoint.
func (w *world) observe(n *node) {
	r := n.paxos.Replica
	if r == nil {
		return
	}
	if n.joinedAt == 0 {
		n.joinedAt = w.now
	}
	if n.snapshot == nil && n.executed < r.Slot && w.phase != probing {
		n.snapshot = n.paxos.Snapshot()
	}
	if !w.ledger.compareExecuted(n, r) {
		return
	}
	if active := n.paxos.Leader != nil && n.paxos.Leader.Active; active != n.isLeader && !w.isCopy {
		n.isLeader = active
		if active {
			w.ledger.checkElection(n)
			w.progress.noteElection(n)
			w.note(n.address, NoteLeader, fmt.Sprintf("%v leads at %v", n.address, n.paxos.Leader.BallotNum))
		}
	}
}
