package router

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// observeOlderPeers finds the peers of release 9 or older, which neither report deadlines nor act on
// them.
func (r *Router) observeOlderPeers() {
	isOlder := func(_ paxos.NodeID, c peermsg.Condition) bool { return !c.KnowsDeadlines }
	older := r.peers.AliveSince(time.Time{}, isOlder)
	r.scheduler.SetOlderPeers(older)
	r.window.SetQuota(r.forwards() && (older.Has(r.route.hop) || older.Has(r.route.leader)))
}

// The rest is needed only if the leader runs release 5 or older, or the Network reports no
// versions. Such a leader does not list the commands that it holds. The follower then sends a
// peermsg.Marker behind its commands, and the response to that stands for an empty list.

// sendMarkerIfUnlisted sends a marker if the leader has sent no list for a while. oldest is when
// the oldest pending command was forwarded.
func (r *Router) sendMarkerIfUnlisted(oldest time.Time, timeout time.Duration) {
	unlisted := r.env.Since(base.Latest(oldest, r.listedAt)) > 2*timeout
	if unlisted && r.env.Since(r.markedAt) > timeout {
		r.markedAt = r.env.Now
		r.outbox.SendBulk(r.route.hop, peermsg.Marker(r.peers.PingNumber()))
	}
}

func (r *Router) handleMarker(id uint64) {
	if sentAt, ok := r.peers.SentAt(id); ok && r.listedAt.Before(sentAt) {
		r.repeatExcept(nil, sentAt.Add(-r.env.Scaled(paxos.FollowInterval)))
	}
}
