package refine

// This file checks why Paxos is safe, and is meant to be read beside the roles of impl/paxos. The
// argument has two halves: an Acceptor tells the truth and keeps its word, and a node acts only on
// the word of a quorum. heard.go remembers what each node was told.
//
// No check here calls a handler of the specification or of the code. So the checks have two uses:
//
//   - A Validator finds a mistake that the code and the specification share, as soon as the mistake
//     leads to an unjustified step. The specification says which sets are quorums.
//   - An ArgumentChecker (recorded.go) checks code that differs from the specification. It assumes
//     no size of a quorum, and requires that the sets on which the code acts intersect.
//
// quorums.go has that difference: s.mayLead, s.mayDecide and s.mayRead.
//
// spec/Argument.tla has a definition of the same name for each invariant.
//
// Each check gets a step s, with one node before and after that step. s.promises and s.told are the
// responses that the node has received to its Prepares and its read. s.count returns the members of
// a slot, and those of them whose response passes a test.

import (
	"fmt"
	"math"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// argument lists the invariants. If your design is safe for another reason than one of these rules,
// the command "make try DROP=Name" turns the rule off. To merge that design, remove the rule from
// this list, from FirstBroken in spec/Argument.tla, and from spec/models/MCArgument*.cfg and
// spec/models/MCDetours*.cfg. Those models also check LeadersAreBacked, and one checks
// DecisionsAreBacked: that a quorum has sent its Promise or its Accepted.
var argument = []struct {
	name    string
	check   func(*step) error
	applies func(*step) bool // reports whether the step gives the check anything to look at
	rule    string
}{
	{"AcceptorsTellTruth", acceptorsTellTruth, (*step).responds,
		"An Acceptor reports its votes truthfully, and keeps its promise."},
	{"LeadersPromised", leadersPromised, (*step).leads,
		"A node leads only with the promises of a quorum of each membership ahead."},
	{"ProposalsSafe", proposalsSafe, (*step).proposes,
		"A leader proposes the value of the highest vote that a quorum has reported."},
	{"ChosenInOneBallot", chosenInOneBallot, (*step).decides,
		"A slot is decided only by the votes of a quorum in one ballot."},
	{"QuorumsIntersect", quorumsIntersect, (*step).decides,
		"A quorum that decides a slot has a member in every other quorum."},
	{"ReadsConfirmed", readsConfirmed, (*step).answersRead,
		"A read is answered only at a slot in which a quorum has reported no vote."},
	{"SessionsNeverFall", sessionsNeverFall, (*step).changesSessions,
		"A command that was executed or has expired never becomes new again."},
}

// acceptorsTellTruth checks each response that the node's Acceptor sends.
func acceptorsTellTruth(s *step) (err error) {
	for i := range s.after.Out {
		m := &s.after.Out[i]
		switch m.Type {
		case model.Promise:
			err = truthfulPromise(s, m)
		case model.Accepted:
			err = truthfulAccepted(s, m)
		case model.Told:
			err = truthfulTold(s, m)
		default:
			continue
		}
		if err == nil && m.Disk != s.after.Disk.Disk {
			err = fmt.Errorf("%v's %v names another disk than the one that holds its votes", s.node(), m.Type)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// truthfulPromise checks phase 1b: the Acceptor has stored its promise, and reports its latest vote
// in each slot that the Prepare asks about.
func truthfulPromise(s *step, m *model.Message) error {
	acceptor, first := &s.after.Acceptor, s.received.Slot
	if model.Less(acceptor.BallotNum, m.BallotNum) {
		return fmt.Errorf("%v sends a Promise for %v, but has not stored that promise",
			s.node(), projection.BallotOf(m.BallotNum))
	}
	if first < firstVote(acceptor) {
		return fmt.Errorf("%v's Promise covers slot %d, whose vote it may have discarded", s.node(), first)
	}
	for _, held := range acceptor.Accepted.From(first) {
		if !m.AcceptedProposals.Has(held.Slot) {
			return fmt.Errorf("%v's Promise omits its vote in slot %d", s.node(), held.Slot)
		}
	}
	for _, reported := range m.AcceptedProposals.From(first) {
		if held, _ := acceptor.Accepted.Get(reported.Slot); held != reported.Value {
			return fmt.Errorf("%v's Promise reports the vote %v in slot %d, which is not its vote there",
				s.node(), projection.VoteOf(reported.Value), reported.Slot)
		}
	}
	return nil
}

// truthfulAccepted checks phase 2b: the Acceptor has promised no higher ballot, and has stored the
// vote. A vote is also a promise, so that no lower ballot overwrites it.
func truthfulAccepted(s *step, m *model.Message) error {
	vote := model.Vote{BallotNum: m.BallotNum, Proposal: s.received.Proposal}
	if promised := s.before.Acceptor.BallotNum; model.Less(m.BallotNum, promised) {
		return fmt.Errorf("%v votes in ballot %v, although it has promised %v",
			s.node(), projection.BallotOf(m.BallotNum), projection.BallotOf(promised))
	}
	if held, _ := s.after.Acceptor.Accepted.Get(m.Slot); held != vote {
		return fmt.Errorf("%v sends Accepted for slot %d, but has not stored the vote %v",
			s.node(), m.Slot, projection.VoteOf(vote))
	}
	if model.Less(s.after.Acceptor.BallotNum, m.BallotNum) {
		return fmt.Errorf("%v votes in ballot %v without promising it", s.node(), projection.BallotOf(m.BallotNum))
	}
	return nil
}

// truthfulTold checks the response to a read: the Acceptor has never voted from the reported slot
// on.
func truthfulTold(s *step, m *model.Message) error {
	if unused := firstUnused(&s.after.Acceptor); m.Slot < unused {
		return fmt.Errorf("%v's Told reports no vote from slot %d on, but it has voted in or discarded slot %d",
			s.node(), m.Slot, unused-1)
	}
	return nil
}

// leadersPromised checks the end of phase 1. One election serves all later slots, so the leader
// needs a quorum of each membership that it knows of, also when it learns of a new one.
func leadersPromised(s *step) error {
	leader, replica := &s.after.Leader, &s.after.Replica
	wasLeading := s.before.Leader.Active && s.before.Leader.BallotNum == leader.BallotNum
	alreadyChecked := wasLeading && unchanged(s.before.Replica.Voters, replica.Voters)
	if !leader.Active || alreadyChecked {
		return nil
	}
	for slot := range model.Turns(replica.Voters, replica.Slot) { // the first slot of each membership
		promised := s.count(slot, s.promises, func(r *response) bool { return r.ballot == leader.BallotNum })
		if !s.mayLead(leader.BallotNum, promised) {
			return fmt.Errorf("%v leads in ballot %v, but has promises only from %v",
				s.node(), projection.BallotOf(leader.BallotNum), promised)
		}
	}
	return nil
}

// proposalsSafe checks each Accept that the node sends, but not its copies for the other members.
func proposalsSafe(s *step) error {
	var last *model.Message
	for i := range s.after.Out {
		m := &s.after.Out[i]
		isCopy := last != nil && last.Slot == m.Slot && last.BallotNum == m.BallotNum && last.Proposal == m.Proposal
		if m.Type != model.Accept || isCopy {
			continue
		}
		if err := safeProposal(s, m); err != nil {
			return err
		}
		last = m
	}
	return nil
}

// safeProposal checks phase 2a. In some quorum that has promised the ballot, either nobody has
// voted in the slot, or no vote is higher than one for the proposed value. The leader can only tell
// what a quorum is if it knows the slot's members.
//
// Lamport, Paxos Made Simple, §2.2, P2c.
func safeProposal(s *step, m *model.Message) error {
	if firstUnknown := s.firstUnknownMembers(); m.Slot >= firstUnknown {
		return fmt.Errorf("%v proposes in slot %d, but knows the members only below slot %d",
			s.node(), m.Slot, firstUnknown)
	}
	covers := func(r *response) bool { return r.ballot == m.BallotNum && r.slot <= m.Slot }
	promised := s.count(m.Slot, s.promises, covers)
	if !s.mayLead(m.BallotNum, promised) {
		return fmt.Errorf("%v proposes in ballot %v, but has promises that cover the slot only from %v",
			s.node(), projection.BallotOf(m.BallotNum), promised)
	}

	// A promise allows the value unless it reports a vote above support, which is the highest
	// ballot of a reported vote for the value. A missing vote has the lowest ballot.
	highest, support := s.highestVotes(m, covers)
	allowing := s.count(m.Slot, s.promises, func(r *response) bool {
		vote, _ := r.votes.Get(m.Slot)
		return covers(r) && !model.Less(support, vote.BallotNum)
	})
	if !s.mayLead(m.BallotNum, allowing) {
		return fmt.Errorf("%v proposes %v in slot %d, although the highest reported vote there is %v",
			s.node(), projection.ProposalOf(m.Proposal), m.Slot, projection.VoteOf(highest))
	}
	return nil
}

// chosenInOneBallot checks the end of phase 2. Votes of different ballots do not add up, because a
// value that a quorum has accepted in different ballots can still be replaced. The node may know
// the votes from Accepteds, or from Promises.
func chosenInOneBallot(s *step) error {
	for _, slot := range s.decided {
		if ballots := s.votesByBallot(slot); !s.mayDecide(ballots) {
			return fmt.Errorf("%v decides a slot, but has votes of one ballot only from %v",
				s.node(), deciding(ballots))
		}
	}
	return nil
}

// quorumsIntersect checks that neither a later leader nor a read can overlook a decision. Those who
// have not voted for the decision must be too few for an election, and too few for a read.
func quorumsIntersect(s *step) error {
	if s.noted != nil {
		return nil // no set is known to be too few, so s.noted compares those that the code has used
	}
	for _, slot := range s.decided {
		voted := deciding(s.votesByBallot(slot))
		others := voted.members &^ voted.nodes
		if model.IsPhase1Quorum(others, voted.members) || model.IsReadQuorum(others, voted.members) {
			return fmt.Errorf("%v decides slot %d with the votes of %v, but %v can elect a leader or confirm a read",
				s.node(), slot, paxos.Addresses(voted.nodes), paxos.Addresses(others))
		}
	}
	return nil
}

// readsConfirmed checks the answer to a read. If a quorum had not voted in a slot after the read
// began, then that slot was undecided, and the state below the slot has every earlier command.
func readsConfirmed(s *step) error {
	for _, answer := range s.after.Answers {
		if answer.ClientID != 0 {
			continue // the response to a command
		}
		unused := s.count(answer.Slot, s.told, func(r *response) bool { return r.slot <= answer.Slot })
		if !s.mayRead(unused) {
			return fmt.Errorf("%v answers a read, but was told that its next slot is unused only by %v",
				s.node(), unused)
		}
	}
	return nil
}

// sessionsNeverFall checks why no command is executed twice: a Replica skips the commands of a
// client up to some sequence number, and that number never falls.
func sessionsNeverFall(s *step) error {
	before, after := s.before.Replica.Sessions, s.after.Replica.Sessions
	if !s.changesSessions() {
		return nil
	}
	skippedBefore, skippedAfter := skippedBy(before), skippedBy(after)
	removed, added := differingParts(before, after)
	for _, changed := range []model.Table[model.Session]{removed, added} {
		for client := range changed.All() {
			if skippedAfter.upTo(client) < skippedBefore.upTo(client) {
				return fmt.Errorf("%v would now execute a command of client %d that it had to skip before",
					s.node(), client)
			}
		}
	}
	return nil
}

// skipped says which commands a Replica skips.
type skipped struct {
	sessions    model.Table[model.Session]
	anyExpired  bool
	lastExpired int // the highest client whose session has expired; a large ID is negative here
}

func skippedBy(sessions model.Table[model.Session]) skipped {
	for _, e := range slices.Backward(sessions) {
		if e.Value.Slot == 0 { // this entry is no session, but marks the expired ones
			return skipped{sessions: sessions, anyExpired: true, lastExpired: e.Slot}
		}
	}
	return skipped{sessions: sessions}
}

// upTo returns the sequence number up to which the commands of a client are skipped. Once the
// client's session has expired, all of them are.
func (s skipped) upTo(client int) int {
	session, _ := s.sessions.Get(client)
	if session.Slot == 0 && s.anyExpired && client <= s.lastExpired {
		return math.MaxInt
	}
	return session.Seq
}

// firstVote returns the slot below which an Acceptor has discarded its votes, or replaced them by
// decisions.
func firstVote(a *model.Acceptor) int { return max(a.First, a.Decided) }

// firstUnused returns the slot from which an Acceptor has never voted.
func firstUnused(a *model.Acceptor) int { return max(firstVote(a), a.Accepted.Last()+1) }
