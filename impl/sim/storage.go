package sim

import (
	"fmt"
	"slices"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// storage manages the nodes' disks: it formats them, writes each step to them, and recovers a node
// from its disk after a crash. It checks that a node recovers exactly what it has written, and that
// a disk passes through its life cycle in order: first as a learner's, then as a voter's.
type storage struct {
	*timeline
	*recorder
	verdict *verdict
	ledger  *ledger // checks each write
	isCopy  bool    // the run is a copy for a check of progress, and has no files

	lastDisk paxos.DiskID // the ID of the last disk that was formatted
}

// format gives a node a new, empty disk.
func (s *storage) format(n *node) {
	s.lastDisk++
	n.store, n.disk = &store{}, paxos.Durable{Disk: s.lastDisk}
	n.newest = s.lastDisk
	if _, err := disk.Create(n.store, identity(n)); err != nil {
		s.verdict.violate("Durability", "%v: %v", n.address, err)
	}
}

// identity returns what the files of a node say about their owner.
func identity(n *node) disk.Identity {
	return disk.Identity{Cluster: "simulated", Config: configID, Address: n.address, Disk: n.disk.Disk}
}

// recoverDisk recovers a node's durable state from its files, and checks that no write is lost.
func (s *storage) recoverDisk(n *node) {
	if s.isCopy {
		return // world.stop has kept the durable state
	}
	written := *n.durable()
	log, err := disk.Open(n.store, identity(n))
	if err != nil {
		s.verdict.violate("Durability", "%v: %v", n.address, err)
		return
	}
	n.log, n.disk = log, log.Durable()
	if len(trace.DiffDurable(&written, &n.disk)) > 0 || written.Retained != n.disk.Retained {
		s.verdict.violate("RecoversWrites", "%v recovered %v, but had written %v", n.address, n.disk, written)
	}
}

// checkDurable compares Node.Durable with the node's disk. A probe, the check of progress, works on
// a copy of the run, which restarts the node from Node.Durable. So without this check only a probe
// would notice a mistake in that method.
func (s *storage) checkDurable(n *node) {
	if s.isCopy || s.verdict.misreported != nil {
		return
	}
	stored, reported := *n.durable(), n.paxos.Durable()
	if a := n.paxos.Acceptor; a != nil && len(trace.DiffDurable(&stored, &reported)) > 0 {
		// If an Acceptor has omitted a write, Node.Durable is not at fault.
		stored.BallotNum, stored.Accepted, stored.Decided = a.BallotNum, a.Accepted, a.Decided
	}
	if list := trace.DiffDurable(&stored, &reported); len(list) > 0 {
		s.verdict.misreported = &Violation{Property: "DurableAgrees", Detail: fmt.Sprintf(
			"Node.Durable of %v differs from its disk in %s: want %.200s, found %.200s",
			n.address, list[0].Field, list[0].Want, list[0].Found)}
		s.verdict.misreported.Event = s.lastEvent()
	}
}

// write makes the writes of a step durable atomically. They are queued in n.store.pending, and
// reach the files only when those are read. n.disk, the content of the disk, is updated at once,
// except for the votes themselves.
func (s *storage) write(n *node, writes []paxos.Write) {
	if len(writes) == 0 || s.isCopy {
		return
	}
	s.stats.Syncs++
	checkpoints := s.stats.Checkpoints
	for _, write := range writes {
		s.ledger.checkWrite(n, write)
		switch write := write.(type) {
		case paxos.Voted:
			if n.disk.Decided = write.Decided; write.Vote.BallotNum != paxos.NullBallot {
				n.disk.BallotNum = write.Vote.BallotNum
			}
		case paxos.Checkpointed:
			s.stats.Checkpoints++
			n.disk.Apply(write)
		default:
			n.disk.Apply(write)
		}
	}
	n.store.pending = append(n.store.pending, writes...)
	if s.stats.Checkpoints > checkpoints {
		n.store.compact(&n.disk)
		n.noteVoters(s.now, n.disk.State.Voters, n.disk.Slot)
	}
	n.store.steps = append(n.store.steps, len(n.store.pending))
}

// checkStage checks a node's stage in the life cycle after a step: a voter never becomes a learner
// on the same disk, and a learner stores all that it executes.
func (s *storage) checkStage(n *node) {
	r := n.paxos.Replica
	hasVote := n.paxos.Acceptor != nil
	stored := max(n.disk.Slot, n.disk.Decided)
	switch {
	case r == nil, s.isCopy: // the node has not joined, or has no disk to check
	case hasVote && n.store.hadVote: // it stays a voter
	case hasVote:
		n.store.hadVote = true
		n.noteVoters(s.now, slices.Clone(r.Voters), r.Slot)
	case n.store.hadVote:
		s.verdict.violate("StagesAdvance", "%v is a learner again, on a disk that has had a vote", n.address)
	case stored < r.Slot:
		s.verdict.violate("ExecutedIsStored", "the learner %v executed slot %d, but did not store it",
			n.address, stored)
	}
}
