package fullsim

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the procedures of an operator, as the manual describes them.

// exclusively wraps a procedure that may change the membership or cost a data directory. The manual
// allows one at a time: the next starts when all members vote, and each has stored that.
func exclusively(procedure func(*world, *node, Fault)) func(*world, *node, Fault) {
	return func(w *world, n *node, f Fault) {
		w.waitFor(func() bool { return !w.maintenance })
		w.maintenance = true
		w.print("operator begins: %v", f)
		procedure(w, n, f)
		w.finishMaintenance()
	}
}

// finishMaintenance waits until the membership is stable.
func (w *world) finishMaintenance() {
	w.waitFor(func() bool {
		for _, n := range w.nodes {
			if n.inMaintenance && n.superseded() {
				n.replaceDisk(joinCluster)
				n.start()
			}
		}
		return w.stable()
	})
	for _, n := range w.nodes {
		n.inMaintenance, n.backup = false, nil
		if n.fewContacts {
			n.listed, n.fewContacts = w.addressesOf(w.nodes), false
		}
	}
	w.maintenance = false
}

// superseded reports whether the node knows that its data directory has lost its vote for good.
func (n *node) superseded() bool {
	r := n.replica()
	return r != nil && r.Voters.DiskOf(n.id) != n.disk.id &&
		slices.ContainsFunc(r.Voters, func(v paxos.Voter) bool { return v.Disk == n.disk.id })
}

// stable reports whether all nodes but the learners vote, and each has a checkpoint that says so.
func (w *world) stable() bool { return w.stableBesides(nil) }

// stableBesides is stable without the conditions on one node.
func (w *world) stableBesides(except *node) bool {
	for _, n := range w.nodes {
		if n == except {
			continue
		}
		r, synced := n.replica(), &n.disk.synced
		if !n.running() || r == nil || !n.learner && !n.votes() ||
			slices.ContainsFunc(r.Voters, func(v paxos.Voter) bool { return v.From > synced.Slot }) {
			return false
		}
		for _, peer := range w.nodes {
			if peer.learner {
				continue
			}
			if r.Voters.DiskOf(peer.id) != peer.disk.id || synced.State.Voters.DiskOf(peer.id) != peer.disk.id {
				return false
			}
		}
	}
	return true
}

// canLoseDisk reports whether the other nodes are a majority.
func (w *world) canLoseDisk() bool { return len(w.voters()) >= 3 }

// loseDisk replaces a data directory. With Misstart, the operator first starts the node without
// Join, or even with Bootstrap, and that must fail.
func (w *world) loseDisk(n *node, f Fault) {
	if !w.canLoseDisk() {
		return
	}
	w.stats.Did[f.Kind]++
	n.inMaintenance = true
	n.crash(true)
	lost := n.disk
	switch mistake := w.random.IntN(3); {
	case f.Kind == Lose && mistake == 0:
		n.listOnly() // as if all nodes in its configuration had left: the members must find it
	case f.Kind == Lose:
	case mistake == 0:
		if n.replaceDisk(joinCluster); w.random.IntN(2) == 0 { // it has a log, but never hears from the cluster
			n.deaf++
			w.tryStart(n, never)
			n.crash(false)
			n.deaf--
		}
		if n.mode, n.refused = neither, false; w.tryStart(n, never) && n.disk.synced.Slot == 0 {
			w.violate(propertyRejects, "%v starts on an empty data directory without Bootstrap or Join", n.id)
		}
	default:
		w.bootstrapAgain(n)
	}
	if n.disk == lost || n.mode != joinCluster || n.refused {
		n.replaceDisk(joinCluster)
	}
	n.holdDown(f.For)
	w.hold(f.For)
}

