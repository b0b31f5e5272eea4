package env

import "multipaxos/impl/paxos"

// This file has the addresses of nodes. As in package transport, a frame arrives if one of two
// addresses is right: the configured one, or the one that the member has learned. A node that is
// not configured is dialed back at the address from which it connects.

// AddressesOf returns a configuration that lists the current addresses of some nodes.
func AddressesOf(nodes []*Node) map[paxos.Address]string {
	addresses := map[paxos.Address]string{}
	for _, n := range nodes {
		addresses[n.ID] = n.Address
	}
	return addresses
}

// Address implements member.AddressNetwork.
func (e endpoint) Address() string { return e.Node.Address }

// CanDial reports whether the server knows where a node is.
func (s *Server) CanDial(peer *Node) bool {
	return s.Listed[peer.ID] == peer.Address || s.Learned[peer.ID] == peer.Address
}

// SetAddress implements member.AddressNetwork.
func (e endpoint) SetAddress(peer paxos.Address, address string) bool {
	e.Learned[peer] = address
	return true
}

// acceptConnection is called when a frame from a node arrives.
func (s *Server) acceptConnection(from paxos.Address) {
	if s.Configured[from] == "" {
		s.Listed[from] = s.w.Node(from).Address
	}
}
