package ballots

import (
	"fmt"
	"maps"
	"slices"

	"multipaxos/impl/paxos"
)

// Words checks that an Acceptor keeps its word, above all across a restart. It remembers the
// promises and votes that each disk has given to anybody, its own node included, and compares them
// with the Acceptor's memory. It does not look at writes, so a design may recover its promise from
// any record. The zero value is ready for use.
type Words struct {
	disks map[paxos.DiskID]*word
}

// A word is what others may rely on from one disk.
type word struct {
	promise paxos.Ballot
	votes   map[paxos.Slot]paxos.Ballot
}

// Add notes the promises and votes that a step gives, and returns the rules that the step breaks.
// It reports each lost promise or vote once.
func (w *Words) Add(s Step) (breaches []Breach) {
	a := s.Acceptor
	if a == nil {
		return nil
	}
	given := w.of(s.Disk)
	if a.BallotNum.Less(given.promise) {
		text := fmt.Sprintf("%v breaks its promise: it promised %v, and is back at %v",
			s.Node, given.promise, a.BallotNum)
		breaches = append(breaches, Breach{Rule: PromisesNeverFall, Text: text})
		given.promise = a.BallotNum
	}
	if s.IsStart {
		breaches = append(breaches, given.lostVotes(s)...)
	}
	given.note(s)
	return breaches
}

func (w *Words) of(disk paxos.DiskID) *word {
	if w.disks == nil {
		w.disks = map[paxos.DiskID]*word{}
	}
	if w.disks[disk] == nil {
		w.disks[disk] = &word{votes: map[paxos.Slot]paxos.Ballot{}}
	}
	return w.disks[disk]
}

// note remembers what a step confirms of the Acceptor's state. A ballot that the Acceptor only
// keeps in mind binds nobody, and may be forgotten.
func (w *word) note(s Step) {
	a := s.Acceptor
	// A candidate may count its own Acceptor without a message.
	isPromised := s.Leader != nil && s.Leader.Active && s.Leader.BallotNum == a.BallotNum
	for i := range s.Sent {
		switch m := s.Sent[i].Message.(type) {
		case paxos.Promise:
			isPromised = isPromised || m.BallotNum == a.BallotNum
		case paxos.Accepted:
			isPromised = isPromised || m.BallotNum == a.BallotNum
			if vote, ok := a.Accepted.Get(m.Slot); ok && vote.BallotNum == m.BallotNum {
				w.votes[m.Slot] = m.BallotNum
			}
		}
	}
	if isPromised {
		w.promise = a.BallotNum
	}
}

// lostVotes returns a breach for each vote that a restarted Acceptor lacks. A later vote, the
// slot's decision or a checkpoint may have replaced a vote.
func (w *word) lostVotes(s Step) (breaches []Breach) {
	a := s.Acceptor
	for _, slot := range slices.Sorted(maps.Keys(w.votes)) {
		vote, hasVote := a.Accepted.Get(slot)
		isDecided := slot < max(a.First, a.Decided) || hasVote && vote.BallotNum == paxos.NullBallot
		isLost := !isDecided && (!hasVote || vote.BallotNum.Less(w.votes[slot]))
		if isLost {
			text := fmt.Sprintf("%v restarts without its vote of ballot %v in slot %d", s.Node, w.votes[slot], slot)
			breaches = append(breaches, Breach{Rule: VotesSurvive, Text: text, Slot: slot})
		}
		if isDecided || isLost {
			delete(w.votes, slot)
		}
	}
	return breaches
}