// tryStart starts a node that may refuse to, and reports whether it runs. It returns when the start
// has succeeded if patience is never, and otherwise when the member has run for that long.
func (w *world) tryStart(n *node, patience time.Duration) bool {
	n.mayRefuse = true
	n.start()
	w.waitFor(func() bool {
		return n.refused && n.server == nil ||
			n.running() && (patience == never || w.now > n.server.started+patience)
	})
	n.mayRefuse = false
	return !n.refused
}

// unmount starts a node on an empty directory, as if its volume were not mounted, and later on its
// own directory again. Either may try to lead.
func (w *world) unmount(n *node, f Fault) {
	if !w.canLoseDisk() {
		return
	}
	w.stats.Did[Unmount]++
	n.inMaintenance = true
	other := n.disk
	n.replaceDisk(joinCluster)
	for round := range 2 + w.random.IntN(2) {
		if round > 0 && w.random.IntN(4) > 0 { // it hears nobody, and does not learn of its successor
			w.faults++
			w.goDo(func() {
				w.count(&n.deaf, 8*w.leaderTimeout())
				w.faults--
			})
		}
		n.start()
		for until := w.now + 3*time.Second; w.now < until && !n.votes(); {
			w.wait(50 * time.Millisecond)
		}
		w.hold(3 * w.leaderTimeout())
		if w.random.IntN(8) > 0 {
			w.transfer(n, n.id, 5*w.leaderTimeout())
		}
		w.hold(w.upTo(f.For))
		n.crash(w.random.IntN(2) == 0)
		n.disk, other = other, n.disk
	}
	n.replaceDisk(joinCluster)
	n.start()
}

// damageDisk damages a file while the node runs. At its next start, the node must
// either refuse the data directory or recover all that it had synced.
func (w *world) damageDisk(n *node, f Fault) {
	if !w.canLoseDisk() {
		return
	}
	n.inMaintenance, n.mayRefuse = true, true
	if w.State >= 1<<20 && w.random.IntN(3) > 0 { // just before the file is sent or restored
		n.disk.damageOnOpen = f.Kind
	} else if name := n.disk.damage(f.Kind); name != "" {
		w.print("damaged %s of %v", name, n.id)
		w.stats.Did[f.Kind]++
	}
	w.hold(f.For / 2)
	n.crash(false)
	n.refused, n.disk.damageOnOpen = false, ""
	if !w.tryStart(n, never) {
		n.replaceDisk(joinCluster)
		n.start()
	}
}

// removeMember removes a node, whatever state the others are in. The node then joins again with an
// empty data directory.
func (w *world) removeMember(n *node, f Fault) {
	if len(w.voters()) >= 4 && w.random.IntN(2) == 0 {
		w.removeTwo(n, f)
	} else if w.remove(n, nil) {
		w.stats.Did[Leave]++
		if n.running() && n.server.status.Removed {
			w.checkServesNothing(n, member.ErrRemoved)
		}
		w.hold(f.For)
		w.rejoin(n)
	}
}

// removeTwo asks one member to remove two at the same time. It must check the second against the
// members that the first leaves. That holds only until a call is repeated, perhaps elsewhere.
func (w *world) removeTwo(n *node, f Fault) {
	others := slices.DeleteFunc(w.voters(), func(other *node) bool { return other == n })
	targets, via := []*node{n, others[w.random.IntN(len(others))]}, w.adminNode()
	w.inParallel(2, func(i int) {
		if w.remove(targets[i], via) {
			w.stats.Did[Leave]++
		}
	})
	w.hold(f.For)
	for _, target := range targets {
		if target.removed {
			w.rejoin(target)
			w.waitFor(target.votes)
		}
	}
}

// adminNode returns the node for an administrative call. It is often that of the last one, so that
// whatever a call leaves behind meets the next.
func (w *world) adminNode() *node {
	if w.lastVia == nil || w.random.IntN(2) == 0 {
		w.lastVia = w.randomNode()
	}
	return w.lastVia
}

