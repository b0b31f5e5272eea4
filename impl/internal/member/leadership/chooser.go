package leadership

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/paxos"
)

// Chooser decides who should lead. It ranks the members by priority, and those of equal priority by
// latency. Only the leader acts on the ranking, by a transfer; nobody campaigns because of it.
//
// A peer is eligible if it votes, keeps up, is not quarantined for a wrong state, responds to the
// leader, and reaches a majority itself. The best one takes over after a probation: a waiting time,
// for all of which it must stay eligible. Only a lag is excused, for up to minProbation at a time.
//
// A member may look healthy as a follower, and fail whenever it leads. Its probation therefore
// doubles each time that it does not take over when asked, or loses leadership within maxDelay.
// Making way for a higher priority is no failure, and neither is a graceful shutdown.
//
// Once faults and requests have ended and all members are eligible, these bounds hold, in leader
// timeouts. The simulator's property Priority checks the first and the third, and
// TestLongFailingPreferredMemberCostsLittle measures the second.
//  1. A member of the highest priority leads within 320, after at most two changes of the leader.
//     It stays the leader unless a member of equal priority is much faster. Without an earlier
//     failure or transfer, that takes about 25 and one change. If the member has resigned, the time
//     starts when it has its priority back.
//  2. A preferred member that keeps failing costs the cluster less than a tenth of its time, unless
//     it wins ordinary elections, which it would also do without a priority.
//  3. Priorities do not undo a requested transfer for 300, unless the target loses leadership. That
//     concerns the members that the target could reach when it was asked to lead, until they
//     restart. There may be no such override if the target has led already.
//
// Invariants:
//   - The Chooser names only a member that ranks above the leader, so it cannot pass leadership in
//     a circle. In particular, a slow leader never makes way for a member of lower priority.
//   - Every reason to pass over a member expires within maxDelay.
type Chooser struct {
	env     *base.Env
	peers   *peers.Monitor
	latency *LatencyTracker

	priority      int // Options.Priority
	resignedUntil time.Time

	candidates [paxos.MaxAddress + 1]candidate
	tenure     tenure
	reviewedAt time.Time
	pacedAt    time.Time    // see observePace
	preferred  paxos.NodeID // the best eligible member that outranks this leader, or 0
}

// A candidate is what the Chooser knows of a peer. The peer cannot keep its own record, since a
// crash would erase that.
type candidate struct {
	priority int // from its latest greeting
	failures int // failed transfers and short tenures since its last long one

	eligibleSince   time.Time // zero unless this member leads
	caughtUpAt      time.Time
	passedOverUntil time.Time // see observeRequestToLead

	slot       paxos.Slot // the peer last reported that it has stored the decisions below this slot
	keptPaceAt time.Time  // when slot last advanced to within maxPipelineLag of this leader
}

// A tenure is the time for which one member has led.
type tenure struct {
	leader  paxos.NodeID
	since   time.Time
	crashed bool // the leader has restarted without giving up its priority first
}

const (
	// A failure of the leader costs up to four leader timeouts. That is under a tenth of the
	// probation that follows it.
	minProbation = 25 * paxos.LeaderTimeout
	// maxDelay is the longest probation, the time for which a transfer overrides the priorities,
	// and the tenure after which a member's failures are forgotten.
	maxDelay    = 300 * paxos.LeaderTimeout
	maxFailures = 4 // with so many, the probation is maxDelay

	// maxPipelineLag is the lag, in slots, that load alone explains. On a full link, a decision
	// waits behind the Accept messages of all batches in flight, and the follower stores it with a
	// later vote.
	maxPipelineLag = 2 * base.MaxProposals
)

// Claim returns the priority that this member announces. That is 0 unless it reaches a majority,
// which the leader cannot see: the member's campaign would depose the leader, and then fail.
func (c *Chooser) Claim(node *base.Node) int {
	if c.priority == 0 || node.Replica == nil {
		return 0
	}
	reached := c.peers.VotersSince(c.env.Now.Add(-c.env.Scaled(responseTimeout)), node)
	if !node.Replica.Voters.IsQuorum(reached, node.Replica.Slot) {
		return 0
	}
	return c.priorityOf(c.env.Self)
}

