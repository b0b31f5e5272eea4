package datadir

import (
	"fmt"
	"io"
	"slices"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/server/smallfile"
	"multipaxos/impl/paxos"
)

// Besides the log and the snapshots, a data directory has a few small files of text.

// ReadFile returns the contents of a small file, and whether it exists.
func ReadFile(files disk.Files, name string) (text string, exists bool, err error) {
	if names, err := files.List(); err != nil || !slices.Contains(names, name) {
		return "", false, err
	}
	data, err := files.Read(name)
	return string(data), true, err
}

// ReplaceFile replaces a small file atomically and durably.
func (s *Dir) ReplaceFile(name, text string) error { return smallfile.Replace(s.files, name, text) }

// Verify returns an error unless the next start will find all that was synced. The log must be
// closed.
func (s *Dir) Verify() error { return disk.Verify(s.files, s.wal.Latest()) }

// SaveRescue writes the backup of a damaged directory's node into that directory, and returns its
// path. The log ignores the file.
func (s *Dir) SaveRescue(slot paxos.Slot, write func(io.Writer) error) (path string, err error) {
	name := fmt.Sprintf("rescue-%d.backup", slot)
	return fmt.Sprintf("%v/%s", s.files, name), smallfile.Write(s.files, name, write)
}

// PeersFile is where the transport keeps the reports by which it recognizes that a node runs on an
// old copy of its data directory.
const PeersFile = "peers"
