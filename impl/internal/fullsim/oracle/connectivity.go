package oracle

import (
	"math/bits"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
)

// A connectivity says which nodes and links work. It decides which nodes must serve their clients:
// those that have working links to a majority whose links all work. A link works if it carries all
// frames in both directions. The other links do not matter, nor which node leads.
type connectivity struct {
	members paxos.Addresses // those of which a majority is needed
	voters  paxos.Addresses // the nodes that have a vote, and no fault but those of their links

	// linked has the nodes to which each node has a working link, and the node itself. It is empty
	// for a node that is down, or has a fault of its process, disk or state machine.
	linked [paxos.MaxAddress + 1]paxos.Addresses
}

func (c checker) connectivity() (k connectivity) {
	for _, n := range c.world.Nodes {
		// Adding a node must cost nothing until it has caught up.
		if !n.Learner && !n.Removed && n.AddedAt == 0 {
			k.members = k.members.With(n.ID)
		}
		if !n.Up() || n.HasHostFault() {
			continue
		}

		if n.Votes() && !n.InMaintenance && !hasLeftForErrors(n) {
			k.voters = k.voters.With(n.ID)
		}
		for _, peer := range c.world.Nodes {
			// Each echo of an old greeting can bring back the address that the peer had then.
			isMisled := c.world.Now < c.world.EchoesUntil && !n.Server.CanDial(peer)
			if peer == n || n.IsLinkedTo(peer) && !isMisled {
				k.linked[n.ID] = k.linked[n.ID].With(peer.ID)
			}
		}
	}
	return k
}

// hasLeftForErrors reports whether injected failures of its checksums have taken a node out of service.
func hasLeftForErrors(n *env.Node) bool {
	return n.Disk.SnapshotErrors > 1 && n.Server.Status.Quarantined
}

// connects reports whether some nodes and a majority all have working links to each other.
func (k *connectivity) connects(nodes paxos.Addresses) bool {
	candidates := k.members & k.voters
	for majority := candidates; majority != 0; majority = (majority - 1) & candidates { // each subset
		if isMajority(majority, k.members) && k.isClique(majority|nodes) {
			return true
		}
	}
	return false
}

func (k *connectivity) isClique(nodes paxos.Addresses) bool {
	for rest := uint64(nodes); rest != 0; rest &= rest - 1 {
		if nodes&^k.linked[bits.TrailingZeros64(rest)] != 0 {
			return false
		}
	}
	return true
}

// healthy returns the voters that belong to a majority whose links all work.
func (k *connectivity) healthy() (nodes paxos.Addresses) {
	for _, id := range k.voters.List() {
		if k.connects(paxos.AddressesOf(id)) {
			nodes = nodes.With(id)
		}
	}
	return nodes
}

// intersect reduces k to what also works in another connectivity.
func (k *connectivity) intersect(other *connectivity) {
	k.members |= other.members
	k.voters &= other.voters
	for id := range k.linked {
		k.linked[id] &= other.linked[id]
	}
}
