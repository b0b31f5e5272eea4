package fullsim

import (
	"context"
	"slices"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has learners, and removals at members that lag or beside a quarantined one.

func (w *world) voters() []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n.learner })
}

func (w *world) learners() []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !n.learner })
}

// addLearner starts a learner with clients of its own. It stays one until a Promote fault.
func (w *world) addLearner(*node, Fault) {
	if len(w.nodes) == maxNodes {
		return
	}
	w.stats.Did[Learn]++
	n := w.addNode()
	n.learner, n.wasLearner, n.startsAsLearner, n.inMaintenance, n.mayBeOutdated = true, true, true, true, true
	w.listContacts(n)
	n.start()
	w.addClient(n, true, max(10*w.Pause, time.Second))
	w.addReader(n)
}

// promote makes a learner a voter. It keeps its options.
func (w *world) promote(_ *node, f Fault) {
	if len(w.learners()) == 0 {
		w.addLearner(nil, f)
		w.hold(f.For)
	}
	learners := w.learners()
	if len(learners) == 0 {
		return
	}
	n := learners[w.random.IntN(len(learners))]
	n.learner, n.inMaintenance = false, true
	for ; ; w.wait(w.Patience / 8) {
		timeout, _ := w.timeout()
		promote := func(ctx context.Context, m *member.Member) error {
			err := m.Promote(ctx)
			if err == nil {
				w.checkReflected(ctx, m, "Votes", func(s member.Status) bool { return s.Votes && !s.Learner })
			}
			return err
		}
		if n.call("Promote", timeout, promote) == nil {
			break
		}
	}
	if w.stats.Did[Promote]++; n.running() && !n.votes() {
		w.violate(propertyMembers, "Promote has succeeded at %v, which has no vote", n.id)
	}
}

// orLearner returns n or, for a fault of a process, link or disk, sometimes a learner.
func (w *world) orLearner(n *node, f Fault) *node {
	learners := w.learners()
	if len(learners) == 0 || f.Node == 0 || behaviorOf(f.Kind).traits&anyLength == 0 || w.random.IntN(3) > 0 {
		return n
	}
	return learners[w.random.IntN(len(learners))]
}

// checkLearner checks that a learner stays out of the membership.
func (w *world) checkLearner(n *node, status *member.Status) {
	if n.learner && (!status.Learner || n.replica().Voters.Turn(n.id) != 0) {
		w.violate(propertyMembers, "%v was not promoted, but is no learner any more", n.id)
	}
}

// removeAtLaggard removes a node, has it join again while another member is cut off, and then asks
// that member to remove it once more.
func (w *world) removeAtLaggard(n *node, f Fault) {
	voters := w.voters()
	laggard := voters[(slices.Index(voters, n)+1)%len(voters)]
	if len(voters) < 4 || !w.remove(n, nil) {
		return
	}
	w.waitFor(func() bool { r := laggard.replica(); return r != nil && !r.Voters.MembersFrom(r.Slot).Has(n.id) })
	laggard.cut++
	w.rejoin(n)
	for until := w.now + 5*time.Second; !n.votes() && w.now < until; {
		w.disturb(50 * time.Millisecond)
	}
	laggard.cut--
	if n.votes() && w.remove(n, laggard) {
		w.stats.Did[StaleRemove]++
		w.hold(f.For)
		w.rejoin(n)
	}
}

// removeBesideQuarantined tries to remove both healthy members of three, which must fail at the
// second. It then repairs the quarantined one as its log advises, and has the others join again.
func (w *world) removeBesideQuarantined(quarantined *node) {
	healthy := slices.DeleteFunc(w.voters(), func(n *node) bool { return n == quarantined })
	var removed []*node
	for _, n := range append(healthy, quarantined) {
		if w.remove(n, nil) {
			removed = append(removed, n)
		}
	}
	for _, n := range removed {
		w.rejoin(n)
		w.waitFor(n.votes)
	}
}

// wouldLeaveOnlyQuarantined reports whether the only member besides n has been quarantined, in one
// process, ever since the cluster noticed. Remove must then refuse.
func (w *world) wouldLeaveOnlyQuarantined(n *node) bool {
	others := slices.DeleteFunc(w.voters(), func(other *node) bool { return other == n || other.removed })
	return len(others) == 1 && others[0].knowsItDiffers() && others[0].starts == w.divergence.starts
}

// rejoin has a removed node join with an empty data directory.
func (w *world) rejoin(n *node) {
	w.listContacts(n)
	n.removed, n.startsAsLearner = false, false
	n.replaceDisk(joinCluster)
	n.start()
}

// knowsDisk reports whether a replica, which may be nil, knows that a data directory got a vote.
func knowsDisk(r *paxos.Replica, id paxos.DiskID) bool {
	return r == nil || slices.ContainsFunc(r.Voters, func(v paxos.Voter) bool { return v.Disk == id })
}
