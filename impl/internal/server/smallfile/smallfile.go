// Package smallfile writes the files of a data directory that are replaced as a whole. All of them
// must go through it: the log's next fsync can make any rename in the directory durable, and would
// then put an unsynced, empty file in the place of a good one.
package smallfile

import (
	"bufio"
	"cmp"
	"errors"
	"io"

	"multipaxos/impl/disk"
)

// Replace replaces a file atomically and durably.
func Replace(files disk.Files, name, text string) error {
	return Write(files, name, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// Write is Replace for a text that comes in pieces. If writing fails, it leaves no partial file.
func Write(files disk.Files, name string, write func(io.Writer) error) error {
	temporary := name + ".new"
	if err := files.Remove(temporary); err != nil {
		return err
	}

	f, err := files.Create(temporary)
	if err != nil {
		return err
	}
	buffer := bufio.NewWriter(unpadded{f})
	if err = cmp.Or(write(buffer), buffer.Flush()); err == nil {
		err = f.Sync()
	}

	if err := errors.Join(err, f.Close()); err != nil {
		_ = files.Remove(temporary) // otherwise the next Write does
		return err
	}
	return files.Rename(temporary, name)
}

// unpadded avoids the method Write of a file in a disk.Dir, which would append zeros.
type unpadded struct{ file disk.File }

func (u unpadded) Write(b []byte) (int, error) {
	//lint:ignore SA6006 Only the file's method WriteString writes without padding.
	return io.WriteString(u.file, string(b))
}