// remove calls Remove at random nodes, or first at the given one, until the outcome is certain.
func (w *world) remove(n, first *node) (removed bool) {
	wasInMaintenance := n.inMaintenance
	n.inMaintenance, w.removalCalled = true, true
	w.removalRepeated = false
	for uncertain := false; ; w.wait(w.Patience / 8) {
		via, called := cmp.Or(first, w.adminNode()), w.now
		first = nil
		timeout, _ := w.timeout()
		// An unsafe removal stops the cluster, so the call may return only when the others are
		// back.
		early := &event{do: func() { w.checkRemovalSafe(via, n, called) }}
		if !uncertain {
			w.schedule(early, called+3*w.leaderTimeout())
		}
		err := via.call("Remove", timeout, func(ctx context.Context, m *member.Member) error {
			w.running.call.target = n.id
			err := m.Remove(ctx, n.id)
			if c := w.running.call; err == nil && w.wasUndisturbed(c) && w.ballot.Leader == n.id && w.convertedAt == 0 {
				w.violate(propertyMembers, "%v has removed the leader %v without a leadership transfer", via.id, n.id)
			}
			if err == nil {
				isGone := func(s member.Status) bool { return !slices.Contains(s.Members, n.id) }
				w.checkReflected(ctx, m, "Members", isGone)
			}
			return err
		})
		if w.cancel(early); !uncertain {
			w.checkRemovalSafe(via, n, called)
		}
		w.removalRepeated = w.removalRepeated || err != nil && !errors.Is(err, member.ErrFewVotes) ||
			errors.Is(err, member.ErrUnknown)
		if err == nil && !knowsDisk(via.replica(), n.disk.id) {
			w.violate(propertyMembers, "%v reports that it has removed %v, but has missed its return", via.id, n.id)
		}
		if err == nil && w.wouldLeaveOnlyQuarantined(n) {
			w.violate(propertyMembers, "%v has removed %v, which leaves only a quarantined member", via.id, n.id)
		}
		if err == nil {
			w.checkRemovalStored(via, n)
			n.removed, n.mayBeOutdated = true, true
			return true
		}
		if errors.Is(err, member.ErrNoMember) {
			w.violate(propertyMembers, "%v cannot remove %v: %v", via.id, n.id, err)
		}
		// The operator need not find out if the removal is bound to be refused.
		isLast := !slices.ContainsFunc(w.voters(), func(other *node) bool { return other != n && !other.removed })
		uncertain = uncertain || errors.Is(err, member.ErrUnknown) && !isLast && !w.wouldLeaveOnlyQuarantined(n)
		if !uncertain && err != errUnreachable && !errors.Is(err, member.ErrRemoved) {
			n.inMaintenance = wasInMaintenance // checkStatus now checks that it stays
			return false
		}
	}
}

// checkRemovalSafe checks that a call of Remove has not started a removal which leaves too few
// running members for a quorum.
func (w *world) checkRemovalSafe(via, removed *node, called time.Duration) {
	r, alive := via.replica(), 0
	isOther := func(n *node) bool { return n != removed && n.inMaintenance }
	if w.removalRepeated && slices.ContainsFunc(w.nodes, isOther) {
		return
	}
	if r == nil || r.Voters.Members(math.MaxUint64).Has(removed.id) || !knowsDisk(r, removed.disk.id) {
		return
	}
	remaining := r.Voters.Members(math.MaxUint64).List()
	for _, id := range remaining {
		if n := w.node(id); n.server != nil || n.downAt > called-10*w.leaderTimeout() {
			alive++
		}
	}
	if 2*alive <= len(remaining) {
		w.violate(propertyMembers, "%v has removed %v, although only %d of the %d other members run", via.id,
			removed.id, alive, len(remaining))
	}
}

// addMember has a node with a new ID join.
func (w *world) addMember(*node, Fault) {
	if len(w.nodes) < maxNodes {
		w.stats.Did[Grow]++
		n := w.addNode()
		n.inMaintenance, n.mayBeOutdated = true, true
		w.listContacts(n)
		n.start()
	}
}