// ObserveGreeting takes the priority that a peer announces.
func (c *Chooser) ObserveGreeting(from paxos.NodeID, priority int, restarted bool) {
	p := &c.candidates[from]
	if restarted {
		p.passedOverUntil = time.Time{} // the shutdown that a transfer has prepared is over
		if from == c.tenure.leader && p.priority > 0 {
			c.tenure.crashed = true
		}
	}
	if restarted || priority != p.priority {
		p.eligibleSince = time.Time{}
	}
	p.priority = priority
}

// Preferred returns the member to which this leader is going to transfer leadership because of its
// priority, and the time until then. It returns 0 if there is none.
func (c *Chooser) Preferred() (successor paxos.NodeID, in time.Duration) {
	p := &c.candidates[c.preferred]
	if c.preferred == 0 || p.eligibleSince.IsZero() {
		return 0, 0
	}
	due := base.Latest(c.probationEnd(p), p.passedOverUntil)
	return c.preferred, max(0, due.Sub(c.env.Now))
}

// choose returns the member to which this leader should transfer leadership now, or 0. byPriority
// is false if that member is merely faster.
func (c *Chooser) choose(members paxos.Addresses, leading bool) (successor paxos.NodeID, byPriority bool) {
	if !leading && c.preferred != 0 || c.env.Since(c.reviewedAt) >= c.env.Scaled(paxos.FollowInterval) {
		c.review(members, leading)
	}

	ranksFirst := leading && c.preferred == 0
	if c.latency.isComparisonDue() {
		equals := base.Filter(members, func(a paxos.NodeID) bool { return c.priorityOf(a) == c.priorityOf(c.env.Self) })
		if faster := c.latency.compare(members, equals, ranksFirst); faster != 0 {
			return faster, false
		}
	}

	if preferred, in := c.Preferred(); preferred != 0 && in == 0 {
		if condition, known := c.peers.ConditionOf(preferred); known && c.keepsUp(preferred, condition) {
			return preferred, true
		}
	}
	return 0, false
}

// observePace notes which voters advance close behind this leader.
func (c *Chooser) observePace(node *base.Node) {
	if !base.IsLeading(node) || c.env.Since(c.pacedAt) < c.env.Scaled(paxos.FollowInterval) {
		return
	}
	c.pacedAt = c.env.Now

	r := node.Replica
	for _, a := range base.CurrentMembers(node).List() {
		p := &c.candidates[a]
		condition, responds := c.peers.ConditionOf(a)
		votes := responds && condition.Disk == r.Voters.DiskOf(a) && r.Voters.Votes(a, condition.Disk, r.Slot)
		advanced := p.slot != 0 && condition.Recoverable > p.slot
		switch {
		case !votes || condition.Recoverable+maxPipelineLag < r.Slot:
			p.keptPaceAt = time.Time{}
		case advanced:
			p.keptPaceAt = c.env.Now
		}
		p.slot = condition.Recoverable
	}
}

// keepsUp reports whether a peer can lead, or would catch up if the leader paused its proposals.
func (c *Chooser) keepsUp(a paxos.NodeID, condition peermsg.Condition) bool {
	return condition.CanLead || !condition.Quarantined && c.candidates[a].keptPaceAt.After(c.peers.Recent())
}

// review updates which peers are eligible, and which of them is preferred.
func (c *Chooser) review(members paxos.Addresses, leading bool) {
	c.reviewedAt = c.env.Now

	var better paxos.Addresses
	for i := range c.candidates {
		a, p := paxos.NodeID(i), &c.candidates[i]
		if p.priority <= 0 {
			continue
		}

		switch condition, responds := c.peers.ConditionOf(a); {
		case !leading || !members.Has(a) || !responds || condition.Quarantined:
			p.eligibleSince = time.Time{}
		case c.keepsUp(a, condition):
			p.caughtUpAt = c.env.Now
			if p.eligibleSince.IsZero() {
				p.eligibleSince = c.env.Now
			}
		case c.env.Since(p.caughtUpAt) > c.env.Scaled(minProbation):
			// A shorter lag is excused, or a member whose store commits now and then would never lead.
			p.eligibleSince = time.Time{}
		}

		if !p.eligibleSince.IsZero() && c.isOutrankedBy(a) {
			better = better.With(a)
		}
	}

	// Among equals, a member that keeps failing must not stand in the way of the others.
	c.preferred = 0
	for _, a := range highest(better, c.priorityOf).List() {
		if c.preferred == 0 || c.probationEnd(&c.candidates[a]).Before(c.probationEnd(&c.candidates[c.preferred])) {
			c.preferred = a
		}
	}
}

