package oracle

import (
	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
)

// sameState checks that all members, and all checkpoints, have the same state below each slot.
type sameState struct {
	checker
	history *History
	slots   map[paxos.Slot]slotState
	checked perServer[checkedState]
}

type checkedState struct {
	slot, checkpoint paxos.Slot
	largeChecks      int // how many more large snapshots to check
}

// A slotState describes the state machine after all slots below some slot.
type slotState struct{ count, version uint64 }

func newSameState(c checker, history *History) *sameState {
	o := &sameState{checker: c, history: history, slots: map[paxos.Slot]slotState{}}
	c.world.On.NewCluster.Do(func() { clear(o.slots) })
	c.world.On.TurnEnded.Do(o.checkCheckpoint)
	c.world.On.Restoring.Do(func(s *env.Server) { o.checked.of(s).largeChecks = 2 })
	c.onReplica(o.checkMachine)
	return o
}

// settledMachine returns a member's state machine if it has executed exactly the replica's slots,
// or else nil.
func settledMachine(s *env.Server) *env.Machine {
	if machine, atSlot := s.Probe.Machine(); atSlot {
		return env.Unwrap(machine)
	}
	return nil
}

func (o *sameState) checkMachine(s *env.Server, r *paxos.Replica) {
	m := settledMachine(s)
	if m == nil || m.State.Diverged {
		return
	}
	checked := o.checked.of(s)
	if checked.slot == r.Slot {
		return
	}
	checked.slot = r.Slot

	if m.Coupons != m.State.Coupons {
		o.violate(propertySameState, "%v has lost data of version 2: after %d commands it has %d of %d coupons", s.Node,
			m.Count, m.Coupons, m.State.Coupons)
	}
	o.history.commit(m.State, propertySameState, s.Node.String())

	got := slotState{m.Count, m.Version}
	if want, seen := o.slots[r.Slot]; seen && got != want {
		o.violate(propertySameState, "below slot %d, %v has %+v, and another node %+v", r.Slot, s.Node, got, want)
	}
	o.slots[r.Slot] = got
}

// checkCheckpoint checks that a new checkpoint has the state of its slot. The next one usually
// replaces it before a restart could expose it. Large snapshots are expensive to read, so only the
// two after a transfer are checked: the directory then has files of more than one state.
func (o *sameState) checkCheckpoint(s *env.Server) {
	stored := &s.Node.Disk.Synced
	checked := o.checked.of(s)
	if checked.checkpoint == stored.Slot || s.HasStore { // Stores checks each commit
		return
	}
	checked.checkpoint = stored.Slot

	want, known := o.slots[stored.Slot]
	_, _, inFile := disk.Kept(stored.State.Machine)
	isLarge := inFile || len(stored.State.Machine) > 8<<10
	if !o.enforced(clauseCheckpoint,
		unless{!known, "no turn ended at that slot"},
		unless{isLarge && checked.largeChecks == 0, "large snapshot"},
		unless{isLarge && s.Node.Disk.Damaged, "damaged files"},
		unless{o.world.Workload != nil, "the user's state machine"},
		unless{s.Node.Disk == o.world.DivergedDisk, "diverged member"}) {
		return
	}

	snapshot := stored.State.Machine
	if isLarge {
		checked.largeChecks--
		found, _ := disk.Inspect(s.Node.Disk.Clone()) // after an error, the empty snapshot fails below
		snapshot = found.Durable.State.Machine
	}

	machine := o.world.NewMachine(nil, o.world.NewestBinary)
	if err := batch.New(machine).Restore(snapshot); err != nil {
		o.violate(clauseCheckpoint, "the checkpoint of %v cannot be restored: %v", s.Node, err)
	} else if got := env.Unwrap(machine).Count; got != want.count {
		o.violate(clauseCheckpoint, "%v has a checkpoint of slot %d with %d commands, but %d were executed by then",
			s.Node, stored.Slot, got, want.count)
	}
}
