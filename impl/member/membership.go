package member

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"multipaxos/impl/paxos"
)

// Errors of membership changes.
var (
	// ErrRemoved means that this member has been removed from the cluster, or that its data
	// directory is superseded. It serves no requests.
	ErrRemoved = errors.New("this member was removed from the cluster: ask another one")
	// ErrNoMember means that the given node is not a member.
	ErrNoMember = errors.New("no such member")
	// ErrLastMember is returned by an attempt to remove the only member.
	ErrLastMember = errors.New("cannot remove the last member")
	// ErrFewVotes means that a removal was rejected because no majority of the remaining members
	// is running and has a vote, so the cluster would stop, or because most of them are
	// quarantined.
	ErrFewVotes = errors.New("the remaining members would have no quorum")
)

var errSuperseded = fmt.Errorf("%w (its vote was given to a later data directory)", ErrRemoved)

func notAMember(a paxos.Address, members paxos.Addresses) error {
	return fmt.Errorf("%w: %v is not one of %v", ErrNoMember, a, members)
}

// membership tracks the cluster's members as of the last applied slot.
//
// Invariant: it is a cache of the Replica's Voters, refreshed at the end of each turn, and may lag
// the cluster by any amount. Whoever needs the current members must first pass a readBarrier.
type membership struct {
	*nodeContext
	voters    paxos.Voters    // the Replica's, at the last refresh
	stable    bool            // no change is waiting to take effect
	all       paxos.Addresses // current and future members
	current   []paxos.Address
	effective paxos.Voters // votes that count now or later
	removed   bool         // this node is no longer a member
	tolerance *Tolerance   // as of the roster's last tick; nil if it must be computed again
	stage     paxos.Stage  // the stage of this node's disk; a peer may report it before the log does
}

// currentMembers returns the members in the node's first unapplied slot.
func currentMembers(node *paxos.Node) paxos.Addresses {
	if r := node.Replica; r != nil {
		return r.Voters.Members(r.Slot)
	}
	return 0
}

func (s *membership) isRemoved() bool                   { return s.stage >= paxos.StageRemoved }
func (s *membership) currentAndFuture() paxos.Addresses { return s.all }

// refresh catches up with the membership changes that the node has applied, and passes new members
// to the network. It reports whether anything may have changed.
func (s *membership) refresh(node *paxos.Node, network Network) bool {
	r := node.Replica
	if r == nil || s.stable && slices.Equal(s.voters, r.Voters) {
		return false
	}

	s.voters = slices.Clone(r.Voters)
	s.tolerance = nil
	s.stable = !slices.ContainsFunc(s.voters, func(v paxos.Voter) bool { return v.From > r.Slot })
	s.current = s.voters.Members(r.Slot).List()
	s.effective = effectiveVoters(s.voters, r.Slot)
	before := s.all
	s.all = s.voters.MembersFrom(r.Slot)
	if s.all != before {
		s.log.Info("membership changed", "now", fmt.Sprint(s.current),
			"soon", s.voters.Members(math.MaxUint64).String())
		if n, ok := network.(MembershipListener); ok {
			n.SetMembers(s.all)
		}
	}

	s.removed = node.Acceptor != nil && !s.all.Has(s.self)
	return true
}

var stageMessages = [...]string{
	paxos.StageLearner: "no vote yet: unless it is a learner, the node requests one when it has caught up",
	paxos.StageVoter:   "the node is a voter",
	paxos.StageRemoved: "removed from the cluster: " +
		"this process may exit once the request for its removal has succeeded",
	paxos.StageSuperseded: "no vote: it was given to a later data directory of this node",
}

// fillStatus requires Disk and Slot to be set already.
func (s *membership) fillStatus(status *Status) {
	status.Members = s.current
	status.Voters = s.effective
	status.Removed = s.removed
	status.Superseded = s.stage == paxos.StageSuperseded
	status.Votes = !status.Superseded && s.voters.Votes(s.self, status.Disk, status.Slot)
	status.Tolerance, status.history = s.tolerance, s.voters
}

// effectiveVoters returns the votes that count in slot or later.
func effectiveVoters(all paxos.Voters, slot paxos.Slot) (list paxos.Voters) {
	for i, v := range all {
		replaced := i+1 < len(all) && all[i+1].Address == v.Address && all[i+1].From <= slot
		removed := v.Disk == 0 && 0 < v.From && v.From <= slot
		if !replaced && !removed {
			list = append(list, v)
		}
	}
	return list
}
