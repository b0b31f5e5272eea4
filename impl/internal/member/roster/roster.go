package roster

import (
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Roster knows which nodes are running, and how to reach them. Nodes greet each other periodically,
// and at once when one of them is new. A greeting has the sender's state, the addresses that it
// knows, and a nonce, which changes with each restart. It also echoes the receiver's last nonce.
//
// Invariants:
//   - A greeting that echoes this node's nonce was sent after that nonce was chosen.
//   - What a node says of its own address overrides what others say, for as long as it keeps saying
//     it.
type Roster struct {
	env       *base.Env
	outbox    *outbox.Outbox
	ping      func(paxos.NodeID)
	addresses *addressBook
	barred    []paxos.NodeID // Options.Removed

	own      peermsg.Greeting // the part that is the same for all receivers
	peers    [paxos.MaxAddress + 1]rosterEntry
	heard    paxos.Addresses // nodes that have recently greeted this one
	learners paxos.Addresses // the nodes in heard that have never had a vote
	members  paxos.Addresses // the members at the last Tick
	urgent   bool            // a greeting is due before nextAt
	nextAt   time.Time
}

type rosterEntry struct {
	peermsg.Greeting // the peer's latest
	heardAt          time.Time
	greetedAt        time.Time
	told             paxos.Addresses // the field Hears of this node's last greeting to the peer
}

const greetingTimeout = 3 * base.GreetingInterval // after which a node no longer counts as running

// Config is what a Roster needs.
type Config struct {
	Outbox *outbox.Outbox
	// Ping is called for each node that is greeted.
	Ping func(paxos.NodeID)

	Disk          paxos.DiskID
	Nonce         uint64 // differs from those of earlier processes
	LeaderTimeout time.Duration
	Barred        []paxos.NodeID // Options.Removed

	Network   AddressNetwork          // nil if the network has no addresses
	Addresses map[paxos.NodeID]string // Options.Members
	Saved     string                  // from LoadAddresses
	// WriteFile replaces a file in the data directory, durably.
	WriteFile func(name, text string) error
}

// New returns a Roster that has heard from nobody. It passes the saved addresses to the network.
func New(env *base.Env, c Config) *Roster {
	return &Roster{env: env, outbox: c.Outbox, ping: c.Ping, barred: c.Barred, addresses: newAddressBook(env, &c),
		own: peermsg.Greeting{Disk: c.Disk, Nonce: c.Nonce, LeaderTimeout: c.LeaderTimeout}}
}

// Nonce returns the nonce of this node's greetings.
func (r *Roster) Nonce() uint64 { return r.own.Nonce }

// Heard returns the nodes that have recently greeted this one.
func (r *Roster) Heard() paxos.Addresses { return r.heard }

// Learners returns the running nodes that have no vote, and want a copy of each decision.
func (r *Roster) Learners() paxos.Addresses { return r.learners }

// SaveAddresses stores the addresses of the members, if they have changed.
func (r *Roster) SaveAddresses(members paxos.Addresses) { r.addresses.save(members) }

// HasRestarted reports whether a greeting, which is not handled yet, shows that its sender may have
// restarted since the last one.
func (r *Roster) HasRestarted(from paxos.NodeID, g *peermsg.Greeting) bool {
	last := r.peers[from].Nonce
	return last != 0 && last != g.Nonce
}

// HandleGreeting records a greeting, and reports whether it is a response to the current nonce.
func (r *Roster) HandleGreeting(from paxos.NodeID, g *peermsg.Greeting) (fresh bool) {
	p := &r.peers[from]
	if g.Nonce != p.Nonce || g.Echo != r.own.Nonce {
		r.GreetNow(from)
	}
	p.Greeting = *g
	p.heardAt = r.env.Now
	r.heard = r.heard.With(from)
	r.learners = r.Saying(peermsg.Learner)

	r.addresses.learn(from, g.Address)
	for _, h := range g.Others {
		betterInformed := h.Current && !r.heard.Has(h.Node)
		if betterInformed || r.addresses.of(h.Node) == "" {
			r.addresses.learn(h.Node, h.Address)
		}
	}
	return g.Echo == r.own.Nonce
}

// Saying returns the running nodes whose latest greeting has a flag.
func (r *Roster) Saying(flag peermsg.Flags) paxos.Addresses {
	return base.Filter(r.heard, func(a paxos.NodeID) bool { return r.peers[a].Has(flag) })
}

// ScaleOf returns the factor for the protocol's delays that yields the longer of a peer's leader
// timeout and this node's.
func (r *Roster) ScaleOf(a paxos.NodeID) float64 {
	return float64(max(r.own.LeaderTimeout, r.peers[a].LeaderTimeout)) / float64(paxos.LeaderTimeout)
}

// IsDisconnected reports whether the network knows that it cannot send to a peer.
func (r *Roster) IsDisconnected(a paxos.NodeID) bool {
	return r.outbox.IsDisconnected(a)
}

// greetingFor returns what this node has to say to a peer.
func (r *Roster) greetingFor(to paxos.NodeID) *peermsg.Greeting {
	g := r.own
	g.Echo = r.peers[to].Nonce
	g.Address = r.addresses.own()
	g.Hears = r.hearsFor(to)
	g.Flags |= peermsg.Barred.If(slices.Contains(r.barred, to))
	for _, a := range (r.members &^ paxos.AddressesOf(r.env.Self, to)).List() {
		if address := r.addresses.of(a); address != "" {
			// A configured address may be a route that is meant for this node alone.
			current := r.heard.Has(a) && address == r.peers[a].Address
			g.Others = append(g.Others, peermsg.AddressHint{Node: a, Current: current, Address: address})
		}
	}
	return &g
}

// hearsFor returns the members to which this node has a working link, for a greeting to a peer.
// Only a peer that waits for its vote needs them, to tell whether a member is down.
func (r *Roster) hearsFor(to paxos.NodeID) paxos.Addresses {
	if !r.learners.Has(to) {
		return 0
	}
	return r.members &^ base.Filter(r.members, r.IsUnheard)
}

// GreetNow makes the next tick greet a peer.
func (r *Roster) GreetNow(a paxos.NodeID) { r.peers[a].greetedAt, r.urgent = time.Time{}, true }

// RenewNonce makes all peers respond again, and their earlier responses stale.
func (r *Roster) RenewNonce() {
	r.own.Nonce++
	r.greetAll()
}

func (r *Roster) greetAll() {
	for a := range r.peers {
		r.GreetNow(paxos.NodeID(a))
	}
}

// GreetStranger sends an empty greeting to a node of another cluster. Every frame names its
// sender's cluster, so that node learns of the mismatch even if nothing else is sent to it.
func (r *Roster) GreetStranger(a paxos.NodeID) {
	if p := &r.peers[a]; r.env.Since(p.greetedAt) >= r.env.Scaled(base.GreetingInterval) {
		p.greetedAt = r.env.Now
		r.outbox.SendUrgent(a, peermsg.Greeting{})
	}
}

// IsDue reports whether Tick has anything to do.
func (r *Roster) IsDue(members paxos.Addresses) bool {
	return r.urgent || members != r.members || !r.env.Now.Before(r.nextAt)
}

// Tick forgets the nodes that have fallen silent, and sends the greetings that are due. Configured
// nodes get them too: a learner cannot find a member that has moved.
func (r *Roster) Tick(members, configured paxos.Addresses, flags peermsg.Flags) {
	if members != r.members || flags != r.own.Flags {
		r.members, r.own.Flags = members, flags
		r.greetAll()
	}
	r.urgent = false
	r.nextAt = r.env.Now.Add(r.env.Scaled(paxos.FollowInterval))

	for _, a := range r.heard.List() {
		// A peer greets at the pace of its own leader timeout, or of the leader's.
		timeout := time.Duration(float64(greetingTimeout) * max(r.env.Scale, r.ScaleOf(a)))
		if r.env.Since(r.peers[a].heardAt) > timeout {
			r.heard &^= paxos.AddressesOf(a)
		}
	}
	r.learners &= r.heard

	for _, a := range (members | configured | r.heard).List() {
		p := &r.peers[a]
		// A new node must learn of a member's failure before it asks for its vote.
		hears := r.hearsFor(a)
		due := r.env.Since(p.greetedAt) >= r.env.Scaled(base.GreetingInterval) || p.told != hears
		if a != r.env.Self && due && !r.IsDisconnected(a) {
			p.greetedAt, p.told = r.env.Now, hears
			r.outbox.SendUrgent(a, r.greetingFor(a))
			r.ping(a)
		}
	}
}
