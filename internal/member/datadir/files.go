package datadir

import (
	"errors"
	"io"
	"slices"

	"multipaxos/impl/disk"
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
func (s *Dir) ReplaceFile(name, text string) error {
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
