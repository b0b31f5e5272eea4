package member

import (
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// writeLatency describes how fast a member writes. Zero means unknown.
type writeLatency struct {
	fsync  time.Duration
	commit time.Duration // the time until a majority has synced one of the member's proposals
}

// latencyTracker measures the members' disks and links by periodic pings, so that a much slower
// member does not remain the leader.
//
// Invariant: only a pong to the latest ping is recorded. An older one would be measured from the
// wrong pingedAt, and make a slow link look fast.
type latencyTracker struct {
	*nodeContext
	outbox *outbox

	fsync      windowedMin
	pingSeq    uint64
	pingedAt   time.Time
	peers      [paxos.MaxAddress + 1]peerLatency
	slowRounds int // consecutive rounds in which this leader was much slower than a peer
}

type peerLatency struct {
	writeLatency
	roundTrip time.Duration
	pongSeq   uint64 // the last ping that the peer answered
}

const (
	pingInterval = 5 * paxos.LeaderTimeout

	// A leader steps aside if its commit latency is at least slowLeaderFloor, and slowLeaderFactor
	// times a peer's, for slowLeaderRounds pings in a row.
	slowLeaderFloor  = paxos.LeaderTimeout / 20
	slowLeaderFactor = 4
	slowLeaderRounds = 5
)

func (t *latencyTracker) recordFsync(d time.Duration) { t.fsync.add(d, 16) }

func (t *latencyTracker) roundTripTo(peer paxos.Address) time.Duration {
	return t.peers[peer].roundTrip
}

// localLatency estimates this member's latency in a cluster of the given members.
func (t *latencyTracker) localLatency(members paxos.Addresses) writeLatency {
	l := writeLatency{fsync: t.fsync.get()}
	var acks []time.Duration
	for _, a := range members.List() {
		if p := &t.peers[a]; a == t.self {
			acks = append(acks, l.fsync)
		} else if t.isResponsive(a) {
			acks = append(acks, p.roundTrip+p.fsync)
		}
	}
	if majority := members.Len()/2 + 1; len(acks) >= majority {
		slices.Sort(acks)
		l.commit = max(l.fsync, acks[majority-1])
	}
	return l
}

func (t *latencyTracker) handlePing(from paxos.Address, p ping, members paxos.Addresses) {
	t.outbox.sendIfSupported(from, func(frame []byte) []byte {
		return appendPong(frame, p.seq, t.localLatency(members))
	})
}

func (t *latencyTracker) handlePong(from paxos.Address, p pong) {
	if p.seq == t.pingSeq {
		t.peers[from] = peerLatency{p.latency, t.now.Sub(t.pingedAt), p.seq}
	}
}

// tick pings the peers when that is due. If this node leads and a peer has been much faster for
// several rounds, tick returns that peer; otherwise 0.
func (t *latencyTracker) tick(members paxos.Addresses, leading bool) (faster paxos.Address) {
	if t.now.Sub(t.pingedAt) < t.scaled(pingInterval) {
		return 0
	}
	t.slowRounds++
	local, best := t.localLatency(members).commit, t.fastestPeer(members)
	remote := t.peers[best].commit
	if !leading || remote == 0 || local < t.scaled(slowLeaderFloor) || local < slowLeaderFactor*remote {
		t.slowRounds = 0
	}
	if t.slowRounds >= slowLeaderRounds {
		t.slowRounds, faster = 0, best
		t.log.Info("transferring leadership to a faster member", "to", best.String(), "here", local, "there", remote)
	}
	t.pingSeq++
	t.pingedAt = t.now
	for _, a := range members.List() {
		if a != t.self {
			t.outbox.sendIfSupported(a, func(frame []byte) []byte { return appendPing(frame, t.pingSeq) })
		}
	}
	return faster
}

// fastestPeer returns the responsive candidate with the lowest known commit latency, or 0.
func (t *latencyTracker) fastestPeer(candidates paxos.Addresses) (best paxos.Address) {
	for _, a := range candidates.List() {
		if a == t.self || !t.isResponsive(a) {
			continue
		}
		if commit := t.peers[a].commit; best == 0 ||
			commit > 0 && (t.peers[best].commit == 0 || commit < t.peers[best].commit) {
			best = a
		}
	}
	return best
}

// isResponsive reports whether a peer has answered one of the last two pings.
func (t *latencyTracker) isResponsive(peer paxos.Address) bool {
	return t.peers[peer].pongSeq != 0 && t.peers[peer].pongSeq+1 >= t.pingSeq
}

// windowedMin is the minimum of the recent samples of a duration. Unrelated work only lengthens a
// sample, so the minimum is the best estimate.
type windowedMin struct {
	current, previous time.Duration // minimum of each window; 0 if it is empty
	samples           int
}

// add records a sample. The estimate covers between window and 2*window samples.
func (w *windowedMin) add(d time.Duration, window int) {
	d = max(d, 1)
	if w.current == 0 || d < w.current {
		w.current = d
	}
	if w.samples++; w.samples == window {
		*w = windowedMin{previous: w.current}
	}
}

func (w *windowedMin) get() time.Duration {
	if w.current == 0 || w.previous != 0 && w.previous < w.current {
		return w.previous
	}
	return w.current
}
