package fullsim

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// This file has the faults and workloads in which members are slow while much is written.

// slowRestores is how many snapshots of peers a SlowRestore fault delays.
const slowRestores = 3

// A restore is the installation of a peer's snapshot.
type restore struct {
	at      time.Duration
	leaders int        // Result.Leaders then
	first   paxos.Slot // where the leader's log began then
	bytes   int        // world.commandBytes then
	before  paxos.Slot // where the member's own log began then
	slot    paxos.Slot // the snapshot's slot, once it is installed
}

// beginRestore is called when a running member restores a snapshot for its clients. It takes the
// time of a SlowRestore fault, and checks that the last snapshot was not in vain.
func (w *world) beginRestore(s *server) {
	n, last, leader := s.node, s.lastRestore, w.node(w.ballot.Leader)
	if r := n.replica(); r != nil && r.Machine == nil {
		return // it is bootstrapping, and restores its own initial state
	}
	s.lastRestore = restore{}
	s.restores++
	if r := n.replica(); r != nil {
		s.doubtedSlot = r.Slot + 1
	}
	if r := n.replica(); r != nil && leader != nil && leader.running() && leader.server.member.Status().Leads {
		first, written := leader.replica().First, w.commandBytes-last.bytes
		s.lastRestore = restore{at: w.now, leaders: w.stats.Leaders, first: first, bytes: w.commandBytes,
			before: r.First}
		truncated := last.at != 0 && last.first <= last.slot && r.Slot < first
		// The leader may drop its log if that is too long, for an urgent checkpoint, or if a fault
		// keeps the member from asking for it.
		excused := 2*written > w.limits().pinnedLog || w.maintenance || w.urgentAt > last.at-2*w.leaderTimeout() ||
			last.leaders != w.stats.Leaders || !w.calmSince(last.at)
		if truncated && !excused {
			w.violate(propertyCatchUp, "%v restores a second snapshot %v after the first, although only %d bytes were "+
				"written meanwhile. %s", n.id, w.now-last.at, written, w.describe())
		}
	}
	if n.slowRestores > 0 {
		n.slowRestores--
		w.stats.Did[SlowRestore]++
		n.restoringUntil = w.now + n.restoreTime
		s.slowWaits++
		s.occupyMachine(n.restoreTime)
	}
}

// observeCatchUp notes when a member has installed a snapshot, and when it has come close to all
// others.
func (w *world) observeCatchUp(s *server) {
	const near = 32 // slots; the decisions of some are in flight
	last, r := &s.lastRestore, s.node.replica()
	if last.at == 0 || r.First == last.before {
		return
	}
	last.slot = cmp.Or(last.slot, r.First)
	if !slices.ContainsFunc(w.nodes, func(p *node) bool { return p.replica() != nil && p.replica().Slot > r.Slot+near }) {
		*last = restore{}
	}
}

// checkSnapshotOffered checks that a member which lags beyond the leader's log soon gets a
// snapshot. The bound on the whole run would not notice a wait for an offer to expire.
func (w *world) checkSnapshotOffered(n *node) {
	s, leader := n.server, w.node(w.ballot.Leader)
	hasLeader := leader != nil && leader.healthy() && leader.server.status.Leads
	needsSnapshot := hasLeader && n.healthy() && !n.removed && n.replica().Slot < leader.replica().First
	busy := s.stages.has(Fetching) || s.stages.has(Restoring) || s.stages.has(Applying)
	switch {
	case !needsSnapshot || busy:
		s.needsSnapshotAt = 0
	case s.needsSnapshotAt == 0 || !w.calmSince(s.needsSnapshotAt):
		s.needsSnapshotAt = w.now
	case w.now-s.needsSnapshotAt > w.Silence:
		w.violate(propertyCatchUp, "%v has needed a snapshot for %v, but fetches none. %s", n.id,
			w.now-s.needsSnapshotAt, w.describe())
	}
}

