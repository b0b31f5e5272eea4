package member

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// Members ask about each other with one exchange, a ping and its pong. What a pong shows depends on
// the connection that carried the ping:
//
//	urgent   the peer's condition and latency, and that it was alive after the ping was sent
//	bulk     that all earlier large messages have arrived or are lost, and which forwarded
//	         commands the peer holds
//
// A ping is numbered by the time at which it is sent, so a pong dates itself however late it is.
//
// Earlier releases respond with only some of these parts, so each is optional. Release 2 rejects
// pings, release 3 reports only its latency, and releases 4 and 5 respond to an urgent ping with
// only their condition. None of them reports forwarded commands.

// urgentPing is set in the number of a ping on the urgent connection.
const urgentPing = 1 << 63

type ping struct{ number uint64 }

// A pong is one part of the response to a ping.
type pong struct {
	number    uint64
	latency   writeLatency
	condition *condition // nil if this part has none
	held      idRanges   // likewise
}

// pinger numbers and sends pings.
type pinger struct {
	*nodeContext
	outbox *outbox

	first  uint64    // the number of the first ping; it differs between processes
	epoch  time.Time // when that was sent
	bulkAt [paxos.MaxAddress + 1]time.Time
}

// number returns the number for a ping that is sent now.
func (p *pinger) number() uint64 {
	if p.epoch.IsZero() {
		p.epoch = p.now
	}
	return p.first + uint64(p.now.Sub(p.epoch))
}

// sentAt returns when a ping was sent. ok is false if this process cannot have sent it.
func (p *pinger) sentAt(number uint64) (t time.Time, ok bool) {
	elapsed := number&^urgentPing - p.first
	if p.epoch.IsZero() || elapsed > uint64(p.now.Sub(p.epoch)) {
		return t, false
	}
	return p.epoch.Add(time.Duration(elapsed)), true
}

// pingUrgent pings a peer, and reports whether the peer supports that.
func (p *pinger) pingUrgent(to paxos.Address) bool {
	return p.outbox.sendIfSupported(to, appendPing(nil, urgentPing|p.number()))
}

// pingBulk pings a peer behind the large messages of earlier turns, unless it has just done so.
func (p *pinger) pingBulk(to paxos.Address) {
	if p.now.Sub(p.bulkAt[to]) >= p.scaled(paxos.FollowInterval) && p.outbox.supportsCurrentVersion(to) {
		p.bulkAt[to] = p.now
		p.outbox.sendBulkNow(to, appendPing(wire.AppendNumber(nil, currentFrameVersion), p.number()))
	}
}

func (m *core) handlePing(from paxos.Address, p ping) {
	m.outbox.sendUrgentPart(from, appendLatency(nil, p.number, m.latency.localLatency(currentMembers(m.node), 0)))
	if p.number&urgentPing != 0 {
		// The condition must come last, because a part without one erases it.
		m.outbox.sendUrgentPart(from, appendCondition(nil, p.number, m.localCondition()))
	} else {
		// If this overtook a large response, the peer would take that command for lost.
		m.outbox.sendBulkPart(from, appendHeld(nil, p.number, m.router.heldFor(from)))
	}
}

func (m *core) handlePong(from paxos.Address, p pong) {
	switch sentAt, ok := m.pings.sentAt(p.number); {
	case !ok:
	case p.held != nil:
		m.router.repeatLost(from, sentAt, p.held)
	case p.number&urgentPing == 0:
		m.outbox.markDrained(from, sentAt)
	default:
		m.peers.handlePong(from, sentAt, p)
		if p.condition != nil && m.router.holdsForwarded(from) {
			m.transfer.observeWaitingFollower(m.node, from, *p.condition)
		}
	}
}
