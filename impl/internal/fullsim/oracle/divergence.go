package oracle

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// Divergence checks that a member whose state differs finds out, and from then on exposes it to
// nobody, and that no other member is quarantined.
type Divergence struct {
	checker
	firstSlot perServer[paxos.Slot] // each server's first unapplied slot after recovery

	// These describe the latest Diverge fault.
	injectedAt    time.Duration
	peerStarts    int             // how often the other nodes had started then
	isUnwitnessed bool            // its member had yet to apply commands from before the start of each peer
	knownAt       time.Duration   // when its member learned that it differs, or 0
	count         uint64          // the number of commands that it had executed then
	copies        paxos.Addresses // the other nodes that have had its state
	checkpoint    paxos.Slot      // the slot of its latest synced checkpoint
}

func newDivergence(c checker) *Divergence {
	d := &Divergence{checker: c}
	c.world.On.TurnEnded.Do(d.checkStored, d.turnEnded, d.checkKeepsCheckpoint)
	c.onReplica(func(s *env.Server, r *paxos.Replica) { *d.firstSlot.of(s) = cmp.Or(*d.firstSlot.of(s), r.Slot) })
	c.world.On.Sampled.Do(d.checkStatus)
	c.world.On.MachineCalled.Do(func(m env.MachineCall) { // a busy member may use its copy before it settles
		isUsed := m.Server != nil && (m.Method == "Apply" || m.Method == "Read")
		if isUsed && d.copies == 0 && m.State.Diverged && m.Server.Node.Disk != d.world.DivergedDisk && m.Serves() {
			d.copied(m.Server.Node, m.Machine)
		}
	})
	c.onMessage(func(n *env.Node, m paxos.Message) {
		if _, ok := m.(paxos.Welcome); ok && d.KnowsItDiffers(n) {
			d.checkContained(c.world.Now, "a snapshot that is sent")
		}
	})
	return d
}

// Injected is called when World.DivergedDisk has been set.
func (d *Divergence) Injected() {
	*d = Divergence{checker: d.checker, firstSlot: d.firstSlot, injectedAt: d.world.Now, peerStarts: d.countPeerStarts()}
	n := d.world.DivergedDisk.Node
	d.isUnwitnessed = n.Joined() && !d.world.AnyNode(func(peer *env.Node) bool {
		return peer != n && peer.Server != nil && *d.firstSlot.of(peer.Server) <= n.Replica().Slot
	})
}

func (d *Divergence) countPeerStarts() (starts int) {
	for _, n := range d.world.Nodes {
		starts += n.Starts
	}
	return starts - d.world.DivergedDisk.Node.Starts
}

// Detected reports whether the diverged member has been quarantined.
func (d *Divergence) Detected() bool { return d.knownAt != 0 }

// KnowsItDiffers reports whether a node has been quarantined, and still has a diverged state.
func (d *Divergence) KnowsItDiffers(n *env.Node) bool {
	if !d.Detected() || n.Disk != d.world.DivergedDisk {
		return false
	}
	m := n.Machine()
	return m != nil && m.State.Diverged
}

func (d *Divergence) detectionTime() time.Duration {
	// Comparisons take a tenth of the time at most. With a store, each begins with a commit.
	checksum := d.world.StateTime + d.world.CommitTime
	if slices.ContainsFunc(d.world.Faults, func(f plan.Fault) bool { return f.Kind == plan.Race }) {
		checksum += env.RaceDelay
	}
	interval := max(d.world.CompareInterval(), 10*checksum)
	return 3*interval + d.world.Silence
}

// Awaited is called while commands are submitted so that the divergence is detected.
func (d *Divergence) Awaited() {
	since := d.world.Now - d.detectionTime()
	if d.injectedAt >= since || !d.world.CalmSince(since) {
		return
	}

	// Peers that restart forget which slots they applied without a panic, and may copy each other's
	// state. The members then report the disagreement, but cannot tell who is wrong. Without a
	// panic that the member remembers, a single unconfirmed copy has the same effect.
	n := d.world.DivergedDisk.Node
	knowsNoPanic := n.Silently || n.DownAt > d.injectedAt || d.isUnwitnessed
	lacksEvidence := d.countPeerStarts() > d.peerStarts || knowsNoPanic && d.world.AnyNode(holdsCopy)
	disputed := n.Up() && len(n.Server.Member.Status().Differ) > 1
	if lacksEvidence && disputed {
		d.verdict.Abandoned = true
		return
	}
	d.violate(propertyDivergence, "%v has had a different state for %v without noticing. %s", n,
		d.world.Now-d.injectedAt, d.world.Describe())
}

// holdsCopy reports whether the node's data directory says that its state comes from a peer's
// snapshot, and that no comparison has confirmed it.
func holdsCopy(n *env.Node) bool {
	quarantine := n.Disk.Text("standing")
	return quarantine != "" && !strings.Contains(quarantine, " source 0 ")
}

// mayDiffer reports whether a fault may have changed a node's state, or made two of its checksums
// fail.
func (c checker) mayDiffer(n *env.Node) bool {
	return n.Disk == c.world.DivergedDisk || n.Disk.Damaged || n.Disk.SnapshotErrors > 1
}

