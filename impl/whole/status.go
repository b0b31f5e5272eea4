package whole

import (
	"slices"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// checkStatus checks what a member says about itself.
func (w *world) checkStatus(n *node) {
	s, status := n.server, n.server.member.Status()
	w.succeeded["Status"]++
	w.checkLeadership(s, &status)
	w.checkIdentity(n, &status)
	if s.betweenTurns && !isClosed(s.member.Done()) {
		w.checkStatusFields(s, &status)
		w.checkLearner(n, &status)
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

// checkStatusFields compares a status with the member's node, disk and state machine, which it must
// match between two iterations of the event loop.
func (w *world) checkStatusFields(s *server, status *member.Status) {
	n, r := s.node, s.node.replica()
	check := func(field string, right bool) {
		if !right {
			w.violate(propertyStatus, "Status.%s of %v is wrong: %+v", field, n.id, *status)
		}
	}
	promised := paxos.NullBallot
	if a := s.probe.Node().Acceptor; a != nil {
		promised = a.BallotNum
	}
	check("Ballot", status.Ballot == promised)
	check("Slot", status.Joined && status.Slot == r.Slot)
	check("Known", status.Known >= max(r.Slot, r.NextSlot))
	check("Checkpoint", status.Checkpoint == n.disk.synced.Slot)
	check("Members", slices.Equal(status.Members, r.Voters.Members(r.Slot).List()))
	check("Votes", status.Votes == r.Voters.Votes(n.id, n.disk.id, r.Slot))
	check("Turn", status.Turn == 0)
	check("Stalled", status.Stalled <= w.now-s.started)
	check("Leader", !status.Leads || status.Leader == n.id)
	if machine, idle := s.probe.Machine(); idle {
		check("Applying", status.Applying == 0)
		check("Version", status.Version == tallyOf(machine).version)
		check("Reads", status.Reads == s.reads || w.Minimal)
	}
	if status.Leader != 0 && status.Leader != s.leader {
		check("LeaderChanges", s.leader == 0 || status.LeaderChanges > s.leaderChanges)
		s.leader = status.Leader
	}
	s.leaderChanges = status.LeaderChanges
}
