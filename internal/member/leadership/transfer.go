package leadership

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/leader"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/peers"
	"multipaxos/internal/member/proposer"
	"multipaxos/internal/member/reads"
)

// Transferer moves leadership to another member. Any node may campaign at any time, so the
// leader merely asks the target to do so.
//
// Acceptors make no promise to a candidate that lacks decisions, so the leader asks when none is in
// flight: one round trip earlier, it pauses proposals for a little over half a round trip. Half a
// round trip after asking, its proposals would be rejected, because the acceptors have promised the
// target's ballot. Reads would still learn of those slots and wait until the new leader has filled
// them one by one, so the old leader pauses a second time.
//
// Invariants:
//   - A transfer only delays proposals and starts elections, so no outcome affects safety.
//   - A target that is known to lag, to have no vote or to be quarantined is not asked.
//   - A request without a caller has a deadline, and there is at most one for each target.
//   - A transfer for the sake of a priority gives way to any other request.
type Transferer struct {
	chooser Chooser

	env      *base.Env
	outbox   Outbox
	leader   *leader.Tracker
	peers    *peers.Monitor
	pause    func(first, second proposer.Interval)
	catchUp  func(*reads.Barrier) bool
	campaign func()
	local    func() peermsg.Condition

	requests []*Request

	followerSlot paxos.Slot // a follower had applied the slots below this one at followerAt
	followerAt   time.Time
	committingAt time.Time // when the store's running commit began, or zero
}

// Outbox sends the messages that not all releases understand.
type Outbox interface {
	SupportsCurrentVersion(paxos.NodeID) bool
	SendIfSupported(paxos.NodeID, peermsg.Message) bool
}

// Config is what a Transferer needs.
type Config struct {
	Outbox  Outbox
	Latency *LatencyTracker
	Leader  *leader.Tracker
	Peers   *peers.Monitor

	// Priority is Options.Priority.
	Priority int
	// Pause holds back this node's proposals.
	Pause func(first, second proposer.Interval)
	// CatchUp is reads.Queue.CatchUp.
	CatchUp func(*reads.Barrier) bool
	// Campaign starts an election on this node.
	Campaign func()
	// Local returns this member's condition.
	Local func() peermsg.Condition
}

// NewTransferer returns a Transferer without requests.
func NewTransferer(env *base.Env, c Config) *Transferer {
	return &Transferer{env: env, outbox: c.Outbox, leader: c.Leader, peers: c.Peers,
		chooser: Chooser{env: env, peers: c.Peers, latency: c.Latency, priority: c.Priority},
		pause:   c.Pause, catchUp: c.CatchUp, campaign: c.Campaign, local: c.Local}
}

// A Request asks that a member become the leader.
type Request struct {
	Target paxos.NodeID // 0 leaves the choice to the leader, which then sets it
	Done   func(err error)

	anyPeer    bool      // the target is for the leader to choose
	byPriority bool      // the Chooser has named the target for its priority
	deadline   time.Time // zero if a caller is waiting
	obstacle   atomic.Pointer[string]

	barrier   reads.Barrier
	probedAt  time.Time // when the peers were asked whether they can lead
	startedAt time.Time // zero until the target is ready
	askAt     time.Time // when to ask the target next
}

const (
	// UnattendedTimeout ends a transfer for which no caller waits.
	UnattendedTimeout = 4 * paxos.LeaderTimeout
	successorTimeout  = 2 * paxos.LeaderTimeout // after which the leader chooses another successor

	// commitTimeout is how long a store's commit may take before the store counts as stuck.
	commitTimeout = 50 * paxos.LeaderTimeout
)

// Obstacle says why the transfer is taking long, or is empty. It is safe for concurrent use.
func (r *Request) Obstacle() string {
	if reason := r.obstacle.Load(); reason != nil {
		return *reason
	}
	return ""
}

// Chooser returns the component that decides who should lead.
func (t *Transferer) Chooser() *Chooser { return &t.chooser }

