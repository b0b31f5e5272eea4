package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// contract holds members to what the interfaces of a state machine and of a network promise their
// authors: see paxos.Forker, batch.Streamer, batch.Viewer, batch.Versioned and
// member.MembershipListener.
type contract struct{ checker }

func newContract(c checker) {
	o := contract{c}
	c.world.On.MachineCalled.Do(o.checkUsable, o.checkBlocking, o.checkVersions)
	c.world.On.ForkReused.Do(func() { c.violate(propertyContract, "the function that Fork returned is called twice") })
	c.world.On.ViewUsed.Do(func(v *env.View) {
		if v.Closed {
			c.violate(propertyContract, "a view is used after its Close, or closed during a pass")
		}
	})
	c.world.On.Serializing.Do(func(m *env.Machine) {
		if s := m.Server; s.InLoop() && s.Status.Joined {
			c.violate(propertyContract, "%v writes a snapshot within its event loop", s.Node)
		}
	})
	c.world.On.Sampled.Do(o.checkLoopRuns)
	c.onReplica(func(s *env.Server, r *paxos.Replica) {
		if members := r.Voters.MembersFrom(r.Slot); s.Announced != members {
			c.violate(propertyContract, "%v has told its network of the members %v, but they are %v", s.Node,
				s.Announced, members)
		}
	})
}

// ownViews covers a checkpoint, a comparison, and a backup whose caller has just given up. A store
// needs none for a checkpoint, but one for each peer to which it is exported.
func (o contract) ownViews(s *env.Server) int {
	if s.HasStore {
		return 2 + len(o.world.Nodes) - 1
	}
	return 3
}

func (o contract) checkUsable(m env.MachineCall) {
	switch {
	case m.Closed:
		o.violate(propertyShutdown, "%s is called on a state machine that is closed", m.Method)
	case m.Server != nil && o.world.Running.Owner != m.Server:
		o.violate(propertyContract, "%s is called on a caller's goroutine, which may run beside Apply", m.Method)
	case m.InMethod != "":
		o.violate(propertyContract, "%s is called while %s runs on the same state machine", m.Method, m.InMethod)
	case m.Method == "Close" && m.OpenViews > 0:
		o.violate(propertyContract, "a state machine is closed before %d of its views", m.OpenViews)
	case m.Server != nil && m.OpenViews > m.Server.PendingCalls+o.ownViews(m.Server) &&
		o.world.Now > m.Server.Node.ResumedAt:
		o.violate(propertyContract, "%d views are open", m.OpenViews)
	case m.Broken && m.Method != "Close":
		o.violate(propertyContract, "%s is called on a state machine whose RestoreFrom has failed", m.Method)
	}
}

// checkBlocking checks that a running member calls Snapshot, or Restore with a large snapshot, only
// if it has to. They hold the whole state in memory, and Snapshot stalls the member.
func (o contract) checkBlocking(m env.MachineCall) {
	running := m.Server != nil && m.Server.Member != nil
	if !running || m.Inner != nil || o.world.Minimal { // only the built-in machine has Options.Snapshots
		return
	}
	couldFork := m.Method == "Snapshot" && o.world.Snapshots != plan.Blocking
	streams := o.world.Snapshots == plan.Streamed || o.world.Snapshots == plan.Viewed
	couldStream := m.Method == "Restore" && streams && len(m.Input) >= 1<<20
	if couldFork || couldStream {
		o.violate(propertyContract, "%v calls %s, although the state machine is %q", m.Server.Node, m.Method,
			o.world.Snapshots)
	}
}

// checkVersions checks that only supported versions begin, and one by one unless a Restore follows.
func (o contract) checkVersions(m env.MachineCall) {
	if m.Inner != nil {
		return
	}
	for i, version := range m.Begun {
		if lowest := max(1, m.Oldest); version < lowest || version > m.Binary {
			o.violate(propertyContract, "Begin(%d) is called on a state machine that supports versions %d to %d",
				version, lowest, m.Binary)
		}
		if m.Method == "Apply" && version != m.Begun[0]+uint64(i) {
			o.violate(propertyContract, "Apply follows calls of Begin with %v, without a Restore", m.Begun)
		}
	}
}

// checkLoopRuns checks that the event loop, which does wait for the disk, waits only 5 ms for the
// state machine.
func (o contract) checkLoopRuns(s *env.Server) {
	n := s.Node
	inTurn := s.InTurn && n.Paused == 0 && !s.IsDone()
	if waited := o.world.Now - max(s.TurnAt, n.Disk.BusyUntil, n.ResumedAt); inTurn && waited > 6*time.Millisecond {
		o.violate(propertyContract, "the event loop of %v has waited for the state machine for %v", n, waited)
	}
}
