package member

import (
	"slices"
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
	pings     *pinger
	addresses *addressBook
	barred    []paxos.Address // Options.Removed

	own      greeting // the part that is the same for all receivers
	peers    [paxos.MaxAddress + 1]rosterEntry
	heard    paxos.Addresses // nodes that have recently greeted this one
	learners paxos.Addresses // those of them that have never had a vote
	members  paxos.Addresses // at the last tick
	urgent   bool            // a greeting is due before nextAt
	nextAt   time.Time
}

type rosterEntry struct {
	greeting  // the peer's latest
	heardAt   time.Time
	greetedAt time.Time
}

// A greeting is what a node says about itself, and about the addresses of the members.
type greeting struct {
	nonce         uint64 // changes when the sender restarts, or wants a new response
	echo          uint64 // the receiver's nonce, as far as the sender knows
	disk          paxos.DiskID
	flags         greetingFlags
	leaderTimeout time.Duration // the sender's option, or 0 from release 5
	address       string        // empty if the network has no addresses
	others        []addressHint
}

type greetingFlags byte

// Release 5 knows only the first two flags.
const (
	greetsAsLearner     greetingFlags = 1 << iota
	greetsBootstrapping               // the sender is trying to bootstrap the cluster
	greetsRestoring                   // it has begun to restore a backup
	greetsBehind                      // it has not caught up, or does not know of its vote
	greetsQuarantined
	greetsBarred  // its Options.Removed lists the receiver
	greetsJoining // it is a learner only until it has caught up
)

func (g *greeting) has(flag greetingFlags) bool { return g.flags&flag != 0 }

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
	if g.nonce != p.nonce || g.echo != r.own.nonce {
		r.greetNow(from)
	}
	p.greeting = *g
	p.heardAt = r.now
	r.heard = r.heard.With(from)
	r.learners = r.saying(greetsAsLearner)

	r.addresses.learn(from, g.address)
	for _, h := range g.others {
		betterInformed := h.current && !r.heard.Has(h.node)
		if betterInformed || r.addresses.of(h.node) == "" {
			r.addresses.learn(h.node, h.address)
		}
	}
	return g.echo == r.own.nonce
}

// saying returns the running nodes whose latest greeting has a flag.
func (r *roster) saying(flag greetingFlags) (nodes paxos.Addresses) {
	for _, a := range r.heard.List() {
		if r.peers[a].has(flag) {
			nodes = nodes.With(a)
		}
	}
	return nodes
}

// scaleOf returns the nodeContext.scale for the longer of a peer's leader timeout and this node's.
func (r *roster) scaleOf(a paxos.Address) float64 {
	return float64(max(r.own.leaderTimeout, r.peers[a].leaderTimeout)) / float64(paxos.LeaderTimeout)
}

// mayRunRelease5 reports whether a peer has not shown that it runs a later release.
func (r *roster) mayRunRelease5(a paxos.Address) bool {
	return a != r.self && r.peers[a].leaderTimeout == 0
}

// isDisconnected reports whether the network knows that it cannot send to a peer.
func (r *roster) isDisconnected(a paxos.Address) bool {
	links, ok := r.outbox.network.(Links)
	return ok && !links.Connected(a)
}

// greetingFor returns what this node has to say to a peer.
func (r *roster) greetingFor(to paxos.Address) *greeting {
	g := r.own
	g.echo = r.peers[to].nonce
	g.address = r.addresses.own()
	g.flags |= flagIf(slices.Contains(r.barred, to), greetsBarred)
	for _, a := range (r.members &^ paxos.AddressesOf(r.self, to)).List() {
		if address := r.addresses.of(a); address != "" {
			// A configured address may be a route that is meant for this node alone.
			current := r.heard.Has(a) && address == r.peers[a].address
			g.others = append(g.others, addressHint{a, current, address})
		}
	}
	return &g
}

// greetNow makes the next tick greet a peer.
func (r *roster) greetNow(a paxos.Address) { r.peers[a].greetedAt, r.urgent = time.Time{}, true }

// renewNonce makes all peers respond again.
func (r *roster) renewNonce() {
	r.own.nonce++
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
		r.outbox.sendUrgentPart(a, appendGreeting(nil, &greeting{}))
	}
}

// isDue reports whether tick has anything to do.
func (r *roster) isDue(members paxos.Addresses) bool {
	return r.urgent || members != r.members || !r.now.Before(r.nextAt)
}

// tick forgets the nodes that have fallen silent, and sends the greetings that are due. Configured
// nodes get them too: a learner cannot find a member that has moved.
func (r *roster) tick(members, configured paxos.Addresses, flags greetingFlags) {
	if members != r.members || flags != r.own.flags {
		r.members, r.own.flags = members, flags
		r.greetAll()
	}
	r.urgent = false
	r.nextAt = r.now.Add(r.scaled(paxos.FollowInterval))

	for _, a := range r.heard.List() {
		// A peer greets at the pace of its own leader timeout, or of the leader's.
		timeout := time.Duration(float64(greetingTimeout) * max(r.scale, r.scaleOf(a)))
		if r.now.Sub(r.peers[a].heardAt) > timeout {
			r.heard &^= paxos.AddressesOf(a)
		}
	}
	r.learners &= r.heard

	for _, a := range (members | configured | r.heard).List() {
		p := &r.peers[a]
		due := r.now.Sub(p.greetedAt) >= r.scaled(greetingInterval)
		if a != r.self && due && !r.isDisconnected(a) {
			p.greetedAt = r.now
			r.outbox.sendUrgentPart(a, appendGreeting(nil, r.greetingFor(a)))
			r.pings.pingUrgent(a)
		}
	}
}

func (r *roster) fillStatus(s *Status) {
	if r.learners != 0 {
		s.Learners = append(s.Learners, (r.learners &^ r.saying(greetsJoining)).List()...)
	}
	if !s.Votes && !s.Learner && r.saying(greetsBarred) != 0 {
		s.Removed = true
	}
}