// Add starts a transfer for which a caller waits.
func (t *Transferer) Add(r *Request) {
	switch r.Target {
	case 0:
		t.chooser.observeLeader(t.leader.LastConfirmed()) // while this member still outranks its predecessor
		t.chooser.resign()
	case t.env.Self: // it may lead already, and would then not be asked
		t.chooser.observeRequestToLead()
	}

	t.cancelByPriority()
	r.anyPeer = r.Target == 0
	t.requests = append(t.requests, r)
}

// Cancel forgets a request whose caller has given up.
func (t *Transferer) Cancel(r *Request) { t.requests = base.Without(t.requests, r) }

// Pending returns the number of requests in progress.
func (t *Transferer) Pending() int { return len(t.requests) }

// AddUnattended starts a transfer for which no local caller waits. Target 0 means any peer.
func (t *Transferer) AddUnattended(target paxos.NodeID) {
	t.cancelByPriority()
	if !slices.ContainsFunc(t.requests, func(r *Request) bool { return r.Target == target }) {
		t.requests = append(t.requests, t.newUnattended(target))
	}
}

func (t *Transferer) newUnattended(target paxos.NodeID) *Request {
	return &Request{Target: target, anyPeer: target == 0, Done: func(error) {},
		deadline: t.env.Now.Add(t.env.Scaled(UnattendedTimeout))}
}

// followChooser starts the transfer that the Chooser recommends, if any.
func (t *Transferer) followChooser(node *paxos.Node) {
	t.chooser.observeLeader(t.leader.LastConfirmed())
	switch target, byPriority := t.chooser.choose(base.CurrentMembers(node), base.IsLeading(node)); {
	case target == 0:
	case !byPriority:
		t.AddUnattended(target)
	case len(t.requests) == 0:
		t.env.Log.Info("transferring leadership to a member of higher priority", "to", target.String())
		r := t.newUnattended(target)
		r.byPriority = true
		r.Done = func(error) {
			if t.leader.LastConfirmed() == t.env.Self { // otherwise observeLeader judges the target
				t.chooser.observeFailure(target)
			}
		}
		t.requests = append(t.requests, r)
	}
}

// cancelByPriority forgets a transfer for the sake of a priority. It would keep asking its target,
// and so undo another transfer.
func (t *Transferer) cancelByPriority() {
	t.requests = slices.DeleteFunc(t.requests, func(r *Request) bool { return r.byPriority })
}

// ReplaceLeader starts a transfer from another member to a third one, or else to this one. It
// reports whether any of them can lead.
func (t *Transferer) ReplaceLeader(node *paxos.Node) bool {
	others := base.CurrentMembers(node) &^ paxos.AddressesOf(t.leader.LastConfirmed())
	switch third := t.chooser.bestOf(t.peers.SuccessorsSince(t.peers.Recent()) & others); {
	case third != 0:
		t.AddUnattended(third)
	case t.local().CanLead:
		t.AddUnattended(t.env.Self)
	default:
		return false
	}
	return true
}

// HandleLeadRequest takes a peer's request that target should lead.
func (t *Transferer) HandleLeadRequest(node *paxos.Node, from, target paxos.NodeID) {
	t.env.Log.Info("leadership transfer requested", "by", from.String(), "to", target.String())
	if target == t.env.Self {
		t.sendLeadRequest(target, target)
	} else if base.IsLeading(node) && target <= paxos.MaxAddress {
		t.AddUnattended(target)
	}
}

// ObserveWaitingFollower takes the condition of a follower whose commands this member holds. Only
// the leader responds to commands, so if its state machine alone is stuck, it must make way.
func (t *Transferer) ObserveWaitingFollower(node *paxos.Node, from paxos.NodeID, c peermsg.Condition) {
	committing := !t.committingAt.IsZero() && t.env.Since(t.committingAt) < t.env.Scaled(commitTimeout)
	switch {
	case !base.IsLeading(node) || !c.CanLead:
	case node.Replica.Slot >= t.followerSlot, committing:
		t.followerSlot, t.followerAt = c.Recoverable, t.env.Now
	case c.Recoverable >= t.followerSlot && t.env.Since(t.followerAt) > t.env.Scaled(base.ContactTimeout):
		t.env.Log.Info("transferring leadership: the state machine lags behind that of a follower", "to", from.String())
		t.followerAt = t.env.Now
		t.AddUnattended(from)
	}
}

