package leadership

import (
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/paxos"
)

// LatencyTracker compares the members' disks and links, so that a much slower member does not
// remain the leader. Each member estimates its commit latency: how long a majority would take to
// sync a proposal if that member led. It reports the estimate in its responses to pings, and the
// leader compares it with its own.
//
// Gain: beside a leader whose fsync takes 20 ms, a write takes 1 ms instead of 20 in virtual time;
// see TestLeaderWithASlowDiskOrLinkMakesWay.
type LatencyTracker struct {
	env    *base.Env
	health func(paxos.NodeID) peers.Health

	fsync      base.WindowedMin
	meanFsync  movingAverage
	smallFsync movingAverage // the mean of the fsyncs that had little to write
	comparedAt time.Time
	slowRounds int // consecutive comparisons in which this leader was much slower than a peer
}

// A movingAverage starts as the plain mean of its samples. If it started at zero, that of small
// fsyncs would stay too low under a load that has only large ones.
type movingAverage struct {
	value   time.Duration
	samples int
}

func (a *movingAverage) add(d time.Duration) {
	const span = 8 // samples
	a.samples = min(a.samples+1, span)
	a.value += (d - a.value) / time.Duration(a.samples)
}

const (
	// A leader steps aside if its commit latency is at least slowLeaderFloor, and slowLeaderFactor
	// times a peer's, for slowLeaderRounds comparisons in a row.
	slowLeaderFloor  = paxos.LeaderTimeout / 20
	slowLeaderFactor = 4
	slowLeaderRounds = 5

	// responseTimeout is how long a follower relies on a response. One lost ping is excused.
	responseTimeout = 2 * base.GreetingInterval
)

// NewLatencyTracker returns a LatencyTracker. health returns what is known of a peer.
func NewLatencyTracker(env *base.Env, health func(paxos.NodeID) peers.Health) *LatencyTracker {
	return &LatencyTracker{env: env, health: health}
}

// RecordFsync takes the duration of an fsync of the log, and whether it had little to write.
func (t *LatencyTracker) RecordFsync(d time.Duration, isSmall bool) {
	t.fsync.Add(d, 16)
	d = min(d, t.env.Scaled(paxos.LeaderTimeout/2)) // one fsync that hangs says nothing about the next
	t.meanFsync.add(d)
	if isSmall {
		t.smallFsync.add(d)
	}
}

// MeanFsync returns a moving average of the recorded fsyncs.
func (t *LatencyTracker) MeanFsync() time.Duration { return t.meanFsync.value }

// IdleFsync returns the part of MeanFsync that the disk would also need without load.
func (t *LatencyTracker) IdleFsync() time.Duration { return min(t.smallFsync.value, t.meanFsync.value) }

// LocalLatency estimates this member's latency in a cluster of the given members. waits is a count:
// each ping is assumed to have waited for so many fsyncs at each end, which are not the link's
// delay.
func (t *LatencyTracker) LocalLatency(members paxos.Addresses, waits time.Duration) peermsg.Latency {
	l := peermsg.Latency{Fsync: t.fsync.Get()}
	var acks []time.Duration
	for _, a := range members.List() {
		switch p := t.health(a); {
		case a == t.env.Self:
			acks = append(acks, l.Fsync)
		case !t.isResponsive(a):
		case p.Latency.Fsync == 0:
			return l // it has measured no fsync yet, so it may be as fast or as slow as any
		default:
			link := max(0, p.LinkDelay-waits*(l.Fsync+p.Latency.Fsync))
			acks = append(acks, link+p.Latency.Fsync)
		}
	}

	if majority := members.Len()/2 + 1; len(acks) >= majority {
		slices.Sort(acks)
		l.Commit = max(l.Fsync, acks[majority-1])
	}
	return l
}

// diskWait returns the mean wait for the load on the disk: half of the fsync that is in progress.
func (t *LatencyTracker) diskWait() time.Duration { return (t.MeanFsync() - t.IdleFsync()) / 2 }

// Report returns the latency to tell the peers. A follower claims no less than its diskWait.
// Otherwise one small write would make it seem faster than a leader with the same disk. The leader
// leaves the load out, because the members derive their limits on bytes in flight from its figure.
func (t *LatencyTracker) Report(members paxos.Addresses, leading bool) peermsg.Latency {
	l := t.LocalLatency(members, 0)
	if !leading && l.Commit > 0 {
		l.Commit = max(l.Commit, t.diskWait())
	}
	return l
}

// isComparisonDue reports whether the followers' estimates may have changed since the last round.
func (t *LatencyTracker) isComparisonDue() bool {
	return t.env.Since(t.comparedAt) >= t.env.Scaled(base.GreetingInterval)
}

// compare runs one round. It returns a candidate that has been much faster than this leader for
// several rounds, or 0.
func (t *LatencyTracker) compare(members, candidates paxos.Addresses, leading bool) (faster paxos.NodeID) {
	t.comparedAt = t.env.Now

	// The leader is busiest, so it compares its best case with the worst case that peers report.
	best := t.fastestPeer(candidates)
	local, remote := t.LocalLatency(members, 2).Commit, t.commitLatency(best)
	isSlow := local >= max(t.env.Scaled(slowLeaderFloor), slowLeaderFactor*t.health(best).Latency.Fsync)
	muchSlower := isSlow && remote > 0 && max(local, t.diskWait()) >= slowLeaderFactor*remote
	t.slowRounds++
	if !leading || !muchSlower {
		t.slowRounds = 0
	}
	if t.slowRounds < slowLeaderRounds {
		return 0
	}

	t.slowRounds = 0
	t.env.Log.Info("transferring leadership to a faster member", "to", best.String(), "here", local, "there", remote)
	return best
}

func (t *LatencyTracker) commitLatency(peer paxos.NodeID) time.Duration {
	return t.health(peer).Latency.Commit
}

// fastestPeer returns the responsive candidate with the lowest known commit latency, or 0.
func (t *LatencyTracker) fastestPeer(candidates paxos.Addresses) (best paxos.NodeID) {
	for _, a := range candidates.List() {
		commit, bestCommit := t.commitLatency(a), t.commitLatency(best)
		faster := commit > 0 && (bestCommit == 0 || commit < bestCommit)
		if t.isResponsive(a) && (best == 0 || faster) {
			best = a
		}
	}
	return best
}

// isResponsive reports whether a peer's figures are recent.
func (t *LatencyTracker) isResponsive(peer paxos.NodeID) bool {
	return t.env.Since(t.health(peer).AliveAt) < t.env.Scaled(responseTimeout)
}
