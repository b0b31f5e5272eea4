package probe

import (
	"slices"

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

// Voters returns the members in a set that run on their latest disks, if they are a quorum of every
// slot that none of them has executed. Otherwise it returns the empty set.
//
// It goes by what these members know. Other nodes may have executed more, but if they cannot be
// reached, their slots must be decided again, each by the voters that it had.
func (c Cluster) Voters(set paxos.Addresses) (voters paxos.Addresses) {
	r := c.furthest(set)
	if r == nil {
		return 0
	}
	members := set & r.Voters.MembersFrom(r.Slot)
	for _, n := range c {
		if n != nil && members.Has(n.Self) && r.Voters.DiskOf(n.Self) == n.Disk {
			voters = voters.With(n.Self)
		}
	}
	if !r.Voters.IsQuorumFrom(voters, r.Slot) {
		return 0
	}
	return voters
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

// serves reports whether a set has a quorum and the caller, as a voter or as the given learner.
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
