package vectors

import (
	"slices"

	"multipaxos/checker/model"
)

// A stage is a part of the protocol. Its vectors need no later one.
type stage int

const (
	acceptor stage = iota
	leader
	replica
	restart
	checkpoints
	reads
	membership
)

var stageNames = [...]string{
	"1-acceptor", "2-leader", "3-replica", "4-restart", "5-checkpoints", "6-reads", "7-membership",
}

// firstStage returns the stage that introduces an operator, or the handler of a message.
func firstStage(name string) stage {
	switch name {
	case "Prepare", "Accept":
		return acceptor
	case "Propose", "Promise", "Accepted", "Preempted",
		"ScoutSendPrepare", "CommanderSendAccept", "ReplicaCampaign", "LeaderSendActive", "LeaderRepeatDecisions":
		return leader
	case "Decision", "Active",
		"NodeInvoke", "RequesterSendInvoke", "Cancel", "ReplicaFollowNext", "ReplicaAskMissing", "ReplicaFillGap":
		return replica
	case "StartedNode":
		return restart
	case "Welcome", "ReplicaWriteCheckpoint":
		return checkpoints
	case "Ask", "Told", "ReplicaRead", "ReplicaAskAhead", "ReplicaSendAsk":
		return reads
	}
	return membership
}

// stage returns the last stage that a port needs for s.
func (s *step) stage() stage {
	cause, m := s.cause(), s.message()
	first := firstStage(cause)
	last := first
	need := func(feature stage, used bool) {
		if used {
			last = max(last, feature)
		}
	}

	need(membership, !s.pre.Acceptor.Running)
	for _, sent := range s.post.Out {
		need(replica, sent.Type == model.Decision && m.Type != 0 && m.Type != model.Accepted) // catch-up
		need(checkpoints, sent.Type == model.Welcome)
	}
	if first == acceptor {
		return last // it reads neither voters nor sessions
	}
	for _, session := range s.post.Replica.Sessions {
		need(checkpoints, session.Value.Slot == 0) // some have expired
	}
	need(reads, cause == "ReplicaFillGap" && len(s.pre.Replica.Told) > 0)
	need(reads, slices.ContainsFunc(s.post.Answers, func(a model.Answer) bool { return a.ClientID == 0 }))
	need(membership, s.needsMembership(&m))
	return last
}

// needsMembership reports whether s may go wrong in a port that takes the initial members for the
// voters, ignores disks, and numbers its ballots consecutively.
func (s *step) needsMembership(m *model.Message) bool {
	before, after := &s.pre.Replica, &s.post.Replica
	voters, from := before.Voters, before.Slot
	if s.operator == "StartedNode" || s.operator == "ReplicaWriteCheckpoint" { // these replay the log
		voters, from = s.pre.Disk.State.Voters, s.pre.Disk.Slot
	}
	hasChanged := func(e model.Entry[[]model.Voter]) bool {
		return len(e.Value) != 1 || e.Value[0].Disk == 0 || e.Value[0].From != 0
	}
	isChange := func(e model.Entry[model.Proposal]) bool {
		return e.Value.ClientID == 0 && e.Value != model.NoopProposal
	}
	isOtherDisk := func(e model.Entry[model.Unused]) bool { return e.Value.Disk != model.LatestDisk(voters, e.Slot) }
	proposals := slices.Concat(before.Proposals, before.Decisions.From(from), after.Decisions.From(from),
		model.Table[model.Proposal]{{Value: m.Proposal}})

	return slices.ContainsFunc(slices.Concat(voters, after.Voters), hasChanged) ||
		slices.ContainsFunc(proposals, isChange) ||
		slices.ContainsFunc(before.Told, isOtherDisk) ||
		m.Disk != 0 && m.Disk != model.LatestDisk(voters, m.From) ||
		s.post.Leader.BallotNum.N >= model.BallotStride
}
