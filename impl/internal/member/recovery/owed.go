package recovery

import (
	"slices"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A restarted node waits for reports of its peers' votes, in case it has forgotten its own. A
// report may be large, so a summary that only names the votes arrives first. The peer then owes
// those votes. This file prolongs the wait for them, as long as data keeps arriving from that peer.
//
// The node waits only for votes that it may have forgotten, and that no other report has brought.
// If it waited for every report, one peer on a slow link would stop two fast ones.

const (
	owedPatience = time.Second // how long the peer may take for each transferStep bytes
	// maxOwedWait counts from the first contact with any peer. The report of a full backlog of
	// votes needs half that time at 10 Mbit/s. The limit is for a peer whose connection keeps
	// breaking before its report is complete.
	maxOwedWait = time.Minute
)

// owedVotes are the votes that a peer has named, until its report arrives.
type owedVotes struct {
	ranges     []peermsg.VoteRange
	progressAt time.Time // when the summary arrived, or the last transferStep bytes
	isGivenUp  bool
}

func (o *owedVotes) has(slot paxos.Slot) bool {
	return slices.ContainsFunc(o.ranges, func(v peermsg.VoteRange) bool { return v.First <= slot && slot <= v.Last })
}

// awaitsVotes reports whether the node needs the report of a peer, and the report may still come.
func (r *Recoverer) awaitsVotes(node *base.Node, a paxos.NodeID) bool {
	p := &r.reports[a]
	if p.owed.isGivenUp || !r.lacksVotesOf(node, a) {
		return false
	}

	if received, _ := r.config.Outbox.BulkReceived(a); received-p.received >= transferStep {
		p.received, p.owed.progressAt = received, r.env.Now
	}
	p.owed.isGivenUp = r.env.Since(p.owed.progressAt) >= owedPatience || r.env.Since(r.contactAt) >= maxOwedWait
	return !p.owed.isGivenUp && !r.config.Outbox.IsDisconnected(a)
}

// lacksVotesOf reports whether a peer has named a vote that the node may have forgotten, and that no
// report has brought.
func (r *Recoverer) lacksVotesOf(node *base.Node, a paxos.NodeID) bool {
	for _, v := range r.reports[a].owed.ranges {
		for slot := max(v.First, node.Replica.Slot); slot <= v.Last; slot++ {
			brought, _ := r.reported.Get(slot)
			named := paxos.Accept{Slot: slot, BallotNum: v.BallotNum}
			if brought.accept.BallotNum.Less(v.BallotNum) && mayHaveForgotten(node, named) {
				return true
			}
		}
	}
	return false
}
