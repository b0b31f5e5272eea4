package transport

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// This file tracks which nodes are members, and where to dial them, since nodes join and move.
//
// A peer has up to two addresses. Its listed address is the one configured in Options.Members or,
// for a node that is not there, the one that it advertises in its handshake. Its learned address
// comes from SetAddress, for example after the node has moved.
//
// Invariants:
//   - Every address has passed the checks of the options, so without TLS or Open it is on loopback.
//   - A new address never ends a working connection.
//   - If a peer responds at its configured address but advertises another, the configured one is a
//     tunnel or a relay. The advertised one is then not dialed, because that would bypass it.

// maxAddressLength allows for the longest DNS name.
const maxAddressLength = 253 + len(":65535")

// SetMembers replaces the membership, which is initially Options.Members. The transport dials a
// member, or a node in the options, until it responds. It dials any other node only while that is
// connected to this one, because it may be about to join or may not know yet that it was removed.
func (t *Transport) SetMembers(members paxos.Addresses) {
	before := paxos.Addresses(t.members.Swap(uint64(members)))
	for _, a := range members.List() {
		if p := t.peer(a); p != nil && !before.Has(a) {
			p.triggerDial()
		}
	}
}

// Address returns the host:port at which peers can dial this member, or "" if it is not known.
func (t *Transport) Address() string {
	if address := t.advertisedAddress(); dialable(address) {
		return address
	}
	return ""
}

// SetAddress gives a peer another address to try, besides the one in the options. It returns false
// if the options would not allow the address.
func (t *Transport) SetAddress(a paxos.NodeID, address string) bool {
	isPeer := a != 0 && a <= paxos.MaxAddress && a != t.options.Self
	isFixed := t.options.FixedAddresses && t.isConfigured(a)
	if !isPeer || isFixed || t.ctx.Err() != nil {
		return false
	}
	if err := t.checkAdvertised(address); err != nil {
		t.warn("ignoring a peer's address", err, "peer", a)
		return false
	}

	p := t.addPeer(a, address)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.learned = numericLocalhost(address)
	if p.status.At != p.listed {
		p.status.At = cmp.Or(p.movedTo(), p.listed)
	}
	p.triggerDial()
	return true
}

func (t *Transport) isMember(a paxos.NodeID) bool { return paxos.Addresses(t.members.Load()).Has(a) }

func (t *Transport) isConfigured(a paxos.NodeID) bool { return t.options.Members[a] != "" }

// peer returns nil for an unknown node.
func (t *Transport) peer(a paxos.NodeID) *peer {
	if a > paxos.MaxAddress {
		return nil
	}
	return t.peers[a].Load()
}

// Connected reports whether frames can be sent to a peer.
func (t *Transport) Connected(to paxos.NodeID) bool {
	p := t.peer(to)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status.Connected
}

// Received returns the number of bulk bytes received from a peer, including incomplete frames.
func (t *Transport) Received(from paxos.NodeID) uint64 {
	p := t.peer(from)
	if p == nil {
		return 0
	}
	return p.bulkReceived.Load()
}

// addPeer returns a node's peer. If the node is new, it starts dialing it at address.
func (t *Transport) addPeer(a paxos.NodeID, address string) *peer {
	if p := t.peer(a); p != nil {
		return p
	}

	p := &peer{t: t, id: a, log: t.log.With("peer", a), record: t.savedVotes[a], listed: numericLocalhost(address),
		conns: map[net.Conn]bool{}, status: Peer{Address: a, At: numericLocalhost(address), Since: time.Now()}}
	for _, bulk := range []bool{false, true} {
		p.streams[streamIndex(bulk)] = &stream{
			sendQueue: newSendQueue(t.options.MaxQueue), peer: p, bulk: bulk, dialNow: make(chan struct{}, 1)}
	}

	if t.peers[a].CompareAndSwap(nil, p) {
		for _, s := range p.streams {
			t.wg.Go(func() { s.run(t.ctx) })
		}
	}
	return t.peer(a)
}

// advertisedAddress returns this member's configured address, with the listener's port if the
// configured port is 0.
func (t *Transport) advertisedAddress() string {
	address := t.options.Members[t.options.Self]
	if host, port, _ := net.SplitHostPort(address); port == "0" {
		_, port, _ = net.SplitHostPort(t.listener.Addr().String())
		return net.JoinHostPort(host, port)
	}
	return address
}

// checkAdvertised rejects an advertised address that would be invalid in the options.
func (t *Transport) checkAdvertised(address string) error {
	if len(address) > maxAddressLength {
		return fmt.Errorf("address of %d bytes exceeds the limit of %d", len(address), maxAddressLength)
	}
	if err := CheckAddress(address, t.options.TLS != nil, t.options.Open); err != nil {
		return err
	}
	if !dialable(address) || strings.HasSuffix(address, ":0") {
		return fmt.Errorf("peers cannot dial the wildcard address %q", address)
	}
	return nil
}
