package member

import (
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
)

// This file is needed only while a peer runs release 2, or runs release 6 or older on a Network
// that reports no versions.

// upgradedMembers returns those of members that support the current frame version.
func (m *core) upgradedMembers(members paxos.Addresses) (upgraded paxos.Addresses) {
	for _, a := range members.List() {
		if a == m.env.Self || m.outbox.SupportsCurrentVersion(a) {
			upgraded = upgraded.With(a)
		}
	}
	return upgraded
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
