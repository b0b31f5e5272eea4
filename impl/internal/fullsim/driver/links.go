package driver

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// This file has the faults that select links, or the messages on them.

// sever cuts the links between two nodes.
func (a actor) sever(n, peer *env.Node, d time.Duration) {
	n.CutFrom[peer.ID]++
	a.raise(&n.CutTo[peer.ID], d)
	n.CutFrom[peer.ID]--
}

// cutOneWay cuts links from a node, or links to it: one, and each other with a probability of a third.
func (a actor) cutOneWay(n *env.Node, d time.Duration) {
	cuts := pick(a.world, &n.CutFrom, &n.CutFrom, &n.CutTo) // a node that is heard, but does not hear, misleads more
	peers := a.world.Select(func(peer *env.Node) bool { return peer != n })
	if len(peers) > 0 {
		first := pick(a.world, peers...)
		peers = slices.DeleteFunc(peers, func(peer *env.Node) bool { return peer != first && !a.world.OneIn(3) })
	}

	for _, peer := range peers {
		cuts[peer.ID]++
	}
	a.world.Disturb(d)
	for _, peer := range peers {
		cuts[peer.ID]--
	}
}

// partition severs each link with a probability of one half.
func (a actor) partition(d time.Duration) {
	for i, n := range a.world.Nodes {
		for _, peer := range a.world.Nodes[:i] {
			if a.world.OneIn(2) {
				a.beside(func() { a.sever(n, peer, d) })
			}
		}
	}
	a.world.Disturb(d)
}

// filterLinks makes a node's links lose about a third of the types of messages. Random loss seldom
// takes every Accept but spares the Decision, or lets an election pass and nothing else.
func (a actor) filterLinks(n *env.Node, d time.Duration) {
	filter := a.world.Random.Uint32()
	n.Filters = append(n.Filters, filter)
	a.world.Disturb(d)
	n.Filters = slices.DeleteFunc(n.Filters, func(other uint32) bool { return other == filter })
}
