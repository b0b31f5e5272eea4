package member

import (
	"fmt"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/proposer"
	"multipaxos/impl/paxos"
)

// This file has the housekeeping of a member that runs for a long time. It says when the peers may
// truncate their logs, clears large outputs from the replicated state, keeps request IDs unique
// across restarts, and notices a deleted data directory.

// hasCaughtUp reports whether the member no longer needs its peers to keep old decisions. A member
// that installs a snapshot pins their logs until then, so that it needs no second snapshot.
func (m *core) hasCaughtUp() bool {
	r := m.node.Replica
	// Without the pin, the next checkpoint of a peer may keep no more than its window.
	nearEnd := max(r.NextSlot, m.applier.Stats().LastHeld+1) <= r.Slot+min(base.MaxProposals, m.options.window())
	return nearEnd && m.leader.IsCaughtUp() || m.members.IsRemoved()
}

// knownNodes returns the members and the nodes of the configuration.
func (m *core) knownNodes() paxos.Addresses {
	return m.members.CurrentAndFuture() | paxos.AddressesOf(m.config.Contacts...)
}

// maintainSessions clears large outputs from the Replica's sessions. A session keeps the output of
// its last batch of commands, so an empty batch replaces that output. A batch that is still awaited
// after its output is gone is retried. The scan of all sessions runs once per leader timeout.
func (m *core) maintainSessions() {
	r := m.node.Replica
	if r == nil || m.env.Since(m.sessionsScannedAt) < m.env.Scaled(paxos.LeaderTimeout) {
		return
	}

	m.sessionsScannedAt = m.env.Now
	m.proposer.TakeStranded(r.Sessions, m.retryBatch)
	awaitsElection := m.leader.IsSelf() && !m.canProposeLocally()
	if m.leader.Confirmed() == 0 || m.members.IsRemoved() || awaitsElection {
		return
	}

	m.proposer.LargeOutputs(r, m.leader.Leads(), func(client paxos.ClientID, seq uint64) {
		m.route(m.stepper.Invoke(client, seq, batch.Encode(nil)))
		// Nobody needs the response. If the proposal is lost, the next scan repeats it.
		m.stepper.Cancel(client, seq)
	})
}

// retryBatch queues the commands of a batch that gets no responses.
func (m *core) retryBatch(p proposer.Batch, calls []*call.Call) {
	m.cancelProposal(p)
	m.router.Requeue(calls)
}

// reserveIDs begins a new log segment when half of the current segment's request IDs are used. Each
// segment owns a range of IDs, and a restart continues with the next segment's range. Reads and
// canceled commands use IDs without writing to the log, and could otherwise run into that range.
func (m *core) reserveIDs() {
	perSegment := m.env.Limits.IDsPerSegment
	used := max(m.reads.Stats().LastID, m.router.Stats().NextID) - call.IDBase(m.node.Disk)
	if end := (m.wal.Segment() + 1) * perSegment; int64(end-used) < int64(perSegment/2) {
		m.stepper.Rotate()
	}
}

// checkDirectory stops an idle member whose data directory was removed. A busy one notices at its
// next fsync.
func (m *core) checkDirectory() error {
	if m.env.Since(m.directoryCheckedAt) < time.Second {
		return nil
	}
	m.directoryCheckedAt = m.env.Now
	if err := m.wal.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return nil
}
