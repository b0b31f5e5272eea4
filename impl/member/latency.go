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

// latencyTracker compares the members' disks and links, as the probes report them, so that a much
// slower member does not remain the leader.
//
// Gain: beside a leader whose fsync takes 20 ms, a write takes 1 ms instead of 20 in virtual time;
// see TestLeaderWithASlowDiskOrLinkMakesWay.
type latencyTracker struct {
	*nodeContext
	peers *peerMonitor

	fsync      windowedMin
	comparedAt time.Time
	slowRounds int // consecutive comparisons in which this leader was much slower than a peer
}

const (
	// A leader steps aside if its commit latency is at least slowLeaderFloor, and slowLeaderFactor
	// times a peer's, for slowLeaderRounds comparisons in a row.
	slowLeaderFloor  = paxos.LeaderTimeout / 20
	slowLeaderFactor = 4
	slowLeaderRounds = 5
)

func (t *latencyTracker) recordFsync(d time.Duration) { t.fsync.add(d, 16) }

// localLatency estimates this member's latency in a cluster of the given members. It assumes that
// each ping has waited for so many fsyncs at each end.
func (t *latencyTracker) localLatency(members paxos.Addresses, waits time.Duration) writeLatency {
	l := writeLatency{fsync: t.fsync.get()}
	var acks []time.Duration
	for _, a := range members.List() {
		switch p := &t.peers.peers[a]; {
		case a == t.self:
			acks = append(acks, l.fsync)
		case !t.isResponsive(a):
		case p.latency.fsync == 0:
			return l // an earlier release, which may be as fast or as slow as any
		default:
			link := max(0, p.linkDelay.get()-waits*(l.fsync+p.latency.fsync))
			acks = append(acks, link+p.latency.fsync)
		}
	}

	if majority := members.Len()/2 + 1; len(acks) >= majority {
		slices.Sort(acks)
		l.commit = max(l.fsync, acks[majority-1])
	}
	return l
}

// tick returns a peer that has been much faster than this leader for several rounds, or 0.
func (t *latencyTracker) tick(members paxos.Addresses, leading bool) (faster paxos.Address) {
	// The followers' estimates change no more often than this.
	if t.now.Sub(t.comparedAt) < t.scaled(greetingInterval) {
		return 0
	}
	t.comparedAt = t.now

	// The leader is busiest, so it compares its best case with the worst case that peers report.
	best := t.fastestPeer(members)
	local, remote := t.localLatency(members, 2).commit, t.commitLatency(best)
	muchSlower := remote > 0 && local >= max(t.scaled(slowLeaderFloor), slowLeaderFactor*remote)
	t.slowRounds++
	if !leading || !muchSlower {
		t.slowRounds = 0
	}
	if t.slowRounds < slowLeaderRounds {
		return 0
	}

	t.slowRounds = 0
	t.log.Info("transferring leadership to a faster member", "to", best.String(), "here", local, "there", remote)
	return best
}

func (t *latencyTracker) commitLatency(peer paxos.Address) time.Duration {
	return t.peers.peers[peer].latency.commit
}

// fastestPeer returns the responsive candidate with the lowest known commit latency, or 0.
func (t *latencyTracker) fastestPeer(candidates paxos.Addresses) (best paxos.Address) {
	for _, a := range candidates.List() {
		commit, bestCommit := t.commitLatency(a), t.commitLatency(best)
		faster := commit > 0 && (bestCommit == 0 || commit < bestCommit)
		if t.isResponsive(a) && (best == 0 || faster) {
			best = a
		}
	}
	return best
}

// isResponsive reports whether a peer's figures are recent. One lost probe is excused.
func (t *latencyTracker) isResponsive(peer paxos.Address) bool {
	return t.now.Sub(t.peers.peers[peer].aliveAt) < t.scaled(2*greetingInterval)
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
	w.samples++
	if w.samples == window {
		*w = windowedMin{previous: w.current}
	}
}

func (w *windowedMin) get() time.Duration {
	if w.current == 0 || w.previous != 0 && w.previous < w.current {
		return w.previous
	}
	return w.current
}
