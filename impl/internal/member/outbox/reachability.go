package outbox

import (
	"multipaxos/impl/paxos"
)

// This file knows whether each peer can be reached.

type linkedNetwork interface {
	Connected(to paxos.NodeID) bool
	Received(from paxos.NodeID) uint64
}

// ObservePeer is called with each part from a peer.
func (o *Outbox) ObservePeer(from paxos.NodeID) { o.peers[from].wasHeard = true }

// IsAbsent reports whether a peer is not connected, and has never been heard.
func (o *Outbox) IsAbsent(peer paxos.NodeID) bool {
	return !o.peers[peer].wasHeard && o.IsDisconnected(peer)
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
