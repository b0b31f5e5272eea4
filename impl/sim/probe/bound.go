package probe

import (
	"time"

	"multipaxos/impl/paxos"
)

// This file derives the bound of a call: how long a call at a connected majority may take, from the
// timers of package paxos. It is an argument that the probes test, not a proof. A probe makes one
// call while some faults stay. The argument uses these words:
//
//   - T is the leader timeout, and d the longest one-way delay.
//   - A trial is the time that the nodes give a new ballot to decide something.
//   - A node is stalled when it has seen no progress for that long. It yields if it lets others
//     campaign first, because its own ballot has failed.
//   - A node's route is the node to which it sends its commands. A relay is a route that does not
//     lead.
//   - A gap is a slot that a node waits for, but for which the leader has no proposal.
//
// A call waits for these things, at worst one after another:
//
//  1. The ballot on trial. It gets TimeoutFactor times T, and twice that from a node that yields.
//  2. Routes. A node that is not served tries the next one every 2T. If all links work, only the
//     current route and the nodes outside the majority can fail it. Otherwise it may have to go
//     around twice. A leader that hears nobody keeps idle nodes content until the first round has
//     made them all wait. And its successor may be out of reach too, but has a quorum, and so
//     reaches some node of the majority, which the second round finds.
//  3. Rivals. A node outside the majority may campaign without reaching a quorum. It then yields,
//     so each costs one election and one trial, which is twice as long as the one before.
//  4. An election. Nodes stall after T, and repeat that every T/4. A candidate waits up to T/20 for
//     each node. Stalled takes d, catching up 2d, and phase 1 another 2d.
//  5. A gap. The caller, a relay and the leader each notice it at their second CatchupTimeout. That
//     also covers a lost Accept or Propose, which is repeated sooner.
//  6. Rounds of work, its own included. Each takes a Propose, an Accept, an Accepted and a Decision,
//     and 2d more through a relay.
//
// A change of the voters may depose the leader, and so repeats 1 to 4.
//
// A candidate that crashed during its own ballot waits 3T/4 longer in step 4. The bound has no term
// for that delay, and relies on the slack in steps 1 and 2.
//
// Step 4 assumes that the first ballot of a connected node succeeds. Its acceptors stall 3T/4 after
// their promise at the earliest, and see a decision after 5d: Promise, Active, and the last three
// messages of a round. BoundedDelay leaves 2d more, for a command that has lost its slot. On slower
// links, trials must first grow. Calls still end up to maxDelay, where eight delays fill the
// longest trial, but who wins an election depends on the timers' phases.
//
// In a plain failover, nodes of an idle cluster with one leader stop, and nothing else happens.
// That leaves the election and one round. One route's timeout is added, which also covers a
// repeated message.
//
// There is no bound while a node flaps (fails and returns without end), since it can be a rival
// each time that it returns. Nor is there one at a learner, which gets no heartbeats, and has to
// ask for every decision.

// BoundedDelay is the longest one-way delay at which calls have a bound.
const BoundedDelay = paxos.LeaderTimeout / 10

// These repeat the protocol's constants, so that a change there does not move the bound unnoticed.
const (
	timeout      = paxos.LeaderTimeout
	tick         = timeout / 4            // how often a node repeats that it is stalled
	rankDelay    = timeout / 20           // how long a candidate waits for each node ahead of it
	routeTimeout = 2 * timeout            // how long a node tries one route
	gapTimeout   = 2 * (timeout * 6 / 10) // two CatchupTimeouts
	longestTrial = 8 * timeout            // the limit up to which trials grow
)

// patientTrials is how many of the longest trials a call without a bound may take. It is not
// derived, and only tells slow from stuck.
const patientTrials = 20

// A Situation has all that the time of a call may depend on.
type Situation struct {
	Delay   time.Duration // the longest one-way delay
	Trial   time.Duration // the longest trial at any node when the call is made
	Cut     bool          // some link is cut
	Nodes   int           // the size of the cluster
	Outside int           // nodes that are no voters of the connected majority
	Rivals  int           // running nodes that lack a link to that majority
	Changes int           // changes of the voters that some member of the majority has yet to complete
	Rounds  int           // rounds of work ahead of the call

	Failover  bool // it is a plain failover, or there is no fault
	Flaps     bool // some node flaps
	AtLearner bool // the caller has no vote
}

// isBounded reports whether Limit is a bound that follows from the timers.
func (s Situation) isBounded() bool { return s.Delay <= BoundedDelay && !s.Flaps && !s.AtLearner }

// Limit returns the time within which the call must end: its bound, or Patience if it has none.
func (s Situation) Limit() time.Duration {
	if !s.isBounded() {
		return s.Patience()
	}
	routes := 1 + s.Outside
	if s.Cut || s.Changes > 0 {
		routes = 2 * s.Nodes
	}
	election := timeout + tick + times(s.Nodes, rankDelay) + 5*s.Delay
	if s.Failover && s.Changes == 0 {
		return election + routeTimeout + times(1+s.Rounds, 6*s.Delay)
	}

	trial := min(s.Trial, longestTrial)
	findLeader := 2*trial + times(routes, routeTimeout) + election // steps 1, 2 and 4
	for range s.Rivals {                                           // step 3
		trial = min(2*trial, longestTrial)
		findLeader += election + trial
	}
	return times(1+s.Changes, findLeader) + 3*gapTimeout + times(1+s.Rounds, 6*s.Delay) // with steps 5 and 6
}

// Patience returns the time after which something without a bound counts as stuck. On slow links,
// each round may need an election of its own.
func (s Situation) Patience() time.Duration { return times(patientTrials+s.Rounds, longestTrial) }

func times(n int, d time.Duration) time.Duration { return time.Duration(n) * d }
