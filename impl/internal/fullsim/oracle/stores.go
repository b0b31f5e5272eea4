package oracle

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// Stores checks what members do with state machines that live in a database: the log never gets
// ahead of the store, each commit is the state of its slot, the open transaction is bounded, and
// the calls are those that member.Store promises.
type Stores struct {
	checker
	history *History
	states  *sameState
	servers perServer[transaction]
	exits   map[*env.Node]*env.Server // the last process of each node that has given a reason
}

// A transaction describes the open transaction of a server's store.
type transaction struct {
	full *env.Store // the store, if its transaction was full between two jobs
}

// The documented limits of a transaction. Each command counts commandCost more than its size.
const (
	commandCost    = 1 << 10
	minTransaction = 128 << 10 // slow commits lower the limit no further
	maxTransaction = 8 << 20   // unless the mark is large
)

func newStores(c checker, history *History, states *sameState) *Stores {
	o := &Stores{checker: c, history: history, states: states, exits: map[*env.Node]*env.Server{}}
	c.world.On.Synced.Do(func(d *env.Disk) { o.checkRecord(d, &d.Synced) })
	c.world.On.Started.Do(func(s *env.Server) {
		recovered := s.Probe.Durable()
		o.checkRecord(s.Node.Disk, &recovered)
	})
	c.world.On.StoreOpened.Do(func(s *env.Store) { o.checkUnused(s.Dir, "opens") })
	c.world.On.StoreRemoved.Do(o.checkRemoval)
	c.world.On.MachineCalled.Do(o.checkCall)
	c.world.On.Committing.Do(o.checkCommit)
	c.world.On.TurnEnded.Do(o.observeTransaction)
	c.world.On.Exited.Do(func(s *env.Server) { o.exits[s.Node] = s })
	return o
}

// checkRecord checks that the store which a synced checkpoint refers to would have that slot after
// a power failure.
func (o *Stores) checkRecord(d *env.Disk, log *paxos.Durable) {
	number, ok := store.Referred(log.State.Machine)
	if !ok {
		return
	}
	dir := d.StoreDir(number)
	if dir == nil || !dir.Synced {
		o.violate(propertyStores, "the synced log of %v refers to store %d, whose directory is not durable", d.Node,
			number)
	} else if slot := dir.Durable.Slot; slot < log.Slot {
		o.violate(propertyStores, "%v has synced a checkpoint of slot %d, but its store has committed only slot %d",
			d.Node, log.Slot, slot)
	}
}

func (o *Stores) checkUnused(dir *env.StoreDir, action string) {
	if dir.User != nil && !dir.User.Dead {
		o.violate(propertyStores, "%v %s store %d, which is open", dir.Disk.Node, action, dir.Number)
	}
}

func (o *Stores) checkRemoval(dir *env.StoreDir) {
	o.checkUnused(dir, "removes")

	// During a start, the log may have later records than Disk.Synced. checkRecord follows it.
	d := dir.Disk
	if dir == d.SyncedStore() && d.Node.Server.Probe != nil {
		o.violate(propertyStores, "%v removes store %d, to which its synced log still refers", d.Node, dir.Number)
	}
}

func (o *Stores) checkCall(m env.MachineCall) {
	s := m.Store
	if s == nil {
		return
	}
	n := m.Server.Node
	isUsed := s.Reopened || s.Restored || s.Commits+s.Commands > 0

	switch {
	case s.Failed && m.Method != "Close":
		o.violate(propertyStores, "%v calls %s on a store that has failed or halted", n, m.Method)
	case m.Method == "View" && (s.Commands > 0 || s.Dir.Current.Mark == ""):
		o.violate(propertyStores, "%v opens a view of a store that has %d commands to commit, or has no mark", n,
			s.Commands)
	case m.Method == "RestoreFrom" && isUsed:
		o.violate(propertyStores, "%v restores a snapshot into a store that is not new", n)
	case m.Method == "Apply" && o.servers.of(m.Server).full == s:
		o.violate(propertyStores, "%v applies another command to a full transaction of %d commands and %d bytes", n,
			s.Commands, s.Bytes)
	case m.Method == "Commit":
		o.servers.of(m.Server).full = nil
	}
}