func (d *Divergence) turnEnded(s *env.Server) {
	n, m := s.Node, settledMachine(s)
	switch {
	case m == nil:
		// A busy member may be quarantined for its copy of a wrong state before it has ever settled.
		busy, _ := s.Probe.Machine()
		mayBeCopy := s.Status.Quarantined && n.Disk != d.world.DivergedDisk
		if mayBeCopy && busy != nil && env.Unwrap(busy).State.Diverged {
			d.copied(n, env.Unwrap(busy))
		}
	case !m.State.Diverged:
		d.checkNotOutvoted(n)
	case n.Disk != d.world.DivergedDisk:
		d.copied(n, m)
	case !d.Detected() && s.Status.Quarantined:
		d.world.Logf("%v knows that its state differs", n)
		d.knownAt = d.world.Now
		d.count = m.Count
	}
}

// copied abandons the run. Until a comparison has exposed it, a member may spread its state, and no
// guarantee covers that.
func (d *Divergence) copied(n *env.Node, m *env.Machine) {
	if m.Count > d.count {
		d.checkContained(n.Server.RestoredAt, "a snapshot that "+n.String()+" installed")
	}
	if d.copies == 0 {
		d.verdict.endsAt = d.world.Now + 2*time.Second // for checkNotOutvoted
	}
	d.verdict.Abandoned = true
	d.copies = d.copies.With(n.ID)
}

// checkNotOutvoted checks the one guarantee that is left when a wrong state has spread: a single
// copy does not confirm its source, so a member with the right state is not quarantined.
func (d *Divergence) checkNotOutvoted(n *env.Node) {
	isRight := !d.copies.Has(n.ID) && !d.mayDiffer(n)
	outvoted := isRight && n.Server.Status.Quarantined
	if outvoted && d.copies.Len() == 1 {
		d.verdict.Abandoned = false
		d.violate(propertyDivergence, "%v is quarantined, because %v has copied a wrong state", n, d.copies)
	}
}

// checkStored checks that the start and the end of a quarantine would survive a restart, and that
// a snapshot does not end it before a comparison has confirmed that.
func (d *Divergence) checkStored(s *env.Server) {
	quarantined := s.Status.Quarantined
	hasChanged := quarantined != s.PreviousStatus.Quarantined
	if !hasChanged && s.Node.Disk != d.world.DivergedDisk || s.Node.Disk.Damaged {
		return
	}
	if quarantined != s.Node.Disk.StoresQuarantine() {
		d.violate(propertyDivergence, "%v has Quarantined=%t, but has not stored that", s.Node, quarantined)
	}
	installedSnapshot := s.RestoredAt >= s.TurnAt || s.Left().Has(plan.Restoring)
	if hasChanged && !quarantined && installedSnapshot {
		d.violate(propertyDivergence, "%v ends its quarantine with a snapshot that was not compared", s.Node)
	}
}

// checkKeepsCheckpoint checks that a quarantined member writes no checkpoint of its diverged state
// while its log has room. A restart needs the previous checkpoint to repair the member. A store
// cannot keep that, since its transaction has to stay bounded.
func (d *Divergence) checkKeepsCheckpoint(s *env.Server) {
	n := s.Node
	if n.Disk != d.world.DivergedDisk || s.HasStore {
		return
	}
	replaced := n.Disk.Synced.Slot > d.checkpoint
	d.checkpoint = n.Disk.Synced.Slot

	hadRoom := 2*int(s.PreviousStatus.LogBytes) < d.world.Limits().PinnedLog
	if replaced && hadRoom && s.PreviousStatus.Quarantined && d.KnowsItDiffers(n) {
		d.checkContained(s.TurnAt, "a new checkpoint")
	}
}

func (d *Divergence) checkStatus(s *env.Server) {
	n, status := s.Node, s.Member.Status()
	if status.Quarantined && !d.mayDiffer(n) {
		d.violate(propertyDivergence, "%v is quarantined, but its state is right", n)
	}
	allEqual := d.world.DivergedDisk == nil && !d.mayDiffer(n)
	if len(status.Differ) > 0 && allEqual {
		d.violate(propertyDivergence, "%v reports that %v differ, but all states are equal", n, status.Differ)
	}
	for _, id := range status.Differ {
		// A member updates the list at the start of a turn, so it may lag the voters by one.
		voters := slices.Concat(status.Voters, s.PreviousStatus.Voters)
		isListed := slices.ContainsFunc(voters, func(v paxos.Voter) bool { return v.Address == id })
		mayStay := id == n.ID || d.world.Node(id).WasLearner || isRemoved(&status) // it compares no more
		if !isListed && !mayStay {
			d.violate(propertyDivergence, "%v reports that %v differs, which has left", n, id)
		}
	}
	if status.Leads && d.KnowsItDiffers(n) {
		d.checkContained(d.world.Now, "the leader")
	}
	if status.Quarantined && d.KnowsItDiffers(n) && s.Probe.OffersSnapshot() {
		d.checkContained(d.world.Now, "a snapshot on offer")
	}
}

// checkContained checks that something which exposes a diverged state has happened before the
// node knew of the divergence.
func (d *Divergence) checkContained(at time.Duration, what string) {
	if d.Detected() && at > d.knownAt {
		d.violate(propertyDivergence, "%s has the state of %v, which has known for %v that it differs", what,
			d.world.DivergedDisk.Node, d.world.Now-d.knownAt)
	}
}