// bestOf returns the responsive peer that should take over if the leader has to go, or 0. A member
// that has failed gets no credit for its priority until its probation is over.
func (c *Chooser) bestOf(candidates paxos.Addresses) paxos.NodeID {
	rank := func(a paxos.NodeID) int {
		p := &c.candidates[a]
		onProbation := p.eligibleSince.IsZero() || c.env.Now.Before(c.probationEnd(p))
		switch {
		case !c.latency.isResponsive(a):
			return -1
		case p.failures > 0 && onProbation:
			return 0
		}
		return p.priority
	}
	return c.latency.fastestPeer(highest(candidates, rank))
}

// highest returns the members that have the highest rank.
func highest(members paxos.Addresses, rank func(paxos.NodeID) int) (top paxos.Addresses) {
	var topRank int
	for _, a := range members.List() {
		switch r := rank(a); {
		case top == 0 || r > topRank:
			top, topRank = paxos.AddressesOf(a), r
		case r == topRank:
			top = top.With(a)
		}
	}
	return top
}

func (c *Chooser) priorityOf(a paxos.NodeID) int {
	switch {
	case a != c.env.Self:
		return c.candidates[a].priority
	case c.env.Now.Before(c.resignedUntil):
		return 0
	}
	return c.priority
}

func (c *Chooser) isOutrankedBy(a paxos.NodeID) bool {
	return c.priorityOf(a) > c.priorityOf(c.env.Self)
}

func (c *Chooser) probationEnd(p *candidate) time.Time {
	return p.eligibleSince.Add(c.env.Scaled(min(minProbation<<p.failures, maxDelay)))
}

// observeLeader takes the last member that has shown that it leads, and judges its predecessor.
func (c *Chooser) observeLeader(leader paxos.NodeID) {
	last := c.tenure
	if leader == last.leader {
		return
	}
	c.tenure = tenure{leader: leader, since: c.env.Now}

	// A leader that has resigned, or has made way for a higher priority, has not failed.
	priority := c.priorityOf(last.leader)
	lostEarly := priority > 0 && priority >= c.priorityOf(leader)
	switch {
	case c.env.Since(last.since) >= c.env.Scaled(maxDelay):
		c.candidates[last.leader].failures = 0
	case last.crashed || lostEarly:
		c.observeFailure(last.leader)
	}

	// A candidate that reaches only the leader deposes it, and the others never see its campaign. So
	// they suspect any running member that might have been asked to lead, but has not taken over.
	if last.leader == 0 || c.env.Since(last.since) < c.env.Scaled(minProbation) {
		return
	}
	for i := range c.candidates {
		a := paxos.NodeID(i)
		if c.priorityOf(a) > max(priority, c.priorityOf(leader)) && c.latency.isResponsive(a) {
			c.observeFailure(a)
		}
	}
}

// observeFailure starts a longer probation for a member that has not taken over, or not for long.
func (c *Chooser) observeFailure(a paxos.NodeID) {
	p := &c.candidates[a]
	p.failures = min(p.failures+1, maxFailures)
	p.eligibleSince = time.Time{}
}

// observeRequestToLead is called when this member is asked to lead. Whoever asks has passed over
// the running members of higher priority, perhaps because one of them is about to shut down. This
// member therefore does not hand leadership to those until they restart, or maxDelay has passed.
func (c *Chooser) observeRequestToLead() {
	c.resignedUntil = time.Time{}
	for i := range c.candidates {
		// Its present priority does not matter: a member that has resigned will claim it again.
		if a := paxos.NodeID(i); c.latency.isResponsive(a) {
			c.candidates[a].passedOverUntil = c.env.Now.Add(c.env.Scaled(maxDelay))
		}
	}
}

// resign gives up this member's priority for a while, because it is probably about to shut down.
// A follower resigns too, so that it is not made the leader while it finishes its requests.
func (c *Chooser) resign() { c.resignedUntil = c.env.Now.Add(c.env.Scaled(maxDelay)) }
