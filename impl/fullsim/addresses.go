package fullsim

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// This file has the addresses of nodes. As in package transport, a frame arrives if one of two
// addresses is right: the configured one, or the one that the member has learned. A node that is
// not configured is dialed back at the address from which it connects.

// addressesOf returns a configuration that lists the current addresses of some nodes.
func (w *world) addressesOf(nodes []*node) map[paxos.Address]string {
	addresses := map[paxos.Address]string{}
	for _, n := range nodes {
		addresses[n.id] = n.address
	}
	return addresses
}

// listOnly gives a node a configuration with only itself and some contacts, until the end of the
// maintenance.
func (n *node) listOnly(contacts ...*node) {
	n.listed, n.fewContacts = n.w.addressesOf(append(contacts, n)), true
}

// listContacts configures a node that is about to join: with all nodes, or with one other member.
func (w *world) listContacts(n *node) {
	others := slices.DeleteFunc(w.voters(), func(other *node) bool { return other == n || other.inMaintenance })
	if n.listed = w.addressesOf(w.nodes); len(others) > 0 && w.random.IntN(2) == 0 {
		n.listOnly(others[w.random.IntN(len(others))])
	}
}

// Address implements member.AddressNetwork.
func (e endpoint) Address() string { return e.node.address }

// SetAddress implements member.AddressNetwork.
func (e endpoint) SetAddress(peer paxos.Address, address string) bool {
	e.learned[peer] = address
	return true
}

// canDial reports whether the server knows where a node is.
func (s *server) canDial(peer *node) bool {
	return s.listed[peer.id] == peer.address || s.learned[peer.id] == peer.address
}

// acceptConnection is called when a frame from a node arrives.
func (s *server) acceptConnection(from paxos.Address) {
	if !s.configured.Has(from) {
		s.listed[from] = s.w.node(from).address
	}
}

// move restarts a node at another address. No other node's configuration changes. Its own has the
// current addresses of the others only if it cannot be expected to remember them.
func (w *world) move(n *node, f Fault) {
	if learners := w.learners(); len(learners) > 0 && (len(w.voters()) == 1 || w.random.IntN(3) == 0) {
		n = learners[w.random.IntN(len(learners))] // nobody could tell them where a sole voter went
	}
	w.stats.Did[Move]++
	s := n.server
	remembers := n.running() && s.betweenTurns && !s.mayStop && !n.disk.damaged
	for _, peer := range w.voters() {
		// The echo of an old greeting would replace the peer's new address, and it could not
		// correct that.
		remembers = remembers && !(w.Echo && peer != n && peer.moves > 0)
		remembers = remembers && (peer == n || s.learned[peer.id] == peer.address ||
			s.learned[peer.id] == "" && n.listed[peer.id] == peer.address && s.listed[peer.id] == peer.address &&
				s.configured.Has(peer.id))
	}
	n.crash(true)
	if !remembers {
		n.listed = w.addressesOf(w.nodes)
	}
	n.moves++
	n.address = fmt.Sprint(n.id, ".", n.moves)
	n.listed[n.id], n.inMaintenance, n.mustKnowVoters = n.address, true, true
	w.takeDown(n, false, f.For)
	// It must receive frames at its new address.
	w.waitFor(func() bool { return n.running() && w.read(n, "q", 0, w.Patience) == nil })
	// No voter seeks a learner, so that must hear the news from the others before they move too.
	isUnaware := func(learner *node) bool { return !learner.running() || !learner.server.canDial(n) }
	w.waitFor(func() bool { return n.learner || !slices.ContainsFunc(w.learners(), isUnaware) })
}

// checkAddresses checks that a member which has just started remembers where the voters are.
func (w *world) checkAddresses(s *server) {
	if n := s.node; n.mustKnowVoters {
		n.mustKnowVoters = false
		for _, peer := range w.voters() {
			if peer != n && !s.canDial(peer) {
				w.violate(propertyAddresses, "%v has forgotten that %v is at %s", n.id, peer.id, peer.address)
			}
		}
	}
}

// unknownAddress returns a voter that a running node could not dial after a restart, or nil.
func (w *world) unknownAddress(n *node) *node {
	saved := ""
	if f := n.disk.find("addresses"); f != nil {
		saved = string(f.bytes(0))
	}
	for _, peer := range w.voters() {
		listed := n.server.addresses[peer.id] == peer.address
		if peer != n && !listed && !strings.Contains(saved, fmt.Sprintln(peer.id, peer.address)) && !n.disk.damaged {
			return peer
		}
	}
	return nil
}
