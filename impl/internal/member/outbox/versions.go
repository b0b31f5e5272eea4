package outbox

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file knows what each peer understands, and whether it can be reached.

type versionedNetwork interface{ Understands(peer paxos.NodeID) int }

type linkedNetwork interface {
	Connected(to paxos.NodeID) bool
	Received(from paxos.NodeID) uint64
}

// ObserveVersion takes a part from a peer, which may show the peer's frame version.
func (o *Outbox) ObserveVersion(part *peermsg.Part) {
	if g, ok := part.Message.(*peermsg.Greeting); ok {
		o.peers[part.From].version = g.Version
		o.peers[part.From].knowsVersion = true
	} else if part.Stamp.State == peermsg.Unstamped { // the peer runs a release without greetings
		o.peers[part.From].version = 0
		o.peers[part.From].knowsVersion = true
	}
}

// SupportsCurrentVersion reports whether a peer has announced that it accepts peermsg.Version.
// Until then it may run an older binary. A network that reports versions knows of a downgrade
// before the next greeting does, so its word counts.
func (o *Outbox) SupportsCurrentVersion(peer paxos.NodeID) bool {
	if n, ok := o.reporter.(versionedNetwork); ok {
		return n.Understands(peer) >= peermsg.Version
	}
	return o.peers[peer].version >= peermsg.Version
}

// MayRunOlderBinary reports whether a peer that does not support the current version is reachable,
// as far as the network can tell.
func (o *Outbox) MayRunOlderBinary(peer paxos.NodeID) bool {
	if links, ok := o.reporter.(linkedNetwork); ok {
		return links.Connected(peer)
	}
	n, ok := o.reporter.(versionedNetwork)
	return !ok || n.Understands(peer) > 0
}

// KnowsVersion reports whether the network, or a frame of the peer, has said which version it has.
func (o *Outbox) KnowsVersion(peer paxos.NodeID) bool {
	_, reportsVersions := o.reporter.(versionedNetwork)
	return reportsVersions || o.peers[peer].knowsVersion
}

// IsDisconnected reports whether the network knows that it cannot send to a peer.
func (o *Outbox) IsDisconnected(peer paxos.NodeID) bool {
	links, ok := o.reporter.(linkedNetwork)
	return ok && !links.Connected(peer)
}

// BulkReceived returns the bytes of bulk frames that have come from a peer, including incomplete
// frames. known is false if the network does not count them.
func (o *Outbox) BulkReceived(from paxos.NodeID) (bytes uint64, known bool) {
	if links, ok := o.reporter.(linkedNetwork); ok {
		return links.Received(from), true
	}
	return 0, false
}
