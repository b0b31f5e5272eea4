package leader

import (
	"fmt"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Tracker follows who leads. The node does not say: its Replica.Leader is only a route, the member
// that gets its proposals, and moves from one member to the next while nothing is decided. And an
// isolated Leader never steps down.
//
// The Tracker has two answers. The presumed leader, for which commands are meant, is usually the
// owner of the highest known ballot. The confirmed leader, which the member reports, has shown
// recently that it leads: by a heartbeat (paxos.Active) or, if it is this node, by a majority's
// responses.
//
// Invariants:
//   - Evidence expires by itself: Leads and Confirmed compare a deadline with the time.
//   - leadsUntil counts from when a probe was sent or the election began, not from when the
//     responses arrived. A delayed response cannot extend it beyond that.
type Tracker struct {
	env        *base.Env
	lastQuorum func(*base.Node) time.Time

	leader   paxos.NodeID // see Presumed
	isGuess  bool         // no ballot shows that leader leads or campaigns
	acceptAt time.Time    // when leader last asked this node for a vote
	streamAt time.Time    // when leader's last decision came, or zero; see WithholdsRequest

	heartbeat       paxos.Ballot // the ballot of the last accepted heartbeat, perhaps this node's
	heartbeatAt     time.Time
	announced       paxos.Slot // the first slot that the heartbeat's sender had not applied
	announcedBefore paxos.Slot // the previous such slot; the last heartbeat may overtake decisions
	joinedAt        time.Time  // when this process first had a Replica
	lag             lagTracker

	campaign   paxos.Ballot // the ballot of this node's last election
	campaignAt time.Time    // when that began; the promises are no older
	leadsUntil time.Time    // when the evidence of a majority expires; zero unless this node leads

	confirmed      paxos.NodeID // the last member known to lead
	confirmedUntil time.Time
	changes        uint64
	lossLogged     bool
	timeoutFactor  int // Replica.TimeoutFactor at the end of the last turn
}

// NewTracker returns a Tracker that knows no leader. lastQuorum returns the latest time at which a
// majority followed the node.
func NewTracker(env *base.Env, lastQuorum func(*base.Node) time.Time) *Tracker {
	return &Tracker{env: env, lastQuorum: lastQuorum}
}

// IsSelf reports whether the node follows itself.
func (t *Tracker) IsSelf() bool { return t.leader == t.env.Self }

// Leads reports whether this node leads, and has recently heard from a majority.
func (t *Tracker) Leads() bool { return t.env.Now.Before(t.leadsUntil) }

// HasLostQuorum reports whether this node's Leader is active, but has not recently heard from a
// majority. Its heartbeats would then keep the others from electing a leader that works.
func (t *Tracker) HasLostQuorum() bool { return !t.leadsUntil.IsZero() && !t.Leads() }

// WaitsWithLeader reports whether a Replica follows a live leader that has applied no more slots.
func (t *Tracker) WaitsWithLeader(r *paxos.Replica) bool {
	const interval = paxos.LeaderTimeout - paxos.FollowInterval // after which an idle Replica may stall
	return r.Leader == t.heartbeat.Leader && t.announcedBefore <= r.Slot && t.HeardWithin(t.env.Scaled(interval))
}

// IsAhead reports whether a Replica has applied more slots than the leader has recently announced.
func (t *Tracker) IsAhead(r *paxos.Replica) bool {
	return t.announced < r.Slot && t.HeardWithin(t.env.Scaled(paxos.LeaderTimeout))
}

// Presumed returns the member that leads or campaigns, as far as this one knows. It is 0 until the
// node has joined.
func (t *Tracker) Presumed() paxos.NodeID { return t.leader }

// Confirmed returns the member that has recently shown that it leads, or 0.
func (t *Tracker) Confirmed() paxos.NodeID {
	if t.env.Now.Before(t.confirmedUntil) {
		return t.confirmed
	}
	return 0
}

// IsInOffice reports whether the presumed leader has recently acted as one. If only its heartbeats
// are lost, its decisions still keep the others from electing another.
func (t *Tracker) IsInOffice() bool {
	timeout := t.env.Scaled(base.ContactTimeout)
	// A leader that is merely blocked sends its last Accept soon after its last heartbeat.
	losesHeartbeats := t.acceptAt.Sub(t.heartbeatAt) >= timeout
	return t.Confirmed() == t.leader || losesHeartbeats && t.env.Since(t.acceptAt) < timeout
}

// LastConfirmed returns the last member that has shown that it leads, however long ago, or 0.
func (t *Tracker) LastConfirmed() paxos.NodeID { return t.confirmed }

// Stats describe a Tracker.
type Stats struct {
	Changes    uint64    // how often another member has become the leader
	LeadsUntil time.Time // when Leads turns false, unless a majority responds again
}

// Stats returns the current statistics.
func (t *Tracker) Stats() Stats { return Stats{Changes: t.changes, LeadsUntil: t.leadsUntil} }

// HeardWithin reports whether a leader's heartbeat has arrived within d.
func (t *Tracker) HeardWithin(d time.Duration) bool { return t.env.Since(t.heartbeatAt) < d }

// IsSilentFor reports whether no leader has sent a heartbeat or an Accept for d.
func (t *Tracker) IsSilentFor(d time.Duration) bool {
	return !t.HeardWithin(d) && t.env.Since(t.acceptAt) >= d
}

// IsCaughtUp reports whether the replica keeps up with the leader. If there has been no leader for
// a while, nobody is known to be ahead.
func (t *Tracker) IsCaughtUp() bool {
	silence := t.env.Since(base.Latest(t.heartbeatAt, t.joinedAt))
	leaderless := !t.joinedAt.IsZero() && silence > t.env.Scaled(base.ContactTimeout)
	return t.lag.isSmall(t.env.Now, t.env.Scaled(paxos.LeaderTimeout)) || leaderless
}

// WithholdsRequest reports whether a message would make another member send decisions that are
// queued on the leader's link. Both copies would share this node's link, and leave it no room to
// catch up. Any Propose for a decided slot has that effect, even a request for a vote.
//
// The protocol cannot tell a queue from a loss, but the transport can: its data arrives in order, and
// heartbeats overtake that data. So while the leader's decisions arrive without a gap, the slots that
// it has announced are merely late. A gap ends the wait, and so does silence on either connection.
//
// The bottleneck may also be the leader's own link. Another member shows that by overtaking the
// leader's decisions: it brings this node more than halfway from them to the announced slot. That
// ends the wait too. If this node's link cannot carry both copies, the node falls back again.
func (t *Tracker) WithholdsRequest(to paxos.NodeID, message paxos.Message) bool {
	p, ok := message.(paxos.Propose)
	if !ok || to == t.leader || p.Slot >= t.announced {
		return false
	}
	isArriving := t.env.Since(t.streamAt) < t.env.Scaled(base.ContactTimeout)
	return isArriving && t.HeardWithin(t.env.Scaled(paxos.LeaderTimeout))
}

// ObserveMessage is called after the node has handled a message.
func (t *Tracker) ObserveMessage(node *base.Node, from paxos.NodeID, message paxos.Message) {
	if _, ok := message.(paxos.Accept); ok && from == t.leader {
		t.acceptAt = t.env.Now
	}
	if d, ok := message.(paxos.Decision); ok && from == t.leader {
		t.streamAt = time.Time{}
		isOvertaken := node.Replica.Slot > (d.Slot+t.announced)/2
		if d.Slot < node.Replica.Slot && !isOvertaken {
			t.streamAt = t.env.Now
		}
	}

	a, ok := message.(paxos.Active)
	// A deposed leader may still send heartbeats. They are no evidence that it leads.
	deposed := node.Acceptor != nil && a.BallotNum.Less(node.Acceptor.BallotNum)
	if !ok || node.Replica == nil || deposed {
		return
	}
	t.announcedBefore = t.announced
	t.heartbeat, t.heartbeatAt, t.announced = a.BallotNum, t.env.Now, a.Slot
	t.lag.observeHeartbeat(t.env.Now, a.Slot)
	if from != t.env.Self {
		t.confirm(a.BallotNum, t.env.Now.Add(t.env.Scaled(base.ContactTimeout)))
	}
}

// Update catches up with the node, and reports whether pending commands must be sent again.
func (t *Tracker) Update(node *base.Node) (resend bool) {
	highest := t.heartbeat
	if a := node.Acceptor; a != nil && highest.Less(a.BallotNum) {
		highest = a.BallotNum
	}

	// On slow links, a leader's Replica tries another route during each round. To follow it would
	// drop the peers' commands each time, just before they are decided.
	leadsSlowly := base.IsLeading(node) && node.Replica.TimeoutFactor() > 1

	leader, isGuess := highest.Leader, false
	if route := node.Replica.Leader; route == t.env.Self {
		leader = route
	} else if leader == 0 || leader == t.env.Self && !leadsSlowly {
		leader, isGuess = route, true
	}

	// A member that was only a guess may have ignored the commands, because it did not lead yet.
	resend = leader != t.leader || t.isGuess && !isGuess
	if resend {
		t.acceptAt, t.streamAt = time.Time{}, time.Time{}
	}
	t.leader, t.isGuess = leader, isGuess
	return resend
}

// CheckQuorum updates the evidence at the end of a turn. mayLead is false if this member must not
// report that it leads.
func (t *Tracker) CheckQuorum(node *base.Node, mayLead bool) {
	if node.Replica == nil {
		return
	}
	if t.joinedAt.IsZero() {
		t.joinedAt = t.env.Now
	}

	t.lag.observeApplied(t.env.Now, node.Replica.Slot)
	if l := node.Leader; l != nil && (l.Scout != nil || l.Active) && t.campaign != l.BallotNum {
		t.campaign, t.campaignAt = l.BallotNum, t.env.Now
	}

	if mayLead && base.IsLeading(node) {
		contact := base.Latest(t.lastQuorum(node), t.campaignAt)
		t.leadsUntil = base.Latest(t.leadsUntil, contact.Add(t.env.Scaled(base.ContactTimeout)))
		if t.Leads() {
			t.confirm(t.campaign, t.leadsUntil)
		}
	} else {
		t.leadsUntil = time.Time{}
	}

	if t.confirmed != 0 && t.Confirmed() == 0 && !t.lossLogged {
		t.lossLogged = true
		t.env.Log.Warn("no leader", "before", t.confirmed.String(), "reason", t.describeLoss())
	}
	t.logSlowElection(node.Replica.TimeoutFactor())
}

// logSlowElection warns whenever the node has given a ballot more time than the one before.
func (t *Tracker) logSlowElection(factor int) {
	if factor > max(t.timeoutFactor, 1) {
		timeout := t.env.Scaled(paxos.LeaderTimeout)
		t.env.Log.Warn("election timed out", "leader_timeout", timeout, "next_timeout", time.Duration(factor)*timeout,
			"remedy", "if links or disks are slow, raise leader_timeout (Options.LeaderTimeout) on all members")
	}
	t.timeoutFactor = factor
}

func (t *Tracker) describeLoss() string {
	if t.confirmed == t.env.Self {
		return "no contact with a majority"
	}
	return fmt.Sprintf("no heartbeat from %v", t.confirmed)
}

func (t *Tracker) confirm(b paxos.Ballot, until time.Time) {
	if b.Leader != t.confirmed || t.lossLogged {
		t.env.Log.Info("leader changed", "leader", b.Leader.String(), "before", t.confirmed.String(),
			"ballot", b.String())
	}
	if b.Leader != t.confirmed && t.confirmed != 0 {
		t.changes++
	}
	t.confirmed = b.Leader
	t.confirmedUntil = until
	t.lossLogged = false
}

// lagTracker measures how long the replica takes to reach the slot that a heartbeat announces.
type lagTracker struct {
	goal     paxos.Slot // 0 once it is reached
	goalAt   time.Time
	measured bool
	last     time.Duration
}

func (l *lagTracker) observeHeartbeat(now time.Time, slot paxos.Slot) {
	if l.goal == 0 {
		l.goal, l.goalAt = slot, now
	}
}

func (l *lagTracker) observeApplied(now time.Time, slot paxos.Slot) {
	if l.goal != 0 && slot >= l.goal {
		l.goal, l.measured, l.last = 0, true, now.Sub(l.goalAt)
	}
}

func (l *lagTracker) isSmall(now time.Time, limit time.Duration) bool {
	onTime := l.goal == 0 || now.Sub(l.goalAt) < limit
	return l.measured && l.last < limit && onTime
}
