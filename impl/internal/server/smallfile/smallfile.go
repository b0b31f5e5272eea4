// Package smallfile writes the files of a data directory that are replaced as a whole. All of them
// must go through it: the log's next fsync can make any rename in the directory durable, and would
// then put an unsynced, empty file in the place of a good one.
package smallfile

import (
	"errors"
	"io"

	"multipaxos/impl/disk"
)

// Replace replaces a file atomically and durably.
func Replace(files disk.Files, name, text string) error {
	temporary := name + ".new"
	if err := files.Remove(temporary); err != nil {
		return err
	}

	f, err := files.Create(temporary)
	if err != nil {
		return err
	}
	if _, err = io.WriteString(f, text); err == nil { // In a disk.Dir, Write would append zeros.
		err = f.Sync()
	}

	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return files.Rename(temporary, name)
}