// slowMembers writes many times what a member may hold, while state machines or checkpoints hang.
func (d dice) slowMembers(o *Options) {
	o.LowLimits, o.Nodes, o.Clients, o.Commands, o.Largest, o.Seldom = true, 3, 3, 2000, 5000, 1
	o.Pause, o.Away, o.Sustain, o.Cancel, o.Rate = 5*ms, 0, 0, 0, 125e6
	o.CheckpointBytes, o.State, o.StateTime = 50_000, min(o.State, 1000), min(o.StateTime, 20*ms)
	o.SyncTime, o.Delay = min(o.SyncTime, ms), min(o.Delay, ms/2)
	kind, node := oneOf(d, Stall, Stall, SlowSnapshot, Mute), d.node(o)
	lasts := 5*time.Second + d.tenths(20)
	o.Faults = append(o.Faults, Fault{At: time.Second, Kind: kind, Node: node, For: lasts})
	if kind == Mute {
		// It misses a decision and cannot ask for it. The commands are so small that later
		// decisions are sent in full, and do not refer to its votes.
		o.Faults = append(o.Faults, Fault{At: time.Second, Kind: Deaf, Node: node, For: 50 * ms})
		o.Largest, o.Commands, o.Pause, o.SyncTime, o.Delay = 980, 6000, 2*ms, ms/20, ms/20
	} else if d.oneIn(2) { // a majority is slow, and the third member may stop just before it recovers
		second := node%3 + 1
		o.Faults = append(o.Faults, Fault{At: time.Second, Kind: kind, Node: second, For: lasts},
			Fault{At: lasts, Kind: oneOf(d, Kill, Power, Stop), Node: oneOf(d, second%3+1, 0), For: 2 * time.Second})
	}
	d.addStagedFaults(o, []Stage{RefusingVotes, Fetching, Restoring, CatchingUp, Pinned}, lasts, d.Choose(3))
}

// slowRestore has a member that returns under load, and needs long to restore a snapshot.
func (d dice) slowRestore(o *Options) {
	o.LowLimits, o.Nodes, o.Clients, o.Commands, o.Largest, o.Seldom = true, 3, 3, 700, 500, 1
	o.Pause, o.Away, o.Sustain, o.Cancel, o.Rate, o.OldFormat = 40*ms, 0, 0, 0, 125e6, false
	o.CheckpointBytes, o.Window, o.StateTime = 10_000, 10, min(o.StateTime, 20*ms)
	o.State = oneOf(d, 1000, 1000, 1_000_100)
	node := d.node(o)
	o.Faults = append(o.Faults,
		Fault{At: 2 * time.Second, Kind: SlowRestore, Node: node, For: 2*time.Second + d.tenths(10)},
		Fault{At: 2 * time.Second, Kind: oneOf(d, Kill, Cut), Node: node, For: 1500 * ms})
	d.addStagedFaults(o, []Stage{Fetching, Restoring, CatchingUp, Pinned}, 3*time.Second, oneOf(d, 0, 0, 1, 2))
}

// stagedKinds are the faults that most often meet a half-finished operation.
var stagedKinds = []Kind{Kill, Power, Stop, Cut, Pause, Stall, Transfer, Leave, Backup, IOError, Filter,
	SnapshotError, Upgrade}

// addStagedFaults adds faults that wait, from a time on, for one of the stages.
func (d dice) addStagedFaults(o *Options, stages []Stage, from time.Duration, count int) {
	for range count {
		f := d.fault(o, oneOf(d, stagedKinds...), from+d.tenths(10))
		if f.When, f.Node = oneOf(d, stages...), d.node(o); d.oneIn(2) {
			f.Follow = true
		}
		o.Faults = append(o.Faults, f)
	}
}

// eraseDisk deletes the files of a running member. It must stop, and acknowledge nothing more.
func (w *world) eraseDisk(n *node, f Fault) {
	if !w.canLoseDisk() || !n.running() {
		return
	}
	w.stats.Did[Erase]++
	s := n.server
	n.inMaintenance, s.mayStop = true, true
	n.held++
	n.disk.files, n.disk.erased, n.disk.damaged = nil, true, true
	for since := w.now; n.server == s; w.hold(monitorEvery) {
		if n.faulty() {
			since = w.now
		} else if w.now > since+3*time.Second {
			w.violate(propertyDurability, "%v still runs %v after its data directory was deleted", n.id, w.now-since)
		}
	}
	n.replaceDisk(joinCluster)
	n.held--
	n.holdDown(f.For)
	w.hold(f.For)
}