// checkCommit checks that a store commits the state of the slot that its mark names.
func (o *Stores) checkCommit(m env.Commit) {
	n, slot := m.Server.Node, m.Slot
	if last := m.Store.Dir.Current.Slot; slot < max(last, 1) {
		o.violate(propertyStores, "%v commits a mark of slot %d after one of slot %d", n, slot, last)
	}
	if m.State.Diverged {
		return
	}

	o.history.commit(m.State, propertyStores, "a commit of "+n.String())
	got := slotState{m.Count, m.Version}
	if want, known := o.states.slots[slot]; known && got != want {
		o.violate(propertyStores, "%v commits %+v with a mark of slot %d, whose state is %+v", n, got, slot, want)
	}
}

// observeTransaction notes a transaction that must be committed before the next job. The job that
// fills it may go on for the rest of a batch, and for the decisions that have waited behind a gap.
func (o *Stores) observeTransaction(s *env.Server) {
	m := settledMachine(s)
	if m == nil || m.Store == nil {
		return
	}
	limit := min(o.checkpointBytes(), max(maxTransaction, 8*len(m.Store.Dir.Current.Mark)))
	if m.Store.Bytes+m.Store.Commands*commandCost >= limit {
		o.servers.of(s).full = m.Store
	}
}

// Overwritten is called when an image has replaced the store of a node, or nil has deleted it. It
// returns the check for when the node has tried to start. An earlier copy of the store is as good
// as the store, unless the log has a later checkpoint.
func (o *Stores) Overwritten(n *env.Node, image *env.StoreImage) (tried func()) {
	var mark store.Mark
	if image != nil {
		mark, _ = store.DecodeMark(image.Mark) // an invalid one has no disk
	}
	checkpoint := n.Disk.Synced.Slot
	mustRefuse := mark.Disk != n.Disk.ID || mark.Slot < checkpoint

	return func() {
		switch exit := o.exits[n]; {
		case !mustRefuse:
		case !n.Refused:
			o.violate(propertyStores, "%v starts with a store of disk %d and slot %d, but has disk %d and slot %d", n,
				mark.Disk, mark.Slot, n.Disk.ID, checkpoint)
		case !exit.MayStop && !strings.Contains(exit.ExitReason, "empty"):
			o.violate(propertyStores, "%v refuses a wrong store without advising an empty data directory: %s", n,
				exit.ExitReason)
		}
	}
}

// storeWaste describes what a member with a store has not removed, or returns "". At rest it has
// one store, and no file of a snapshot.
func storeWaste(s *env.Server) string {
	d := s.Node.Disk
	if !s.HasStore || s.Failures > 0 { // it may have failed to remove them
		return ""
	}
	if numbers := d.StoreNumbers(); len(numbers) != 1 {
		return fmt.Sprintf("has the stores %v", numbers)
	}
	for name := range d.Sizes {
		if strings.HasPrefix(name, "state-") {
			return "has a store, and the snapshot " + name
		}
	}
	return ""
}

// isAheadOfLog reports whether a store has a commit for which the synced log may lack decisions. A
// start has to drop the log below such a commit, so a member soon writes a checkpoint.
func isAheadOfLog(d *env.Disk) bool {
	dir := d.SyncedStore()
	return dir != nil && dir.Current.Slot > storedBelow(d)
}

// commitCost estimates the share of a store's commits that an input causes.
func (c checker) commitCost(size int) time.Duration {
	if !c.world.AnyNode(func(n *env.Node) bool { return n.HasStore }) {
		return 0
	}
	share := min(1, float64(size+commandCost)/float64(min(c.checkpointBytes(), minTransaction)))
	return time.Duration(share*float64(c.world.SyncTime) + float64(size)*1e9/c.world.DiskRate)
}
