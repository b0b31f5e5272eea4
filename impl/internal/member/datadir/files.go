package datadir

import (
	"slices"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/server/smallfile"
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

// PeersFile is where the transport keeps the reports by which it recognizes that a node runs on an
// old copy of its data directory.
const PeersFile = "peers"
