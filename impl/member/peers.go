package member

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// peerMonitor finds out which members are alive, and in what condition. The protocol does not tell:
// heartbeats are not acknowledged, and an idle leader hears from nobody.
//
// Each greeting of a member comes with an urgent ping. The leader needs fresher responses, and so
// does a member while a request depends on them or its log grows fast. They probe: they ping all
// members in between.
// Peers that do not support pings are assumed alive while they are connected.
//
// Invariants:
//   - A response dates from when its probe was sent, so a delayed one never passes for recent.
//   - A response to an older probe never replaces that to a newer one.
//   - quorumAt never decreases.
type peerMonitor struct {
	*nodeContext
	outbox *outbox

	pings    *pinger
	probedAt time.Time
	wanted   bool // a request depends on the next probe
	logSize  int  // see observeLogSize; in units of maxWindowBytes
	peers    [paxos.MaxAddress + 1]peerHealth

	quorumAt time.Time // see lastQuorum
	stale    bool      // quorumAt must be computed again
}

type peerHealth struct {
	aliveAt   time.Time     // when the latest probe that the peer has answered was sent
	roundTrip time.Duration // how long that probe took, with the waits for both event loops
	linkDelay windowedMin   // the shortest recent round trip
	latency   writeLatency
	detailed  bool // condition is known
	condition
}

// condition is what a member reports about itself.
type condition struct {
	disk        paxos.DiskID
	promised    paxos.Ballot
	canLead     bool // it votes, has caught up and is not quarantined
	quarantined bool
	recoverable paxos.Slot // after a restart, it would know all decisions below this slot
}

const (
	probeInterval = paxos.LeaderTimeout / 2
	// contactTimeout is how long a response or a heartbeat counts as a sign of life.
	contactTimeout = 5 * paxos.LeaderTimeout / 2
)

// probeNow makes the next tick send a probe, and returns the time from which responses are fresh.
func (p *peerMonitor) probeNow() time.Time {
	p.wanted, p.probedAt = true, time.Time{}
	return p.now
}

// keepProbing makes the next tick send a probe if one is due, even if this node does not lead.
func (p *peerMonitor) keepProbing() { p.wanted = true }

// observeLogSize probes each time that the log has grown by maxWindowBytes. A checkpoint retains the
// log from the lowest slot that a peer has reported as stored. Under load, a report that is one
// second old would retain tens of megabytes.
func (p *peerMonitor) observeLogSize(bytes int) {
	size := bytes / maxWindowBytes
	if size > p.logSize {
		p.probeNow()
	}
	p.logSize = size
}

// tick sends a probe if one is due.
func (p *peerMonitor) tick(members paxos.Addresses, leading bool) {
	due := (leading || p.wanted) && p.now.Sub(p.probedAt) >= p.scaled(probeInterval)
	p.wanted = false
	if !due {
		return
	}

	p.probedAt, p.stale = p.now, true
	for _, a := range (members &^ paxos.AddressesOf(p.self)).List() {
		if !p.pings.pingUrgent(a) && p.outbox.mayRunOlderBinary(a) {
			p.peers[a] = peerHealth{aliveAt: p.now}
		}
	}
}

// handlePong records a part of the response to the probe that was sent at sentAt.
func (p *peerMonitor) handlePong(from paxos.Address, sentAt time.Time, part pong) {
	peer := &p.peers[from]
	if sentAt.Before(peer.aliveAt) {
		return
	}

	p.stale = true
	peer.aliveAt = sentAt
	peer.roundTrip = p.now.Sub(sentAt)
	peer.linkDelay.add(peer.roundTrip, 8)
	peer.detailed = part.condition != nil
	if peer.detailed {
		peer.condition = *part.condition
	} else {
		peer.latency = part.latency
	}
}

// recent returns the time from which a sign of life is recent.
func (p *peerMonitor) recent() time.Time { return p.now.Add(-p.scaled(contactTimeout)) }

// aliveSince returns the peers that have answered a probe sent at or after t, and that either meet
// the requirement or did not report their condition.
func (p *peerMonitor) aliveSince(t time.Time, requirement func(paxos.Address, condition) bool) (set paxos.Addresses) {
	for i := range p.peers {
		a, peer := paxos.Address(i), &p.peers[i]
		alive := !peer.aliveAt.IsZero() && !peer.aliveAt.Before(t)
		if alive && (!peer.detailed || requirement(a, peer.condition)) {
			set = set.With(a)
		}
	}
	return set
}

// olderBinariesSince returns the peers that are alive, as in aliveSince, but report no condition.
func (p *peerMonitor) olderBinariesSince(t time.Time) paxos.Addresses {
	return p.aliveSince(t, func(paxos.Address, condition) bool { return false })
}

// votersSince returns the members that are alive, as in aliveSince, and run on the data directory
// that has their vote. That includes this node.
func (p *peerMonitor) votersSince(t time.Time, node *paxos.Node) paxos.Addresses {
	voters := node.Replica.Voters
	// A member that has lost its data directory answers probes, but cannot help to form a quorum.
	set := p.aliveSince(t, func(a paxos.Address, c condition) bool { return c.disk == voters.DiskOf(a) })
	if node.Disk == voters.DiskOf(p.self) {
		set = set.With(p.self)
	}
	return set
}

// successorsSince returns the peers that are alive, as in aliveSince, and can lead.
func (p *peerMonitor) successorsSince(t time.Time) (set paxos.Addresses) {
	for _, a := range p.aliveSince(t, func(_ paxos.Address, c condition) bool { return c.canLead }).List() {
		if p.outbox.supportsCurrentVersion(a) {
			set = set.With(a)
		}
	}
	return set
}

// conditionOf returns the condition that a peer has recently reported, if any.
func (p *peerMonitor) conditionOf(a paxos.Address) (c condition, ok bool) {
	peer := &p.peers[a]
	return peer.condition, peer.detailed && !peer.aliveAt.Before(p.recent())
}

// lowestRecoverable returns the first slot that a peer may lack after a restart, or noSlot. It
// considers the expected peers, and all that have ever responded.
func (p *peerMonitor) lowestRecoverable(expected paxos.Addresses) paxos.Slot {
	lowest := noSlot
	for i := range p.peers {
		a, peer := paxos.Address(i), &p.peers[i]
		if a != p.self && (expected.Has(a) || peer.detailed) {
			lowest = min(lowest, peer.recoverable)
		}
	}
	return lowest
}

// lastQuorum returns the latest time at which a majority was alive and had promised no ballot above
// that of the node's Leader.
func (p *peerMonitor) lastQuorum(node *paxos.Node) time.Time {
	if !p.stale {
		return p.quorumAt
	}

	p.stale = false
	r := node.Replica
	times := []time.Time{p.now}
	for _, a := range currentMembers(node).List() {
		times = append(times, p.peers[a].aliveAt)
	}

	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	follows := func(_ paxos.Address, c condition) bool { return !node.Leader.BallotNum.Less(c.promised) }
	for _, t := range times {
		loyal := p.aliveSince(t, follows)
		if r.Voters.IsQuorum(loyal.With(p.self)&p.votersSince(t, node), r.Slot) {
			p.quorumAt = latest(p.quorumAt, t)
			break
		}
	}
	return p.quorumAt
}
