package membership

import (
	"fmt"
	"math"
	"slices"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Tracker tracks the cluster's members as of the last applied slot. A member's vote belongs to one
// data directory, its disk. Each paxos.Voter gives the vote to a disk from some slot on, or to disk
// 0 if the member leaves. A change takes effect some slots after it is decided, hence future
// members.
//
// Invariant: it is a cache of the Replica's Voters, refreshed at the end of each turn, and may lag
// the cluster by any amount. Whoever needs the current members must first pass a reads.Barrier.
type Tracker struct {
	env      *base.Env
	announce func(paxos.Addresses)

	voters    paxos.Voters    // the Replica's, at the last refresh
	stable    bool            // no change is waiting to take effect
	all       paxos.Addresses // current and future members
	current   []paxos.NodeID
	effective paxos.Voters // votes that count now or later
	removed   bool         // this node is no longer a member
	stage     paxos.Stage  // the stage of this node's disk; a peer may report it before the log does
}

// NewTracker returns a Tracker that knows no members. It calls announce with the current and future
// members whenever they change.
func NewTracker(env *base.Env, announce func(paxos.Addresses)) *Tracker {
	return &Tracker{env: env, announce: announce}
}

// IsRemoved reports whether this node's disk has lost its vote for good.
func (s *Tracker) IsRemoved() bool { return s.stage >= paxos.StageRemoved }

// IsSuperseded reports whether that vote was given to a later disk of this node.
func (s *Tracker) IsSuperseded() bool { return s.stage == paxos.StageSuperseded }

// Current returns the members. The caller must not modify the result.
func (s *Tracker) Current() []paxos.NodeID { return s.current }

// CurrentAndFuture returns the members, and those whose addition has yet to take effect.
func (s *Tracker) CurrentAndFuture() paxos.Addresses { return s.all }

// Stats describe a Tracker. Its slices are never modified.
type Stats struct {
	Voters   paxos.Voters // the votes that count now or later
	History  paxos.Voters // the same, with the past entries
	Unlisted bool         // this node has voted, and the log no longer lists it as a member
}

// Stats returns the current statistics.
func (s *Tracker) Stats() Stats {
	return Stats{Voters: s.effective, History: s.voters, Unlisted: s.removed}
}

// Refresh catches up with the membership changes that the node has applied, and announces new
// members. It reports whether anything may have changed.
func (s *Tracker) Refresh(node *base.Node) bool {
	r := node.Replica
	if r == nil || s.stable && slices.Equal(s.voters, r.Voters) {
		return false
	}

	s.voters = slices.Clone(r.Voters)
	s.stable = !slices.ContainsFunc(s.voters, func(v paxos.Voter) bool { return v.From > r.Slot })
	s.current = s.voters.Members(r.Slot).List()
	s.effective = EffectiveVoters(s.voters, r.Slot)
	before := s.all
	s.all = s.voters.MembersFrom(r.Slot)
	if s.all != before {
		s.env.Log.Info("membership changed", "now", fmt.Sprint(s.current),
			"soon", s.voters.Members(math.MaxUint64).String())
		s.announce(s.all)
	}

	s.removed = node.Acceptor != nil && !s.all.Has(s.env.Self)
	return true
}

// AdvanceStage records that this node's disk has reached at least the given stage, and reports
// whether that is new.
func (s *Tracker) AdvanceStage(stage paxos.Stage, disk paxos.DiskID) bool {
	if stage <= s.stage {
		return false
	}
	s.stage = stage
	s.env.Log.Info(stageMessages[stage], "disk", fmt.Sprintf("%x", uint64(disk)))
	return true
}

var stageMessages = [...]string{
	paxos.StageLearner: "no vote yet: unless it is a learner, the node requests one when it has caught up",
	paxos.StageVoter:   "the node is a voter",
	paxos.StageRemoved: "removed from the cluster: " +
		"this process may exit once the request for its removal has succeeded",
	paxos.StageSuperseded: "no vote: it was given to a later data directory of this node",
}

// EffectiveVoters returns the votes that count in slot or later.
func EffectiveVoters(all paxos.Voters, slot paxos.Slot) (list paxos.Voters) {
	for i, v := range all {
		replaced := i+1 < len(all) && all[i+1].Address == v.Address && all[i+1].From <= slot
		removed := v.Disk == 0 && 0 < v.From && v.From <= slot
		if !replaced && !removed {
			list = append(list, v)
		}
	}
	return list
}
