package proposer

import (
	"errors"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
)

// The proposer may have several batches in flight, each in a lane of its own. Each lane is a client
// of the protocol. The replicated state holds a paxos.Session for that client, with the sequence
// number and the output of its last batch. This file keeps three rules of those sessions:
//
//   - No two batches have the same client ID and sequence number, on any data directory or after
//     any restart. Otherwise one would get the other's responses. An old copy of a directory
//     repeats the disk ID and the log segment of an earlier process. Each process therefore starts
//     at a random offset, which makes a match with that process's last batch as rare as 1 in 2^29.
//   - The Replica expires old sessions, and then refuses every new client ID up to the highest that
//     it has expired. A lane that is refused takes an ID above that.
//   - A session keeps its output until the client's next batch, which may never come. An empty
//     batch therefore replaces a large output. These batches have odd sequence numbers and all
//     others even ones, so any member may propose one for any client.

// maxRetainedOutput is the size of the largest output that stays in a session.
const maxRetainedOutput = 4 << 10

// offsetLimit bounds the random offset of a process's sequence numbers.
const offsetLimit = 1 << 30

// firstLaneID returns the client ID of a lane, and the sequence number to which a process adds its
// offset. boot is the log segment with which the process started; no segment holds 2^30 batches.
func firstLaneID(disk paxos.DiskID, lane int, boot uint64) (client paxos.ClientID, seq uint64) {
	const bootBits = 31 // then the client ID changes, so that the sequence number never wraps
	index := uint64(lane) + base.MaxProposals*(boot>>bootBits)
	return paxos.ClientID(uint64(disk) + index<<32), boot % (1 << bootBits) << 32
}

// isLaneOf reports whether firstLaneID gives a client ID to a lane of a data directory.
func isLaneOf(client paxos.ClientID, disk paxos.DiskID) bool {
	offset := uint64(client) - uint64(disk)
	return uint32(offset) == 0 && offset>>32 < base.MaxProposals
}

var errNoClientIDs = errors.New("the cluster has used up its client IDs: restore a backup into a new cluster")

// renewedLaneID returns a client ID that the sessions do not refuse. Expired IDs may be close to
// the end of the range, so it is only 38 bits higher: the member, the lane and a hash of the disk.
func renewedLaneID(sessions paxos.Sessions, self paxos.NodeID, disk paxos.DiskID, lane int) (paxos.ClientID, error) {
	const blockBits = 38
	var expired uint64
	for _, s := range sessions {
		if s.Slot == 0 { // this entry marks the highest expired ID
			expired = uint64(s.ClientID)
		}
	}

	block := (expired>>blockBits + 1) << blockBits
	if block == 0 {
		return 0, errNoClientIDs
	}
	hash := call.IDBase(disk) >> 35 // 27 bits
	return paxos.ClientID(block | uint64(self)<<32 | uint64(lane)<<27 | hash), nil
}

// LargeOutputs calls replace for each session whose large output this member should replace, with
// the sequence number for that. Each member is responsible for its own lanes, and the leader for
// those of data directories that have no vote. It leaves the others to their owners.
func (p *Proposer) LargeOutputs(r *paxos.Replica, leading bool, replace func(client paxos.ClientID, seq uint64)) {
	var large []paxos.Session // replace may change r.Sessions
	for _, s := range r.Sessions {
		if len(s.Output) <= maxRetainedOutput {
			continue
		}
		responsible := leading
		for _, a := range r.Voters.MembersFrom(r.Slot).List() {
			responsible = responsible && !isLaneOf(s.ClientID, r.Voters.DiskOf(a))
		}
		if responsible || isLaneOf(s.ClientID, p.disk) {
			large = append(large, s)
		}
	}

	for _, s := range large {
		replace(s.ClientID, (s.Seq+1)|1)
	}
}

// TakeStranded ends the batches that will never get their responses, and passes each to retry with
// its commands. That happens if a snapshot has skipped both a batch and the one that replaced its
// output. It also happens if this process runs on an old copy of a data directory, and a process on
// the original directory has used higher sequence numbers.
func (p *Proposer) TakeStranded(sessions paxos.Sessions, retry func(Batch, []*call.Call)) {
	for i := range p.lanes {
		l := &p.lanes[i]
		last := sessions.Of(l.client).Seq
		if l.busy && last > l.seq {
			p.abandon(i, retry)
		}
		// The original's batches in flight have the numbers just above last, and may still
		// be decided.
		if usedByOriginal := last > l.seq+1; usedByOriginal {
			l.seq = last&^1 + p.offset
		}
	}
}

// TakeRefused ends a batch whose client ID has expired, passes it to retry with its commands, and
// gives its lane a new ID. The batch may have been applied before that; the commands' own sessions
// keep them from being executed twice.
func (p *Proposer) TakeRefused(a paxos.Answer, sessions paxos.Sessions, retry func(Batch, []*call.Call)) (err error) {
	for i := range p.lanes {
		if l := &p.lanes[i]; l.carries(a) {
			p.abandon(i, retry)
			l.client, err = renewedLaneID(sessions, p.env.Self, p.disk, i)
		}
	}
	return err
}
