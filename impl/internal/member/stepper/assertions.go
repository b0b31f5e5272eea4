package stepper

import (
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// The checks in this file hold in every correct run, and are cheap enough for production. They
// compare each step's effects with the write-ahead log, which keeps its own copy of the durable
// state. A violation means a bug or corrupt memory. It stops the member before the effect reaches
// the disk or the network, which turns a fault that Paxos cannot tolerate into a crash.
//
// The proof of package paxos restates the conditions, as retractsNothing and isBacked. Change both.

// assertWrites checks that the writes of a step retract nothing that d holds.
func assertWrites(d *paxos.Durable, writes []paxos.Write) error {
	for _, w := range writes {
		valid := true
		switch w := w.(type) {
		case paxos.Promised:
			valid = !w.BallotNum.Less(d.BallotNum)
		case paxos.Scouted:
			valid = d.Scouted.Less(w.BallotNum)
		case paxos.Voted:
			valid = isValidVote(d, w)
		case paxos.Checkpointed:
			valid = d.Slot <= w.Slot && d.First <= w.First && w.First <= w.Slot
		}
		if !valid {
			return base.BrokenInvariant("%v contradicts the log, which has promise %v, own ballot %v and checkpoint %d",
				w, d.BallotNum, d.Scouted, d.Slot)
		}
	}
	return nil
}

// isValidVote reports whether a vote keeps the promise, and changes neither a decision nor the
// proposal of a ballot.
func isValidVote(d *paxos.Durable, w paxos.Voted) bool {
	if w.Vote.BallotNum != paxos.NullBallot && w.Vote.BallotNum.Less(d.BallotNum) {
		return false
	}
	old, ok := d.Accepted.Get(w.Slot)
	if !ok || old.Proposal == w.Vote.Proposal {
		return true
	}

	// A restarted Replica has no decisions below its checkpoint, so the Accept of a deposed leader
	// can replace one there. That is harmless: neither a Promise nor recovery reads those slots.
	decided := w.Slot >= d.Slot && (old.BallotNum == paxos.NullBallot || w.Slot < d.Decided)
	return !decided && old.BallotNum != w.Vote.BallotNum
}

// assertStored checks that d, which includes the writes of the step, holds what its messages claim.
func assertStored(d *paxos.Durable, messages []paxos.Envelope) error {
	for i := range messages {
		stored := true
		switch m := messages[i].Message.(type) {
		case paxos.Prepare:
			stored = !d.Scouted.Less(m.BallotNum)
		case paxos.Promise:
			stored = d.BallotNum == m.BallotNum
		case paxos.Accept:
			stored = !d.Scouted.Less(m.BallotNum)
		case paxos.Accepted:
			vote, ok := d.Accepted.Get(m.Slot)
			stored = ok && vote.BallotNum == m.BallotNum && !d.BallotNum.Less(m.BallotNum)
		case paxos.Told:
			stored = m.Slot > d.Accepted.Last()
		}
		if !stored {
			return base.BrokenInvariant("%v is not backed by the log, which has promise %v and own ballot %v",
				messages[i], d.BallotNum, d.Scouted)
		}
	}
	return nil
}
