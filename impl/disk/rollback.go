package disk

import (
	"errors"
	"math"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// This file makes a rollback safe. Releases up to 5 take a disk for a learner unless its checkpoint
// records its vote. They would later promote it with an empty Acceptor, which forgets the promises
// and votes in the log.
//
// Invariant: a directory has the guard file from before it stores the decision that gives it the
// vote, until a checkpoint that records the vote is durable.

// guardName is the name of the guard file. Older releases take it for the newest segment, find a
// newer format in it, and stop without changing the log. Marking the real segments instead would
// force the next checkpoint to copy their votes.
var guardName = segmentName(math.MaxUint64)

// checkpointLacksVote reports whether the node has joined a cluster, and was a learner at its
// checkpoint.
func (c *contents) checkpointLacksVote() bool {
	d := &c.durable
	return len(d.State.Voters) > 0 && d.State.Voters.Stage(c.identity.Address, d.Disk, d.Slot) == paxos.StageLearner
}

// hasOldFormat reports whether to write the format of release 2. That stores no decisions, so it
// would lose a vote that the checkpoint lacks.
func (c *contents) hasOldFormat() bool { return c.aged && !c.checkpointLacksVote() }

func (l *Log) needsGuard() bool {
	mayHaveVote := l.voteRequest >= l.durable.Slot || l.durable.BallotNum != paxos.NullBallot
	return mayHaveVote && l.checkpointLacksVote()
}

func (l *Log) createGuard() error {
	versions := wire.AppendNumber(wire.AppendNumber(make([]byte, headerSize), Version+1), wire.Version)
	record, _ := seal(versions, 0, 0) // it is short
	f, err := l.files.Create(guardName + unfinished)
	if err != nil {
		return err
	}
	_, err = f.Write(record)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}

	l.guarded = true
	return l.files.Rename(guardName+unfinished, guardName)
}

func (l *Log) removeGuard() error {
	l.guarded = false
	return l.files.Remove(guardName)
}
