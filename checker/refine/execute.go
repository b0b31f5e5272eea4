package refine

import (
	"fmt"
	"strconv"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// The Go specification says which commands a node executes, but not what they return. This file
// runs those commands on a real state machine, one for each node, to learn the outputs and
// snapshots that a trace must have.
//
// Here x is the specification's node after the step, and before is that node before the step. In
// place of a state machine, such a node has the field Machine, which lists the commands that it has
// applied. The validator consumes that list, and empties it. n.machine is the node's real state
// machine, and n.disk.snapshot is the snapshot that its checkpoint must contain.

// execute applies the commands that the model's Replica executed in this step to the real state
// machine, and takes the snapshot for a checkpoint.
func (v *Validator) execute(n *node, before *model.Node, e *trace.Event) *Verdict {
	x := &n.model
	isStart := e.Durable != nil
	advanced := x.Replica.Slot != before.Replica.Slot || x.Disk.Slot != before.Disk.Slot
	if !x.Replica.Running || (!isStart && !advanced) {
		return nil // nothing was executed or saved
	}
	from := before.Replica.Slot
	if state, slot, installed := v.installedState(n, before, e); installed {
		m, failed := v.restoreMachine(state.Machine)
		if failed != nil {
			return failed
		}
		n.machine, from = m, slot
	}
	snapshotIfCheckpoint := func(slot int) {
		if slot == x.Disk.Slot && slot != before.Disk.Slot {
			n.disk.snapshot = n.machine.Snapshot()
		}
	}
	if before.Disk.Slot < x.Disk.Slot && x.Disk.Slot < from { // a new checkpoint that n.machine has passed
		if failed := v.saveEarlier(n, before); failed != nil {
			return failed
		}
	}
	executed := x.Replica.Machine
	for slot := from; slot < x.Replica.Slot; slot++ {
		snapshotIfCheckpoint(slot)
		p, ok := v.decision(before, x, slot, e)
		if !ok {
			return violates("ExecutedAtOnce", fmt.Sprintf("slot %d", slot), "a decision that was executed", "none")
		}
		// A no-op, a duplicate or a membership change is not in the list.
		applies := len(executed) > 0 && executed[0] == model.Command{ClientID: p.ClientID, Seq: p.Seq}
		output := ""
		if applies {
			executed = executed[1:]
			output = apply(n.machine, p.Input)
		}
		if failed := v.past.execute(slot, p, applies, output); failed != nil {
			return failed
		}
	}
	snapshotIfCheckpoint(x.Replica.Slot)
	x.Replica.Machine, x.Disk.State.Machine = nil, nil
	return nil
}

// compareMachine compares the state machine of a running Replica with n.machine.
func (n *node) compareMachine(r *paxos.Replica) *Verdict {
	if r == nil {
		return nil
	}
	if want, found := n.machine.Snapshot(), r.Machine.Snapshot(); want != found {
		return fails(Replica, "replica.machine", strconv.Quote(want), strconv.Quote(found))
	}
	return nil
}

// saveEarlier takes the snapshot for a checkpoint of an earlier slot: it executes the commands
// since the last checkpoint again.
func (v *Validator) saveEarlier(n *node, before *model.Node) *Verdict {
	m, failed := v.restoreMachine(n.disk.snapshot)
	if failed != nil {
		return failed
	}
	executed := n.model.Disk.State.Machine
	for _, d := range before.Replica.Decisions.From(before.Disk.Slot) {
		if len(executed) > 0 && executed[0] == (model.Command{ClientID: d.Value.ClientID, Seq: d.Value.Seq}) {
			apply(m, d.Value.Input)
			executed = executed[1:]
		}
	}
	n.disk.snapshot = m.Snapshot()
	return nil
}

// welcomeSnapshot returns the snapshot that a Welcome from n must contain.
func (v *Validator) welcomeSnapshot(n *node) string {
	if v.config.WelcomesWithLatestState() {
		return n.machine.Snapshot()
	}
	return n.disk.snapshot
}

// decision returns the decision that the Replica of x executed in a slot. Up to trace version 7, a
// node wrote a checkpoint on becoming a voter, and so may have discarded the decision in the same
// step. The decision is then in the state before the step, or in the received message.
func (v *Validator) decision(before, x *model.Node, slot int, e *trace.Event) (p model.Proposal, ok bool) {
	if p, ok = x.Replica.Decisions.Get(slot); ok || e.Message == nil {
		return p, ok
	}
	for _, table := range []model.Table[model.Proposal]{before.Replica.Decisions,
		before.Bootstrap.Decisions, v.received.Decisions} {
		if p, ok = table.Get(slot); ok {
			return p, true
		}
	}
	return v.received.Proposal, v.received.Type == model.Decision && v.received.Slot == slot
}

// installedState reports whether the Replica got a whole new state in this step: from its disk,
// from a Welcome, or by bootstrapping. It returns that state, and the first slot that the state
// lacks.
func (v *Validator) installedState(n *node, before *model.Node, e *trace.Event) (state paxos.State, slot int, ok bool) {
	if e.Durable != nil && n.disk.Slot != 0 {
		return n.disk.State, int(n.disk.Slot), true
	}
	if !before.Replica.Running || e.Durable != nil {
		before = &model.Node{} // no earlier state survives
	}
	if e.Message != nil {
		if m, ok := e.Message.Message.(paxos.Welcome); ok {
			return m.State, int(m.Slot), before.Replica.Slot < int(m.Slot)
		}
	}
	if before.Replica.Running {
		return state, 0, false
	}
	return v.bootstrapState(&n.model, e), 1, true
}

// bootstrapState returns the state with which a Seed bootstraps the cluster. The specification
// leaves the state machine's initial state open, so the first checkpoint defines it.
func (v *Validator) bootstrapState(x *model.Node, e *trace.Event) paxos.State {
	if v.initial == nil {
		for _, w := range e.Writes {
			if c, ok := w.(paxos.Checkpointed); ok {
				v.initial = &c.State.Machine
			}
		}
	}
	s := paxos.State{}
	if v.initial != nil {
		s.Machine = *v.initial
	}
	s.Voters = projection.VotersOf(x.Replica.Voters)
	return s
}

// restoreMachine returns a machine in the state of a snapshot.
func (v *Validator) restoreMachine(snapshot string) (paxos.Machine, *Verdict) {
	m := v.newMachine()
	if err := m.Restore(snapshot); err != nil {
		return nil, fails(Disk, "state.machine", "a snapshot", err)
	}
	return m, nil
}

// apply executes input as the Replica does: a panic is an output.
func apply(m paxos.Machine, input string) (text string) {
	defer func() {
		if recover() != nil {
			text = paxos.MachineFailed
		}
	}()
	return m.Apply(input)
}