// SetCommitting is called when a commit of this member's store begins and when it ends. A commit
// pauses the state machine, but is no reason to make way: the next leader's store commits too.
func (t *Transferer) SetCommitting(committing bool) {
	t.committingAt = time.Time{}
	if committing {
		t.committingAt = t.env.Now
	}
}

// Tick advances all transfers.
func (t *Transferer) Tick(node *paxos.Node) {
	if node.Replica == nil {
		return
	}
	t.followChooser(node)

	t.CompleteRequests(node)
	for _, r := range t.requests {
		t.peers.KeepProbing()
		overdue := !r.startedAt.IsZero() && t.env.Since(r.startedAt) > t.env.Scaled(successorTimeout)
		hasLeft := r.Target != 0 && !base.CurrentMembers(node).Has(r.Target)
		if r.anyPeer && (overdue || hasLeft) {
			t.chooser.observeFailure(r.Target)
			r.Target = 0
			r.probedAt = time.Time{}
			r.startedAt = time.Time{}
		}
		if r.Target == 0 {
			t.chooseSuccessor(r, base.CurrentMembers(node))
		}
		switch {
		case r.Target == 0, r.Target > paxos.MaxAddress, !base.CurrentMembers(node).Has(r.Target):
			// The target may have left meanwhile. A deadline in the past would make the loop spin.
			r.askAt = t.env.Now.Add(t.env.Scaled(paxos.LeaderTimeout))
		case r.startedAt.IsZero():
			if t.isReady(r) {
				t.startTransfer(node.Replica.Leader, r)
			}
		case !t.env.Now.Before(r.askAt):
			r.askAt = t.env.Now.Add(t.env.Scaled(paxos.LeaderTimeout))
			if t.isReady(r) {
				t.sendLeadRequest(r.Target, r.Target)
			}
		}
	}
}

// chooseSuccessor picks a peer that has just confirmed that it can lead. It waits a little for the
// best one.
func (t *Transferer) chooseSuccessor(r *Request, members paxos.Addresses) {
	if r.probedAt.IsZero() {
		r.probedAt = t.peers.ProbeNow()
	}

	ready := t.peers.SuccessorsSince(r.probedAt) & members
	if ready == 0 {
		return
	}

	best, ideal := t.chooser.bestOf(ready), t.chooser.bestOf(members)
	if best == 0 {
		best = ready.List()[0]
	}
	if ideal == 0 || ideal == best || t.env.Since(r.probedAt) >= t.env.Scaled(base.ProbeInterval/2) {
		r.Target = best
	}
}

// isReady reports whether the target may be asked to lead. A candidate that lags cannot win, but
// its attempts disturb the leader. If nothing is known of the target, it decides that itself.
func (t *Transferer) isReady(r *Request) bool {
	c, known := t.conditionOf(r.Target)
	var obstacle string
	switch {
	case known && !c.CanLead:
		obstacle = fmt.Sprintf("%v is catching up, or has no vote yet", r.Target)
	case known:
		obstacle = fmt.Sprintf("%v has not won an election", r.Target)
	default:
		obstacle = fmt.Sprintf("%v has not responded", r.Target)
	}
	r.obstacle.Store(&obstacle)
	return !known || c.CanLead
}

func (t *Transferer) conditionOf(a paxos.NodeID) (c peermsg.Condition, known bool) {
	if a == t.env.Self {
		return t.local(), true
	}
	return t.peers.ConditionOf(a)
}

