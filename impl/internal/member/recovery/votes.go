package recovery

import (
	"slices"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// A restarted node may have forgotten votes, so its peers report theirs. This file casts the
// reported votes: it gives the node's Acceptor the Accept that caused each one.
//
// A node limits its backlog, the votes in slots that it has not executed. So a node that lags may
// have no room for the reported votes. It then stays out of all quorums, and casts them as it
// catches up. If it has caught up with their reporters, and still has no room, it exceeds its
// limit: only a leader could get the backlog decided, and the election may need this node. The
// excess is at most the reporters' own backlogs.

// A reportedVote is the Accept that caused a vote, and the members that have voted in its slot.
type reportedVote struct {
	accept paxos.Accept
	voters paxos.Addresses
}

// mergeVotes keeps the highest vote in each slot, as the Acceptor would.
func (r *Recoverer) mergeVotes(from paxos.NodeID, votes paxos.Slots[paxos.Vote]) {
	for slot, vote := range votes.All() {
		v, _ := r.reported.Get(slot)
		if v.accept.BallotNum.Less(vote.BallotNum) {
			v.accept = paxos.Accept{Slot: slot, BallotNum: vote.BallotNum, Proposal: vote.Proposal}
		}
		v.voters = v.voters.With(from)
		r.reported.Put(slot, v)
	}
}

// orderVotes puts the lowest ballot first: a higher one would make the Acceptor refuse the others.
func (r *Recoverer) orderVotes() {
	for slot, v := range r.reported.All() {
		v.voters |= base.Filter(r.reporters, func(a paxos.NodeID) bool { return r.reports[a].owed.has(slot) })
		r.uncast = append(r.uncast, v)
	}
	r.reported = paxos.Slots[reportedVote]{}
	slices.SortStableFunc(r.uncast, func(v, w reportedVote) int {
		switch a, b := v.accept.BallotNum, w.accept.BallotNum; {
		case a.Less(b):
			return -1
		case b.Less(a):
			return 1
		}
		return 0
	})
}

// castVotes casts the votes in order, up to the first that must wait for room.
func (r *Recoverer) castVotes(node *base.Node) {
	isAhead := func(a paxos.NodeID) bool { return r.reports[a].slot > node.Replica.Slot }
	for ; len(r.uncast) > 0; r.uncast = r.uncast[1:] {
		v := r.uncast[0]
		switch reporters := v.voters & r.reporters; {
		case !mayHaveForgotten(node, v.accept): // The node needs no such vote.
		case !r.config.LacksRoom(node, v.accept): // The backlog has room.
			r.config.Cast(v.accept)
		case base.Filter(reporters, isAhead) != 0: // Catching up with a reporter will make room.
			r.RecordDrop()
			return
		case reporters != 0: // Nothing will make room, so exceed the limit.
			r.config.Cast(v.accept)
		default: // No report that has the vote still counts, so give the vote up.
		}
		r.uncast[0] = reportedVote{}
	}
	r.uncast = nil
}

// mayHaveForgotten reports whether the node lacks a vote that it may have cast, and that may matter.
func mayHaveForgotten(node *base.Node, m paxos.Accept) bool {
	a, replica := node.Acceptor, node.Replica
	own, _ := a.Accepted.Get(m.Slot)
	return m.Slot >= replica.Slot && replica.Voters.Votes(node.Self, node.Disk, m.Slot) &&
		own.BallotNum.Less(m.BallotNum) && !m.BallotNum.Less(a.BallotNum)
}
