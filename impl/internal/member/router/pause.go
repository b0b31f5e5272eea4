package router

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// The leader sends the log to every follower. A follower that forwards commands also gets their
// outputs, that is, their results, over the same link. If the log alone fills the links, that
// follower falls ever further behind the majority. The leader then pauses: it proposes nothing for
// the time that those outputs take.
//
// A link's queue is measured as a time: how much longer a ping takes behind the data than past it.

const (
	// maxLag is how far a follower may be behind the majority. Less is within the noise of pings.
	maxLag = 50 * time.Millisecond
	// fsyncsPerPing is how many fsyncs may delay a ping on an empty link. A checkpoint has several.
	fsyncsPerPing = 4
	// maxIdle bounds the idle time of a pause, so that followers do not take the leader for
	// stalled.
	maxIdle = 200 * time.Millisecond
	// maxLinkQueue is a longer queue than the members' limits on bytes in flight allow. A longer
	// round trip is left from a fault.
	maxLinkQueue = 750 * time.Millisecond
	// peakProbes is about how many probes pause.peakQueue takes to fade. That outlasts a pause,
	// which empties the links.
	peakProbes = 8
	// catchUpFactor lets a follower gain on its lag, although the queue is only an estimate.
	catchUpFactor = 4
)

// A pause has the end of the current pause, and the measurements that decide on the next one.
//
// Invariant: the links are idle for at most twice their own queue, so a leader below its capacity
// does not pause. Nor does it for a follower that is dead or merely slow, which gets few outputs.
type pause struct {
	until     time.Time
	peakQueue time.Duration // the longest recent queue on the link that completes a majority

	// These count from the last pause.
	outputBytes [paxos.MaxAddress + 1]int // the outputs sent to each follower
	loggedBytes int                       // the commands proposed
	loggedFor   time.Duration             // the time that those commands took
	probedBytes int                       // loggedBytes as of probedAt
	probedAt    time.Time
}

// ObservePeers lets a leader measure its links, and pause if necessary. It is called about once for
// each round of pings, with the members and the mean duration of an fsync.
func (r *Router) ObservePeers(members paxos.Addresses, fsync time.Duration) {
	if !r.route.leads() {
		return
	}

	// The leader's commands wait for the link that completes a majority.
	isAlive := func(peer paxos.NodeID) bool { return r.monitor.Health(peer).AliveAt.After(r.monitor.Recent()) }
	followers := base.Filter(members&^paxos.AddressesOf(r.env.Self), isAlive).List()
	slices.SortStableFunc(followers, func(a, b paxos.NodeID) int {
		return cmp.Compare(r.outbox.BulkRoundTrip(a), r.outbox.BulkRoundTrip(b))
	})
	switch needed := members.Len() / 2; {
	case needed == 0:
		r.own.window.ObserveLinks(r.env.Now, 0)
	case needed <= len(followers):
		last := followers[needed-1]
		r.own.window.ObserveLinks(r.outbox.DrainedAt(last), r.outbox.BulkRoundTrip(last))
		r.peers.pauseForOutputs(last, fsync)
	}
}

// linkQueue returns how long data has recently waited for the link to a peer.
func (p *peerCommands) linkQueue(peer paxos.NodeID) time.Duration {
	return max(p.outbox.BulkRoundTrip(peer)-p.monitor.Health(peer).RoundTrip, 0)
}

// isLinkQueueCurrent reports whether linkQueue describes the data that is in flight now. An idle link
// is not pinged, so its last round trip may be that of a hiccup long ago.
func (p *peerCommands) isLinkQueueCurrent(peer paxos.NodeID) bool {
	age := p.env.Since(p.outbox.DrainedAt(peer))
	return age > 0 && age < p.outbox.BulkRoundTrip(peer)+maxLinkQueue
}

// pauseForOutputs begins a pause if a follower needs one. last is the follower that completes a
// majority. Its link must drain before the pause gains anything.
func (p *peerCommands) pauseForOutputs(last paxos.NodeID, fsync time.Duration) {
	queue := max(min(p.linkQueue(last), maxLinkQueue), p.pause.peakQueue-p.pause.peakQueue/peakProbes)
	p.pause.peakQueue = queue

	// Idle time must not count, or after a night the smallest output would seem to deserve a pause.
	if p.pause.loggedBytes != p.pause.probedBytes {
		p.pause.loggedFor += p.env.Since(base.Latest(p.pause.probedAt, p.env.Now.Add(-maxLinkQueue)))
	}
	p.pause.probedBytes, p.pause.probedAt = p.pause.loggedBytes, p.env.Now
	if p.env.NoLoadControl || p.env.Since(p.pause.until) <= queue {
		return
	}

	var idle time.Duration
	for peer := range paxos.MaxAddress + 1 {
		if !p.isLinkQueueCurrent(peer) {
			continue
		}
		lag := p.linkQueue(peer) - max(queue, fsyncsPerPing*fsync) // the majority has waited for fsyncs too
		share := min(catchUpFactor*float64(p.pause.outputBytes[peer])/float64(max(p.pause.loggedBytes, 1)), 1)
		if wanted := min(lag, 2*queue, maxIdle); lag > maxLag && share*float64(p.pause.loggedFor) >= float64(wanted) {
			idle = max(idle, wanted)
		}
	}
	if idle > 0 {
		p.pause = pause{until: p.env.Now.Add(queue + idle), peakQueue: queue, probedAt: p.env.Now}
	}
}

// NextDeadline returns the end of a pause, if that is before next.
func (r *Router) NextDeadline(next time.Time) time.Time {
	if r.env.Now.Before(r.peers.pause.until) {
		return base.Earliest(next, r.peers.pause.until)
	}
	return next
}