// transferLeadership asks a random node to make n the leader, or n to pass the leadership on.
func (w *world) transferLeadership(n *node, f Fault) {
	if w.random.IntN(4) == 0 {
		w.transfer(n, 0, f.For)
	} else {
		w.transfer(w.adminNode(), n.id, f.For)
	}
}

func (w *world) transfer(via *node, to paxos.Address, timeout time.Duration) {
	method, transfer := "TransferLeadership", (*member.Member).TransferLeadership
	if w.random.IntN(4) == 0 {
		method, transfer = "HandOver", (*member.Member).HandOver
	}
	err := via.call(method, min(timeout, w.Patience), func(ctx context.Context, m *member.Member) error {
		call := w.running.call
		call.target = to
		led := m.Status().Leads
		err := transfer(m, ctx, to)
		if err == nil && to != 0 && w.wasUndisturbed(call) {
			w.checkReflected(ctx, m, "Leader", func(s member.Status) bool { return s.Leader == to })
		} else if err == nil && led && w.wasUndisturbed(call) {
			w.checkReflected(ctx, m, "Leads", func(s member.Status) bool { return !s.Leads })
		}
		return err
	})
	w.disturbed = w.now
	if err == nil && to != 0 && !w.node(to).hasLed {
		w.violate(propertyLeadership, "%s at %v has succeeded, but %v has never led", method, via.id, to)
	}
}

// shutDown stops a node as the server does on SIGTERM, or without transferring the leadership.
func (w *world) shutDown(n *node, f Fault) {
	if w.random.IntN(2) == 0 {
		w.transfer(n, 0, 3*w.leaderTimeout())
	}
	s := n.server
	if s == nil {
		return
	}
	n.held++
	s.stopping = true
	s.poll(&s.blocked)
	w.waitFor(func() bool { return s.dead })
	w.hold(f.For)
	n.held--
	n.start()
}

// upgrade restarts the nodes one by one with a binary that knows the next version of the state
// machine, and calls Upgrade. The operator may forget a node, and Upgrade must then fail.
func (w *world) upgrade(forgettable *node, f Fault) {
	w.newestBinary = min(w.newestBinary+1, uint64(max(w.Versions, 1)))
	forgets := w.random.IntN(4) == 0
	for i := 0; i < len(w.nodes); i++ {
		if n := w.nodes[i]; n.binary < w.newestBinary && !(forgets && n == forgettable) {
			n.binary = w.newestBinary
			w.shutDown(n, Fault{For: w.upTo(min(f.For, time.Second) / 4)})
		}
	}
	if w.random.IntN(2) == 0 { // between the upgrade and its checkpoints
		w.faults++
		w.goDo(func() {
			for range 3 {
				w.hold(w.upTo(10*w.Delay + 5*w.SyncTime + w.StateTime/2))
				w.salvageCopies()
			}
			w.faults--
		})
	}
	via := w.adminNode()
	w.inParallel(1+w.random.IntN(2), func(i int) {
		if i > 0 {
			w.awaitVersionReports(via)
		}
		w.activateVersion(via)
	})
	if forgettable.binary < w.newestBinary && w.random.IntN(3) > 0 { // the operator reads the error
		forgettable.binary = w.newestBinary
		w.shutDown(forgettable, Fault{})
		w.waitFor(forgettable.running)
		w.hold(time.Millisecond)
		w.activateVersion(via)
	}
}

// awaitVersionReports waits, for a limited time, until a call of Upgrade at a node has the versions
// of all members. A second call then begins between the first one's proposal and its activation.
func (w *world) awaitVersionReports(via *node) {
	polling := false
	for until := w.now + time.Second; w.now < until; w.wait(max(w.SyncTime/2, w.Delay/2, ms/10)) {
		incomplete := via.running() && len(via.server.status.Unversioned) > 0
		if polling && !incomplete {
			return
		}
		polling = incomplete
	}
}

