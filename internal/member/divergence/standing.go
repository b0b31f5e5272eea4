package divergence

import (
	"fmt"
	"hash/crc32"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/datadir"
)

// Standing is what a member remembers across restarts about the trustworthiness of its state.
type Standing struct {
	Quarantined bool
	source      paxos.NodeID // see checksumReport
	slot        paxos.Slot   // comparisons of earlier states do not change the standing
}

// StandingFile holds the standing, the disk ID and a checksum, in one line.
const StandingFile = "standing"

func (s Standing) encode(disk paxos.DiskID) string {
	text := fmt.Sprintf("disk %x quarantined %t source %d slot %d", uint64(disk), s.Quarantined, uint8(s.source),
		uint64(s.slot))
	return fmt.Sprintf("%s crc %08x\n", text, crc32.Checksum([]byte(text), base.Castagnoli))
}

// decodeStanding treats a damaged file as a quarantine, which the next comparison can lift.
func decodeStanding(text string, disk paxos.DiskID) (s Standing) {
	var of paxos.DiskID
	_, err := fmt.Sscanf(text, "disk %x quarantined %t source %d slot %d", &of, &s.Quarantined, &s.source, &s.slot)
	switch {
	case err != nil || text != s.encode(of):
		return Standing{Quarantined: true}
	// The standing of another data directory says nothing about this state.
	case of != disk:
		return Standing{}
	}
	return s
}

// ReadStanding returns the standing that is saved in the data directory with the given ID.
func ReadStanding(files disk.Files, id paxos.DiskID) (Standing, error) {
	text, exists, err := datadir.ReadFile(files, StandingFile)
	if !exists {
		return Standing{}, err
	}
	return decodeStanding(text, id), err
}
