package member

import (
	"time"

	"multipaxos/impl/paxos"
)

// roster knows which nodes are running, and how to reach them. Nodes greet each other periodically,
// and at once when one of them is new.
//
// Invariants:
//   - Greetings are not part of the protocol: no vote or decision depends on them.
//   - A greeting that echoes this node's nonce was sent after that nonce was chosen.
//   - What a node says of its own address overrides what others say, for as long as it keeps saying
//     it.
type roster struct {
	*nodeContext
	outbox    *outbox
	addresses *addressBook
	disk      paxos.DiskID

	nonce    uint64
	peers    [paxos.MaxAddress + 1]rosterEntry
	heard    paxos.Addresses // nodes that have recently greeted this one
	learners paxos.Addresses // those of them that are learners
	members  paxos.Addresses // at the last tick
	urgent   bool            // a greeting is due before nextAt
	nextAt   time.Time
}

type rosterEntry struct {
	nonce     uint64
	heardAt   time.Time
	greetedAt time.Time

	disk, earlierDisk paxos.DiskID
	warnedAt          time.Time
}

// A greeting is what a node says about itself, and about the addresses of the members.
type greeting struct {
	nonce         uint64 // changes when the sender restarts, or wants a new response
	echo          uint64 // the receiver's nonce, as far as the sender knows
	disk          paxos.DiskID
	learner       bool
	bootstrapping bool
	address       string // empty if the network has no addresses
	others        []addressHint
}

type addressHint struct {
	node    paxos.Address
	current bool // the sender has recently had it from that node
	address string
}

const (
	greetingInterval = 5 * paxos.LeaderTimeout
	greetingTimeout  = 3 * greetingInterval // after which a node no longer counts as running
)

// handleGreeting records a greeting, and reports whether it is a response to the current nonce.
func (r *roster) handleGreeting(from paxos.Address, g *greeting) (fresh bool) {
	p := &r.peers[from]
	if g.nonce != p.nonce || g.echo != r.nonce {
		r.greetNow(from)
	}
	r.observeDisk(from, g.disk)
	p.nonce, p.heardAt, r.heard = g.nonce, r.now, r.heard.With(from)
	if r.learners &^= paxos.AddressesOf(from); g.learner {
		r.learners = r.learners.With(from)
	}
	r.addresses.learn(from, g.address)
	for _, h := range g.others {
		if h.current && !r.heard.Has(h.node) || r.addresses.of(h.node) == "" {
			r.addresses.learn(h.node, h.address)
		}
	}
	return g.echo == r.nonce
}

// observeDisk warns of a node that alternates between two data directories.
func (r *roster) observeDisk(from paxos.Address, disk paxos.DiskID) {
	p := &r.peers[from]
	if disk == p.disk || disk == 0 {
		return
	}
	if disk == p.earlierDisk && r.heard.Has(from) && r.now.Sub(p.warnedAt) > time.Minute {
		p.warnedAt = r.now
		r.log.Warn("a peer alternates between two data directories: do two processes use its node ID?",
			"peer", from.String())
	}
	p.disk, p.earlierDisk = disk, p.disk
}

// greetNow makes the next tick greet a peer.
func (r *roster) greetNow(a paxos.Address) { r.peers[a].greetedAt, r.urgent = time.Time{}, true }

// renewNonce makes all peers respond again.
func (r *roster) renewNonce() {
	r.nonce++
	r.greetAll()
}

func (r *roster) greetAll() {
	for a := range r.peers {
		r.greetNow(paxos.Address(a))
	}
}

// greetStranger lets a node of another cluster see this one's stamp, even if nothing else is sent
// to it.
func (r *roster) greetStranger(a paxos.Address) {
	if p := &r.peers[a]; r.now.Sub(p.greetedAt) >= r.scaled(greetingInterval) {
		p.greetedAt = r.now
		r.outbox.sendUrgentPart(a, func(frame []byte) []byte { return appendGreeting(frame, &greeting{}) })
	}
}

// tick sends the greetings that are due, to the members and to all who have greeted this node. own
// has the flags of this node.
func (r *roster) tick(members paxos.Addresses, own greeting) {
	if members != r.members { // the others need the address of a new member
		r.members = members
		r.greetAll()
	}
	if !r.urgent && r.now.Before(r.nextAt) {
		return
	}
	r.urgent, r.nextAt = false, r.now.Add(r.scaled(paxos.FollowInterval))
	for _, a := range r.heard.List() {
		if r.now.Sub(r.peers[a].heardAt) > r.scaled(greetingTimeout) {
			r.heard &^= paxos.AddressesOf(a)
		}
	}
	r.learners &= r.heard
	links, hasLinks := r.outbox.network.(Links)
	for _, a := range (members | r.heard).List() {
		p := &r.peers[a]
		if a == r.self || r.now.Sub(p.greetedAt) < r.scaled(greetingInterval) || hasLinks && !links.Connected(a) {
			continue
		}
		g := own
		g.nonce, g.echo, g.disk, g.address = r.nonce, p.nonce, r.disk, r.addresses.own()
		for _, other := range (members &^ paxos.AddressesOf(r.self, a)).List() {
			if address := r.addresses.of(other); address != "" {
				g.others = append(g.others, addressHint{other, r.heard.Has(other), address})
			}
		}
		p.greetedAt = r.now
		r.outbox.sendUrgentPart(a, func(frame []byte) []byte { return appendGreeting(frame, &g) })
	}
}

// runningLearners returns the learners that have recently greeted this node.
func (r *roster) runningLearners() paxos.Addresses { return r.learners }

func (r *roster) fillStatus(s *Status) {
	if r.learners != 0 {
		s.Learners = r.learners.List()
	}
}
