package probe

import (
	"slices"

	"multipaxos/impl/internal/seats"
	"multipaxos/impl/paxos"
)

// A Cluster is a probe's view of the nodes of a run. It answers what no single node knows: who
// leads, which nodes form a majority that can serve a call, and whether all are at rest. A probe,
// which makes one call while some faults stay, needs that to aim its faults, and to tell whether
// its call must end.
//
// The nodes are indexed by their IDs. Element 0 is nil, and so is a node that is down.
type Cluster []*paxos.Node

// all returns the IDs of all nodes, which are the bits from 1 on.
func (c Cluster) all() paxos.Addresses { return 1<<len(c) - 2 }

func (c Cluster) running() (set paxos.Addresses) {
	for _, n := range c {
		if n != nil {
			set = set.With(n.Self)
		}
	}
	return set
}

// furthest returns the Replica of a set that has executed most, or nil if the set has none.
func (c Cluster) furthest(set paxos.Addresses) (r *paxos.Replica) {
	for _, n := range c {
		if n == nil || n.Replica == nil || !set.Has(n.Self) {
			continue
		}
		if r == nil || r.Slot < n.Replica.Slot {
			r = n.Replica
		}
	}
	return r
}

// isActive reports whether a node takes itself for the leader.
func (c Cluster) isActive(a paxos.NodeID) bool {
	return c[a] != nil && c[a].Leader != nil && c[a].Leader.Active
}

// leader returns the node that leads in the highest ballot, or 0.
func (c Cluster) leader() paxos.NodeID {
	var highest paxos.Ballot
	for _, n := range c {
		if n != nil && c.isActive(n.Self) && highest.Less(n.Leader.BallotNum) {
			highest = n.Leader.BallotNum
		}
	}
	return highest.Leader
}

// Voters returns the members in a set that run on their latest disks, if they are a majority of
// every slot that none of them has executed. Otherwise it returns the empty set. It counts by
// itself, because the protocol's own count may be the reason for a stuck call.
//
// It goes by what these members know. Other nodes may have executed more, but if they cannot be
// reached, their slots must be decided again, each by the voters that it had.
func (c Cluster) Voters(set paxos.Addresses) (voters paxos.Addresses) {
	r := c.furthest(set)
	if r == nil {
		return 0
	}
	members := set & seats.MembersFrom(r.Voters, r.Slot)
	for _, n := range c {
		if n != nil && members.Has(n.Self) && seats.LatestDisk(r.Voters, n.Self) == n.Disk {
			voters = voters.With(n.Self)
		}
	}
	if !seats.IsMajorityFrom(r.Voters, voters, r.Slot) {
		return 0
	}
	return voters
}

// LacksQuorum reports whether the voters of a set are a majority, but the protocol wants more of
// the members for some kind of quorum. That explains why the set is stuck, and does not excuse it.
// If no member is missing, the protocol's quorums explain nothing, and the result is false.
func (c Cluster) LacksQuorum(set paxos.Addresses) bool {
	voters := c.Voters(set)
	if voters == 0 {
		return false
	}
	r := c.furthest(set)
	return !seats.AreAllFrom(r.Voters, voters, r.Slot) && !HasQuorumsFrom(r.Voters, voters, r.Slot)
}

// HasQuorumsFrom reports whether the protocol takes a set for a quorum of every kind, in slot and
// in each later one.
func HasQuorumsFrom(v paxos.Voters, set paxos.Addresses, slot paxos.Slot) bool {
	for turn := range seats.Turns(v, slot) {
		if !v.IsQuorum(set, turn) || !v.HasQuorums(set, turn) {
			return false
		}
	}
	return true
}

// Majority returns the largest set of running nodes that all reach each other under the faults of
// s, the probe's last stage, and that can serve its caller. Nodes that flap (fail and return
// without end) are left out. It returns the empty set if there is none.
func (c Cluster) Majority(s *Stage) (largest paxos.Addresses) {
	running := c.running() &^ s.Flapping()
	for set := running; set != 0; set = (set - 1) & running { // each subset of running
		isInside := func(l Link) bool { return set.Has(l.From) && set.Has(l.To) }
		if set.Len() > largest.Len() && !slices.ContainsFunc(s.Cut, isInside) && c.serves(set, s.Caller(), s.Learner) {
			largest = set
		}
	}
	return largest
}

// serves reports whether a set has a majority and the caller, as a voter or as the given learner.
func (c Cluster) serves(set paxos.Addresses, caller, learner paxos.NodeID) bool {
	voters := c.Voters(set)
	if voters.Has(caller) {
		return true
	}
	return voters != 0 && caller == learner && set.Has(caller) && c.isLearner(caller)
}

// isLearner reports whether a node has joined, and has no vote.
func (c Cluster) isLearner(a paxos.NodeID) bool {
	return c[a] != nil && c[a].Replica != nil && c[a].Acceptor == nil
}

// IsSettled reports whether all nodes run, vote, follow one leader, and have nothing to do.
func (c Cluster) IsSettled() bool {
	leader := c.leader()
	if leader == 0 || c.Voters(c.all()) != c.all() {
		return false
	}
	slot, ballot := c[leader].Replica.Slot, c[leader].Leader.BallotNum
	return !slices.ContainsFunc(c[1:], func(n *paxos.Node) bool {
		r := n.Replica
		return n.Acceptor == nil || n.Acceptor.BallotNum != ballot || n.Acceptor.Accepted.Last() >= slot ||
			r.Leader != leader || r.Slot != slot || r.NextSlot > slot || r.TimeoutFactor() > 1
	})
}

// OnlyVotersRun reports whether every running node is a voter. Others get no heartbeats, and so
// keep proposing no-ops to learn what has been decided.
func (c Cluster) OnlyVotersRun() bool { return c.Voters(c.running()) == c.running() }
