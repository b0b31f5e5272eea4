package divergence

import (
	"fmt"
	"hash/crc32"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/datadir"
	"multipaxos/impl/paxos"
)

// Members compare checksums of their states. A member whose state is found wrong is quarantined: it
// votes, but serves no requests, does not lead and sends no snapshots. A restart must not end the
// quarantine, so this file keeps it in the data directory. It also keeps whose snapshot the state
// came from, because a copy is no independent evidence that the original is right.

// QuarantineState is what a member remembers across restarts about whether its state is right.
type QuarantineState struct {
	Quarantined bool
	source      paxos.NodeID // whose snapshot the state descends from, until it is confirmed; or 0
	slot        paxos.Slot   // comparisons of earlier states do not change the quarantine state
}

// isUnconfirmedCopy reports whether the state descends from a peer's snapshot, and no comparison
// has found it right since.
func (s QuarantineState) isUnconfirmedCopy() bool { return s.source != 0 }

// A quarantineFile is a QuarantineState whose changes wait for Detector.Save.
type quarantineFile struct {
	QuarantineState
	unsaved   bool
	writeFile func(name, text string) error
}

// markCopied records that the state below slot has been replaced by a peer's snapshot.
func (f *quarantineFile) markCopied(from paxos.NodeID, slot paxos.Slot) {
	f.source = from
	f.slot = max(f.slot, slot) // After a restart, the snapshot may be older than the last verdict.
	f.unsaved = true
}

// markWrong starts a quarantine because of the state below slot.
func (f *quarantineFile) markWrong(slot paxos.Slot) {
	f.Quarantined = true
	f.slot = max(f.slot, slot)
	f.unsaved = true
}

// markRight lifts a quarantine, and confirms a copied state.
func (f *quarantineFile) markRight(slot paxos.Slot) {
	f.QuarantineState = QuarantineState{slot: slot}
	f.unsaved = true
}

// QuarantineStateFile holds the quarantine state, the disk ID and a checksum, in one line. Its
// name is part of the released format.
const QuarantineStateFile = "standing"

func (s QuarantineState) encode(disk paxos.DiskID) string {
	text := fmt.Sprintf("disk %x quarantined %t source %d slot %d", uint64(disk), s.Quarantined, uint8(s.source),
		uint64(s.slot))
	return fmt.Sprintf("%s crc %08x\n", text, crc32.Checksum([]byte(text), base.Castagnoli))
}

// decodeQuarantineState treats a damaged file as a quarantine, which the next comparison can lift.
func decodeQuarantineState(text string, disk paxos.DiskID) (s QuarantineState) {
	var of paxos.DiskID
	_, err := fmt.Sscanf(text, "disk %x quarantined %t source %d slot %d", &of, &s.Quarantined, &s.source, &s.slot)
	switch {
	case err != nil || text != s.encode(of):
		return QuarantineState{Quarantined: true}
	// The quarantine state of another data directory says nothing about this state.
	case of != disk:
		return QuarantineState{}
	}
	return s
}

// ReadQuarantineState returns what is saved in the data directory with the given ID.
func ReadQuarantineState(files disk.Files, id paxos.DiskID) (QuarantineState, error) {
	text, exists, err := datadir.ReadFile(files, QuarantineStateFile)
	if !exists {
		return QuarantineState{}, err
	}
	return decodeQuarantineState(text, id), err
}
