package transport

import (
	"fmt"

	"multipaxos/impl/paxos"
)

// This file stops a member that runs on an old copy of its data directory, and so has forgotten
// votes. Members report to each other the highest slot that they have stored (votes.go). A peer
// that remembers a higher report rejects the member's handshake, and sends that report back. The
// rejection alone would leave the member free to form a majority with members that remember less.
//
// Invariants:
//   - A member stops only if the remembered slot is beyond those that it has stored now. The peer's
//     verdict is not enough: the peer has judged a handshake, which later votes may have overtaken.
//   - The member saves the remembered report under its own ID in Options.VotesFile. For as long as
//     its log is behind that report, it cannot start, even while the peer is down.

// An oldCopy is the error of a data directory that is behind an earlier report of it.
type oldCopy struct {
	node     paxos.NodeID
	reported Votes
	last     paxos.Slot // where the directory ends now
}

func (e oldCopy) Error() string {
	return fmt.Sprintf("data directory %x of %v is an old copy: it had voted in slot %d, but now ends at slot %d; "+
		"use the latest copy or, if the other members are an intact majority, move it away and let the node join "+
		"with an empty directory; otherwise salvage all directories",
		uint64(e.reported.Disk), e.node, e.reported.Last, e.last)
}

// checkOldCopy returns an oldCopy if the current votes of a node are behind an earlier report.
func checkOldCopy(node paxos.NodeID, current, reported Votes) error {
	if current.Disk != reported.Disk || current.Last >= reported.Last {
		return nil
	}
	return oldCopy{node, reported, current.Last}
}

// CheckVotesFile returns the error with which [Start] refuses an old copy, for a node with these
// votes and this Options.VotesFile. Like Start, it ignores a file that is missing or damaged.
func CheckVotesFile(path string, self paxos.NodeID, current Votes) error {
	saved, _ := readVotes(path)
	return checkOldCopy(self, current, saved[self].Votes)
}

// checkOwnVotes returns an error if this member is behind an earlier report of it. It returns nil
// without Options.OldCopy, which is the only way to stop the member.
func (t *Transport) checkOwnVotes(reported Votes) error {
	if t.options.OldCopy == nil {
		return nil
	}
	return checkOldCopy(t.options.Self, t.localClaim().Votes, reported)
}

// stopIfOldCopy closes all connections if a peer's report proves that this member is an old copy.
func (t *Transport) stopIfOldCopy(reported Votes) {
	err := t.checkOwnVotes(reported)
	if err == nil || !t.lostVotes.CompareAndSwap(nil, &reported) {
		return
	}
	t.cancel()
	t.saveVotes() // The program may exit as soon as it is told.
	t.options.OldCopy(err)
}
