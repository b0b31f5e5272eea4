package leader

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
)

// BulkMonitor suspends the leader timeout while a large message is in transit.
//
// A slow link needs seconds for a large command, and nothing is decided meanwhile. The roles know
// nothing of sizes or links, so they would replace a healthy leader, and its successor would send
// the same command from the start.
//
// Invariant: the timeout is suspended for a bounded time per leader and slot. Each suspension adds
// at least minBulkProgress to credited, so a leader that sends data but decides nothing is still
// replaced.
type BulkMonitor struct {
	env    *base.Env
	outbox Outbox
	peers  Peers
	links  Links

	leader   paxos.NodeID
	slot     paxos.Slot // first unapplied slot at the last check
	received uint64     // bytes received from the leader at the last check
	credited int        // bytes for which the timeout has been suspended in this slot

	activeAt  [paxos.MaxAddress + 1]time.Time // when each peer last acted as a leader or candidate
	stalledAt [paxos.MaxAddress + 1]time.Time // when each peer last reported a stall
}

// Outbox has sent this node's large messages.
type Outbox interface{ SuspectLoss(to paxos.NodeID) }

// Peers knows which of them are still on their way.
type Peers interface{ IsSendingTo(peer paxos.NodeID) bool }

// Links is member.Links.
type Links interface {
	Connected(to paxos.NodeID) bool
	Received(from paxos.NodeID) uint64
}

// NewBulkMonitor returns a BulkMonitor. If links is nil, it never suspends the timeout.
func NewBulkMonitor(env *base.Env, outbox Outbox, peers Peers, links Links) *BulkMonitor {
	return &BulkMonitor{env: env, outbox: outbox, peers: peers, links: links}
}

const (
	minBulkProgress  = 4 << 10 // bytes per FollowInterval that indicate a large message
	maxCreditedBytes = 4 << 20 // per slot; several times MaxCommand
)

// ObserveMessage is called for each protocol message.
func (b *BulkMonitor) ObserveMessage(from paxos.NodeID, message paxos.Message) {
	switch message.(type) {
	case paxos.Active, paxos.Prepare:
		b.activeAt[from] = b.env.Now
	case paxos.Stalled:
		// A follower does not stall while bytes arrive, so what seems to be in flight is probably
		// lost or stuck: the follower has restarted, or the bulk connection has failed.
		if b.links != nil && b.leader == b.env.Self {
			b.stalledAt[from] = b.env.Now
			b.outbox.SuspectLoss(from)
		}
	}
}

// InTransit reports whether the next decision may be waiting for a large message.
func (b *BulkMonitor) InTransit(r *paxos.Replica) bool {
	if b.links == nil || r == nil {
		return false
	}

	received := b.links.Received(r.Leader)
	if r.Leader != b.leader {
		b.received = received
	}
	// Bytes count even if a slot was applied meanwhile. On a full link the Replica's own proposals
	// wait behind many others, and it would otherwise leave a route that works.
	if r.Leader != b.leader || r.Slot != b.slot {
		b.leader = r.Leader
		b.slot = r.Slot
		b.credited = 0
	}

	progress := int(received - b.received)
	b.received = received
	idle := progress < minBulkProgress && !b.isSending()
	if idle || b.credited >= maxCreditedBytes {
		return false
	}
	b.credited += max(progress, minBulkProgress)
	return true
}

// isSending reports whether a large message may be in flight to the leader or, if this node leads,
// to any peer. A slow link still carries the leader's heartbeats. Without them, the leader is
// suspended or leads no more, and retransmissions to it must not keep it in office.
func (b *BulkMonitor) isSending() bool {
	if b.leader != b.env.Self && b.env.Since(b.activeAt[b.leader]) > b.env.Scaled(2*paxos.LeaderTimeout) {
		return false
	}
	for a := range int(paxos.MaxAddress) + 1 {
		to := paxos.NodeID(a)
		involvesLeader := to == b.leader || b.leader == b.env.Self
		isStalled := b.env.Since(b.stalledAt[to]) <= b.env.Scaled(2*paxos.FollowInterval)
		if involvesLeader && !isStalled && b.peers.IsSendingTo(to) && b.links.Connected(to) {
			return true
		}
	}
	return false
}
