package member

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// standing is what a member remembers across restarts about the trustworthiness of its state.
type standing struct {
	quarantined bool
	source      paxos.Address // see checksumReport
	slot        paxos.Slot    // comparisons of earlier states do not change the standing
}

// standingFile holds the standing, the disk ID and a checksum, in one line.
const standingFile = "standing"

func (s standing) encode(disk paxos.DiskID) string {
	text := fmt.Sprintf("disk %x quarantined %t source %d slot %d", uint64(disk), s.quarantined, uint8(s.source),
		uint64(s.slot))
	return fmt.Sprintf("%s crc %08x\n", text, crc32.Checksum([]byte(text), castagnoli))
}

// decodeStanding treats a damaged file as a quarantine, which the next comparison can lift.
func decodeStanding(text string, disk paxos.DiskID) (s standing) {
	var of paxos.DiskID
	_, err := fmt.Sscanf(text, "disk %x quarantined %t source %d slot %d", &of, &s.quarantined, &s.source, &s.slot)
	switch {
	case err != nil || text != s.encode(of):
		return standing{quarantined: true}
	// The standing of another data directory says nothing about this state.
	case of != disk:
		return standing{}
	}
	return s
}

func (s *storage) loadStanding() (standing, error) {
	return readStanding(s.files, s.wal.Durable().Disk)
}

func readStanding(files disk.Files, id paxos.DiskID) (standing, error) {
	if names, err := files.List(); err != nil || !slices.Contains(names, standingFile) {
		return standing{}, err
	}
	text, err := files.Read(standingFile)
	return decodeStanding(string(text), id), err
}

func (s *storage) saveStanding(st standing) error {
	return s.replaceFile(standingFile, st.encode(s.wal.Durable().Disk))
}

// replaceFile replaces a small file atomically and durably.
func (s *storage) replaceFile(name, text string) error {
	temporary := name + ".new"
	if err := s.files.Remove(temporary); err != nil {
		return err
	}

	f, err := s.files.Create(temporary)
	if err != nil {
		return err
	}
	if _, err = io.WriteString(f, text); err == nil {
		err = f.Sync()
	}

	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return s.files.Rename(temporary, name)
}