// startTransfer pauses proposals if this node leads, and otherwise passes the request to the
// leader.
func (t *Transferer) startTransfer(leader paxos.NodeID, r *Request) {
	r.startedAt = t.env.Now
	switch {
	case leader == t.env.Self && r.Target != leader:
		rtt := min(t.peers.Health(r.Target).RoundTrip, t.env.Scaled(paxos.LeaderTimeout/2))
		r.askAt = t.env.Now.Add(rtt)
		t.pause(proposer.Interval{From: t.env.Now, Until: t.env.Now.Add(rtt * 9 / 16)},
			proposer.Interval{From: r.askAt.Add(rtt / 2), Until: r.askAt.Add(2 * rtt)})
	case leader != r.Target && t.sendLeadRequest(leader, r.Target):
		r.askAt = t.env.Now.Add(t.env.Scaled(paxos.LeaderTimeout))
	default:
		r.askAt = t.env.Now
	}
}

// CompleteRequests completes the transfers that have succeeded, or cannot.
func (t *Transferer) CompleteRequests(node *paxos.Node) {
	t.requests = slices.DeleteFunc(t.requests, func(r *Request) bool {
		finished, err := t.checkOutcome(node, r)
		if finished {
			r.Done(err)
		}
		return finished
	})
}

// checkOutcome reports whether a transfer has finished, and the error if it failed.
func (t *Transferer) checkOutcome(node *paxos.Node, r *Request) (finished bool, err error) {
	members := base.CurrentMembers(node)
	probeExpired := !r.probedAt.IsZero() && t.env.Since(r.probedAt) > t.env.Scaled(base.ContactTimeout)
	// A leader campaigns again after a change of the membership. That is no transfer.
	keepsLeading := base.IsLeading(node) || t.leader.IsSelf() && t.leader.Confirmed() == t.env.Self
	thirdLeads := t.leader.LastConfirmed() != t.env.Self && t.leader.LastConfirmed() != r.Target
	switch {
	case node.Replica == nil:
		return false, nil
	case r.byPriority && (thirdLeads || !t.chooser.isOutrankedBy(r.Target)):
		return true, nil
	case !r.deadline.IsZero() && t.env.Now.After(r.deadline), r.Target == 0 && !keepsLeading:
		return true, nil
	case r.Target == 0 && members.Len() == 1:
		return true, base.ErrNoSuccessor
	case r.Target == 0 && probeExpired:
		return true, fmt.Errorf("%w: no peer responds and has caught up", base.ErrNoSuccessor)
	case r.Target == 0, r.anyPeer && !members.Has(r.Target): // Tick chooses a successor, or another one
		return false, nil
	case r.Target > paxos.MaxAddress || !members.Has(r.Target):
		// The target may have joined while this member lagged.
		return r.Target > paxos.MaxAddress || t.catchUp(&r.barrier), base.NotAMember(r.Target, members)
	}

	switch c, known := t.conditionOf(r.Target); {
	case known && c.Quarantined:
		return true, fmt.Errorf("%w: %v is quarantined", base.ErrNoSuccessor, r.Target)
	case r.Target == t.env.Self:
		return base.IsLeading(node) && t.leader.Leads(), nil
	case node.Replica.Leader == r.Target && t.leader.Confirmed() == r.Target:
		return true, nil
	case !r.anyPeer && !t.outbox.SupportsCurrentVersion(r.Target):
		return true, fmt.Errorf("%w: %v is not connected, or runs an older binary", base.ErrNoSuccessor, r.Target)
	}
	return false, nil
}

// sendLeadRequest tells a member that target should lead. It returns false if that member's binary
// does not support the request.
func (t *Transferer) sendLeadRequest(to, target paxos.NodeID) bool {
	if to != t.env.Self {
		return t.outbox.SendIfSupported(to, peermsg.LeadRequest{Target: target})
	}
	if t.local().CanLead {
		t.chooser.observeRequestToLead()
		t.campaign()
	}
	return true
}

// NextDeadline returns when Tick must be called, if that is before next. Requests that have not
// started wait for a probe's response, or for the node's next timer.
func (t *Transferer) NextDeadline(next time.Time) time.Time {
	for _, r := range t.requests {
		if !r.startedAt.IsZero() {
			next = base.Earliest(next, r.askAt)
		}
	}
	return next
}