// activateVersion calls Upgrade until its outcome is known, at most three times.
func (w *world) activateVersion(via *node) {
	for range 3 {
		w.allowedVersions = w.newestBinary
		var version uint64
		common := w.newestBinary
		for _, n := range w.nodes {
			if n.server != nil {
				common = min(common, n.server.binary)
			}
		}
		timeout, _ := w.timeout()
		err := via.call("Upgrade", timeout, func(ctx context.Context, m *member.Member) (err error) {
			before := m.Status().Version
			if version, err = m.Upgrade(ctx); err != nil {
				return err
			}
			if version <= before {
				w.violate(propertyVersions, "Upgrade at %v succeeds with version %d, which was active before", via.id,
					version)
			}
			if w.wasUndisturbed(w.running.call) && version != w.firstVersion+common-1 {
				w.violate(propertyVersions, "Upgrade at %v returns version %d, but all members know %d versions", via.id,
					version, common)
			}
			w.checkReflected(ctx, m, "Checkpoint", func(s member.Status) bool {
				stored, known := w.slots[s.Checkpoint]
				return s.Version >= version && (!known || stored.version >= version)
			})
			return nil
		})
		if err == nil {
			w.stats.Did[Upgrade]++
			w.minVersion = max(w.minVersion, version)
		}
		if err == nil || errors.Is(err, member.ErrNoUpgrade) {
			return
		}
		w.wait(w.Patience / 8)
		via = w.randomNode()
	}
}

// rollBack restarts a node with the first binary. If a later version has begun, it must stop.
func (w *world) rollBack(n *node, _ Fault) {
	if n.binary > 1 {
		w.stats.Did[Rollback]++
		n.binary, n.oldest, n.mayBeOutdated = 1, 0, true
		w.shutDown(n, Fault{})
	}
}

// retireVersions restarts a node with a binary that supports no version below the current one. That
// must work if the node has a checkpoint from after the upgrade. A power failure may come first.
func (w *world) retireVersions(n *node, f Fault) {
	if w.Workload != nil || w.minVersion < 2 || n.binary < w.minVersion {
		return
	}
	w.stats.Did[Retire]++
	if n.oldest = w.minVersion; w.random.IntN(2) == 0 {
		w.takeDown(n, true, f.For)
	} else {
		w.shutDown(n, f)
	}
}

// misconfigure restarts a node with wrong options. It must refuse to start, and leave the data
// directory intact for the next start.
func (w *world) misconfigure(n *node, _ Fault) {
	w.stats.Did[Misconfigure]++
	mistake := wrongOptions[w.random.IntN(len(wrongOptions))]
	n.crash(false)
	if n.mistake = mistake.apply; w.tryStart(n, never) {
		w.violate(propertyRejects, "%v starts with %s", n.id, mistake.name)
	}
	n.mistake, n.refused = nil, false
	n.start()
}

var wrongOptions = []struct {
	name  string
	apply func(*member.Options)
}{
	{"the name of another cluster", func(o *member.Options) { o.Cluster = "another" }},
	{"the ID of another node", func(o *member.Options) {
		o.Self = paxos.MaxAddress
		o.Members[o.Self] = "another"
	}},
	{"a new member among the initial ones", func(o *member.Options) {
		o.InitialMembers, o.Founders, o.Members[paxos.MaxAddress] = nil, nil, "new"
	}},
	{"contradictory initial members", func(o *member.Options) {
		o.InitialMembers, o.Founders = []paxos.Address{1}, []paxos.Address{2}
	}},
	{"an ID that is not among the members", func(o *member.Options) { delete(o.Members, o.Self) }},
	{"both Bootstrap and Join", func(o *member.Options) { o.Bootstrap, o.Join = true, true }},
	{"a leader timeout of 200 ns", func(o *member.Options) { o.LeaderTimeout = 200 }},
	{"no state machine", func(o *member.Options) { o.Machine = nil }},
	{"a single instance of the state machine", func(o *member.Options) {
		shared := NewMachine()
		o.Machine = func() paxos.Machine { return shared }
	}},
	{"no data directory", func(o *member.Options) { o.Dir = "" }},
	{"a negative checkpoint size", func(o *member.Options) { o.CheckpointBytes = -1 }},
	{"both Bootstrap and Learner", func(o *member.Options) { o.Bootstrap, o.Join, o.Learner = true, false, true }},
	{"a port that is in use", func(o *member.Options) {
		o.Connect = func(func(paxos.Address, []byte)) (member.Network, error) {
			return nil, errors.New("address already in use")
		}
	}},
}

