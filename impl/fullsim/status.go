package fullsim

import (
	"context"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// checkStatus checks what a member says about itself at any moment, also within an iteration of its
// event loop.
func (w *world) checkStatus(n *node) {
	s, status := n.server, n.server.member.Status()
	w.succeeded["Status"]++
	w.checkLeadership(s, &status)
	w.checkIdentity(n, &status)
	if s.turns > 0 && !isClosed(s.member.Done()) {
		w.checkDurations(s, &status)
	}
	if status.Quarantined && n.disk != w.divergence.disk && !n.disk.damaged {
		w.violate(propertyDivergence, "%v is quarantined, but its state is right", n.id)
	}
	if len(status.Differ) > 0 && w.divergence.disk == nil && !n.disk.damaged {
		w.violate(propertyDivergence, "%v reports that %v differ, but all states are equal", n.id, status.Differ)
	}
	if status.Leads && n.knowsItDiffers() {
		w.checkContained(w.now, "the leader")
	}
	if !status.Removed {
		s.removedAt = 0
		return
	}
	if s.removedAt == 0 {
		s.removedAt = w.now
	}
	if !n.inMaintenance {
		w.violate(propertyMembers, "%v was removed, but Remove failed definitely or was not called", n.id)
	}
	for _, c := range w.clients {
		if call := c.process.call; call != nil && call.server == s &&
			w.now > max(call.started, s.removedAt)+time.Second && w.calmSince(w.now-time.Second) {
			w.violate(propertyResponses, "%v was removed, but lets a client wait for %v", n.id, w.now-call.started)
		}
	}
}

// fieldChecker returns a function that reports a wrong field of a status.
func (w *world) fieldChecker(status *member.Status) func(field string, right bool) {
	return func(field string, right bool) {
		if !right {
			w.violate(propertyStatus, "Status.%s of %v is wrong: %+v", field, status.Self, *status)
		}
	}
}

// checkDurations checks the fields that depend on the time and on the waiting calls.
func (w *world) checkDurations(s *server, status *member.Status) {
	n, check := s.node, w.fieldChecker(status)
	if !s.inTurn {
		check("Turn", status.Turn == 0)
	} else {
		check("Turn", status.Turn == w.now-s.turnAt)
		// The event loop waits for the disk, but only for 5 ms for the state machine.
		if since := max(s.turnAt, n.disk.busyUntil, n.resumedAt); n.paused == 0 && w.now > since+6*time.Millisecond {
			w.violate(propertyContract, "the event loop of %v has waited for the state machine for %v", n.id,
				w.now-since)
		}
		return
	}
	// A call has been in an iteration if the second one since its start has ended.
	commands, oldest := 0, w.now
	for _, p := range s.callers {
		if c := p.call; isCommand(w, c) && !c.invalid && s.turns >= c.turns+2 {
			commands, oldest = commands+1, min(oldest, c.takenAt)
		}
	}
	check("Waiting", status.Waiting >= commands)
	check("Stalled", status.Stalled >= w.now-max(oldest, s.appliedAt))
	check("Stalled", status.Stalled <= w.now-max(s.started, min(s.appliedAt, s.freshAt)))
	if s.applyingAt != 0 {
		check("Applying", status.Applying >= w.now-s.applyingAt)
	}
}

// checkStatusFields compares a status with the member's node, disk and state machine, which it must
// match after each iteration of the event loop.
func (w *world) checkStatusFields(s *server) {
	last := s.status
	s.status, s.earlierLogBytes = s.member.Status(), last.LogBytes
	status := &s.status
	n, r, check := s.node, s.node.replica(), w.fieldChecker(status)
	node, synced := s.probe.Node(), &n.disk.synced
	check("Self", status.Self == n.id && status.Disk == n.disk.id && status.Cluster != "")
	check("LeaderTimeout", status.LeaderTimeout == w.leaderTimeout())
	check("Error", status.Error == "")
	check("Unrecorded", !status.Unrecorded || n.startsAsLearner)
	check("Joined", status.Joined == (r != nil))
	check("Checkpoint", status.Checkpoint == synced.Slot)
	check("LogBytes", status.LogBytes <= s.logBytes)
	// The old format stores no decisions, so a turn that has only those makes no fsync, but counts.
	check("Syncs", last.Syncs <= status.Syncs && (status.Syncs <= s.syncs || n.disk.wasOldFormat && w.OldFormat))
	if r == nil {
		check("Members", len(status.Members) == w.initialMembers && !status.Votes && !status.Leads)
		return
	}
	promised, members, future := paxos.NullBallot, r.Voters.Members(r.Slot), r.Voters.MembersFrom(r.Slot)
	if node.Acceptor != nil {
		promised = node.Acceptor.BallotNum
	}
	check("Ballot", status.Ballot == promised)
	check("Slot", status.Slot == r.Slot)
	check("Known", status.Known >= max(r.Slot, r.NextSlot))
	check("Members", paxos.AddressesOf(status.Members...) == members && slices.IsSorted(status.Members))
	check("Voters", listsVoters(status.Voters, r))
	check("Votes", status.Votes == r.Voters.Votes(n.id, n.disk.id, r.Slot))
	check("Removed", status.Removed == (node.Acceptor != nil && !future.Has(n.id)))
	check("Learner", !status.Learner || n.startsAsLearner && node.Acceptor == nil && !future.Has(n.id))
	check("Compared", status.Compared < r.Slot)
	check("Proposals", last.Proposals <= status.Proposals && last.Commands <= status.Commands)
	w.checkLearner(n, status)
	if status.Quarantined != last.Quarantined && !n.disk.damaged &&
		status.Quarantined != strings.Contains(n.disk.standing(), " quarantined true ") {
		w.violate(propertyDivergence, "%v has Quarantined=%t, but has stored %q", n.id, status.Quarantined,
			n.disk.standing())
	}
	if s.announced != future {
		w.violate(propertyContract, "%v has told its network of the members %v, but they are %v", n.id, s.announced,
			future)
	}

	heardWithin := func(peer paxos.Address, timeouts time.Duration) bool {
		// The first iteration takes its frames without a call of beforeTurn.
		return s.senders.Has(peer) || s.heardAt[peer] != 0 && s.turnAt-s.heardAt[peer] <= timeouts*w.leaderTimeout()
	}
	for _, id := range status.Learners {
		check("Learners", heardWithin(id, 16) && (w.node(id).wasLearner || w.strangers != nil))
	}
	for _, peer := range status.Foreign {
		check("Foreign", heardWithin(peer.Node, 15))
	}
	if status.Leads {
		check("Leads", node.Leader != nil && node.Leader.Active && !node.Leader.BallotNum.Less(promised) &&
			!status.Removed && !status.Quarantined && status.Leader == n.id)
	} else if id := status.Leader; id != 0 && id != n.id {
		check("Leader", heardWithin(id, 3) && w.node(id).hasLed)
	}
	if status.Leader != 0 && status.Leader != s.leader {
		check("LeaderChanges", s.leader == 0 || status.LeaderChanges > last.LeaderChanges)
		s.leader = status.Leader
	} else if status.LeaderChanges != last.LeaderChanges {
		check("LeaderChanges", status.LeaderChanges > last.LeaderChanges && !w.isQuiet())
	}

	if machine, idle := s.probe.Machine(); idle {
		check("Applying", status.Applying == 0)
		check("Version", status.Version == tallyOf(machine).version)
		check("Reads", status.Reads == s.reads || w.Minimal)
		check("Panics", status.Panics == s.panics || w.Workload != nil)
		check("SlowCalls", status.SlowCalls > 0 || s.longestWait < w.leaderTimeout())
		check("SlowCalls", status.SlowCalls == 0 || s.mayBeSlow())
	}
	if w.OldFormat && w.cluster == 1 {
		w.checkRollback(n, status)
	} else {
		check("SessionProtocol", status.SessionProtocol == 2)
	}
}

// listsVoters reports whether a list has the votes that count in the replica's next slot or later.
func listsVoters(list paxos.Voters, r *paxos.Replica) bool {
	for _, v := range r.Voters {
		counts := v.From > r.Slot || r.Voters.Votes(v.Address, v.Disk, r.Slot) ||
			v.From == 0 && v.Disk == 0 && r.Voters.Members(r.Slot).Has(v.Address)
		if listed := len(list) > 0 && list[0] == v; listed != counts {
			return false
		} else if listed {
			list = list[1:]
		}
	}
	return len(list) == 0
}

// checkRollback checks that a member keeps the old formats while another one appears to run the
// previous release. A removal may leave none.
func (w *world) checkRollback(n *node, status *member.Status) {
	mustKeep := w.convertedAt > w.now && w.initialMembers > 1 && !w.removalCalled
	if mustKeep && (!n.disk.oldFormat && n.disk.wasOldFormat || status.SessionProtocol == 2) {
		w.violate(propertyVersions, "%v has left the old formats, although a member runs the previous release", n.id)
	}
}

// statusAtRest returns the name of a field that is not yet what it must be in an idle cluster, or
// "".
func (w *world) statusAtRest(n *node, status *member.Status) string {
	s, synced := n.server, &n.disk.synced
	var learners paxos.Addresses
	for _, other := range w.learners() {
		if other != n && !n.learner {
			learners = learners.With(other.id)
		}
	}
	switch {
	case status.Voted != max(synced.Accepted.Last(), synced.First) && !n.disk.oldFormat:
		return "Voted"
	case status.LogBytes < s.segmentBytes:
		return "LogBytes"
	case 2*status.Syncs < s.syncs: // a record with zeros takes two
		return "Syncs"
	case paxos.AddressesOf(status.Learners...)&learners != learners:
		return "Learners"
	case w.convertedAt <= w.now && (status.SessionProtocol != 2 || n.disk.oldFormat):
		return "SessionProtocol"
	}
	return ""
}

// checkObservers checks that Watch and WhileLeading have reacted to the last iteration of the event
// loop. It is called before the next one.
func (w *world) checkObservers(s *server) {
	if !w.Watchers || s.node.foreign || s.node.resumedAt >= s.turnAt {
		return
	}
	a, b := &s.watched, &s.status
	leads := s.member.Status().Leads // it may have expired since
	differs := a.Slot != b.Slot || a.Leader != b.Leader || a.Leads != b.Leads && leads == b.Leads ||
		a.Ballot != b.Ballot || a.Votes != b.Votes || a.Joined != b.Joined || a.Removed != b.Removed ||
		a.Learner != b.Learner || a.Quarantined != b.Quarantined || !slices.Equal(a.Members, b.Members)
	if differs && !s.watcherIsBusy {
		w.violate(propertyStatus, "Watch at %v has not reported a change from %+v to %+v", s.node.id, *a, *b)
	}
	running := s.leaderTask != nil && s.leaderTask.Err() == nil
	if running && (!b.Leads || s.token != b.Ballot) || leads && !s.hasTaskFor(b.Ballot) {
		w.violate(propertyLeadership, "%v has Leads=%t and ballot %v, but its task runs: %t, with token %v", s.node.id,
			b.Leads, b.Ballot, running, s.token)
	}
}

// hasTaskFor reports whether WhileLeading has started a task for a ballot, or has to wait for one
// that it has cancelled.
func (s *server) hasTaskFor(ballot paxos.Ballot) bool {
	// The end of the caller's context cancels the task, but WhileLeading notices only with the next
	// status.
	return s.leaderTask != nil || s.token == ballot && (s.taskHasReturned || s.taskExpired)
}

// checkReflected checks that the status is not older than the response to a call that has
// succeeded.
func (w *world) checkReflected(ctx context.Context, m *member.Member, field string, right func(member.Status) bool) {
	if status := m.Status(); ctx.Err() == nil && status.Error == "" && !right(status) {
		w.violate(propertyStatus, "%s at %v has succeeded, but Status.%s does not show it: %+v", w.running.call.method,
			status.Self, field, status)
	}
}
