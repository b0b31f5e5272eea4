package outbox

import (
	"multipaxos/impl/paxos"
)

// This file tells the other components what the network knows of its links. A Network that is not a
// linkedNetwork reports nothing, and then no peer counts as disconnected.

type linkedNetwork interface {
	Connected(to paxos.NodeID) bool
	Received(from paxos.NodeID) uint64
}

// ObservePeer records that a message from a peer has arrived.
func (o *Outbox) ObservePeer(from paxos.NodeID) { o.peer(from).wasHeard = true }

// IsAbsent reports whether a peer is not connected, and has never been heard.
func (o *Outbox) IsAbsent(peer paxos.NodeID) bool {
	return !o.peer(peer).wasHeard && o.IsDisconnected(peer)
}

// IsDisconnected reports whether the network knows that it cannot send to a peer.
func (o *Outbox) IsDisconnected(peer paxos.NodeID) bool {
	links, ok := o.reporter.(linkedNetwork)
	return ok && !links.Connected(peer)
}

// BulkReceived returns the bytes that have come from a peer on the connection for commands and
// snapshots, including incomplete frames. known is false if the network does not count them.
func (o *Outbox) BulkReceived(from paxos.NodeID) (bytes uint64, known bool) {
	if links, ok := o.reporter.(linkedNetwork); ok {
		return links.Received(from), true
	}
	return 0, false
}