// diverge makes Apply skip a command on one node, with or without a panic. It waits for the cluster
// to notice, and replaces the node's data directory some time later.
func (w *world) diverge(n *node, f Fault) {
	if !w.canLoseDisk() || w.CompareEvery < 0 || w.abandoned {
		return
	}
	n.inMaintenance, n.diverge, w.divergence = true, true, divergence{disk: n.disk}
	n.silently = w.random.IntN(2) == 0
	every, started := w.compareEvery(), w.now
	starts := func() (others int) {
		for _, peer := range w.nodes {
			others += peer.starts
		}
		return others - n.starts
	}
	startsBefore := starts()
	for w.divergence.knownAt == 0 {
		c := &client{w: w, node: w.randomNode(), invokes: true}
		_ = c.attempt(c.newCommand("c", 10), w.Patience-1) // replicas compare states only after commands
		w.hold(every / 4)
		if t := n.tally(); t != nil && !n.diverge && !t.state.diverged {
			break // it has restarted from an earlier checkpoint
		}
		if since := w.now - 3*every - w.Silence; started < since && w.calmSince(since) {
			// Peers that restart forget which slots they applied without a panic, and may copy each
			// other's state. The members then report the disagreement, but cannot tell who is
			// wrong. Without a panic, a single unconfirmed copy has the same effect.
			lacksEvidence := starts() > startsBefore || n.silently && slices.ContainsFunc(w.nodes, (*node).holdsCopy)
			disputed := n.running() && len(n.server.member.Status().Differ) > 1
			w.abandoned = w.abandoned || lacksEvidence && disputed
			w.violate(propertyDivergence, "%v has had a different state for %v without noticing. %s", n.id,
				w.now-started, w.describe())
		}
	}
	n.diverge = false
	if n.knowsItDiffers() {
		w.checkServesNothing(n, member.ErrDiffers)
		w.salvageCopies()
	}
	if len(w.voters()) == 3 && !w.OldFormat && w.random.IntN(2) == 0 {
		if w.removeBesideQuarantined(n); n.disk != w.divergence.disk {
			return
		}
		w.waitFor(func() bool { return w.stableBesides(n) }) // a quarantined member postpones its checkpoints
	}
	w.hold(f.For)
	if w.random.IntN(2) == 0 {
		n.powerCycle()
		if w.waitFor(func() bool { return n.running() && n.replica() != nil }); n.knowsItDiffers() {
			w.checkServesNothing(n, member.ErrDiffers)
		}
		w.hold(f.For)
		w.waitFor(func() bool { // if the restart has repaired its state, the quarantine must end
			return n.running() && n.tally() != nil && (n.tally().state.diverged || !n.server.status.Quarantined)
		})
	}
	n.replaceDisk(joinCluster)
	n.start()
}

// holdsCopy reports whether the node's data directory says that its state comes from a peer's
// snapshot, and that no comparison has confirmed it.
func (n *node) holdsCopy() bool {
	standing := n.disk.standing()
	return standing != "" && !strings.Contains(standing, " source 0 ")
}

// standing returns the file in which a member records how far it trusts its state, or "".
func (s *store) standing() string {
	if f := s.find("standing"); f != nil {
		return string(f.bytes(0))
	}
	return ""
}
