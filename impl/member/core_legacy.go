package member

import (
	"slices"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// This file is needed only for the sake of older releases.

// probeOlderLeader proposes an empty batch if the leader runs release 7 or older. It may then send
// heartbeats although it decides nothing. The batch makes the Replica wait, and so notice that.
func (m *core) probeOlderLeader(r *paxos.Replica) {
	if m.peers.JudgesProgress(m.leader.Presumed()) {
		return
	}

	// A Replica that has turned to another member waits already, for a slot that nobody may have
	// proposed. The batch would leave a gap there, and the others would stall at it.
	hasTurnedAway := r.Leader != m.leader.Presumed() && r.Slot < r.NextSlot
	if !hasTurnedAway && !m.sparesLeaderWindow(r) {
		m.proposeBatch()
	}
}

// sparesLeaderWindow reports whether an empty batch should wait. A leader takes only the
// paxos.Config.Alpha slots after the last that it has applied. During a long commit of its store,
// empty batches would use them up, and so cause an election. A leader whose state machine is stuck
// makes way by itself.
func (m *core) sparesLeaderWindow(r *paxos.Replica) bool {
	const maxLag, interval = base.MaxProposals / 2, 10 * paxos.LeaderTimeout
	leader, responds := m.peers.ConditionOf(m.leader.Presumed())
	storesDecisions := !m.wal.Aged() // otherwise Recoverable is only the last checkpoint
	lags := responds && storesDecisions && leader.Recoverable+maxLag <= r.Slot
	idleSince := base.Latest(m.router.Stats().WaitingSince, m.stall.appliedAt)
	return lags && m.env.Since(idleSince) < m.env.Scaled(interval)
}

// The rest is for a peer that runs release 2, or runs release 6 or older on a Network that reports no
// versions.

// hasOlderMember reports whether a member can help to decide a batch, but not with a quorum read.
func (m *core) hasOlderMember() bool {
	members := base.CurrentMembers(m.node)
	return slices.ContainsFunc((members &^ m.upgradedMembers(members)).List(), m.outbox.MayRunOlderBinary)
}

// upgradedMembers returns those of members that support the current frame version.
func (m *core) upgradedMembers(members paxos.Addresses) paxos.Addresses {
	isUpgraded := func(a paxos.NodeID) bool { return a == m.env.Self || m.outbox.SupportsCurrentVersion(a) }
	return base.Filter(members, isUpgraded)
}

// allPeersUpgraded reports whether no member runs release 2. After a restart the node has the
// membership of its checkpoint, so it must first apply the log up to its own new session.
func (m *core) allPeersUpgraded() bool {
	machine, ok := m.batchMachine()
	if ok && machine.SessionProtocol() >= 2 {
		return true
	}
	caughtUp := m.node.Replica != nil && (!ok || machine.HasSession(m.router.Stats().Session))
	members := m.members.CurrentAndFuture()
	return caughtUp && m.upgradedMembers(members) == members
}

// awaitsConversion reports whether the data directory keeps its old format until the network
// reports that all members are upgraded. Some networks report no versions.
func (m *core) awaitsConversion() bool {
	_, reportsVersions := m.network.(VersionedNetwork)
	return reportsVersions && m.wal.Aged()
}

func (m *core) quorumSupportsReads() bool {
	r := m.node.Replica
	return r.Voters.IsQuorum(m.upgradedMembers(base.CurrentMembers(m.node)).With(m.env.Self), r.Slot)
}
