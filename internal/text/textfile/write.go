package textfile

import (
	"io"

	"multipaxos/internal/system/atomicfile"
)

// WriteWith replaces a file atomically and durably. An existing file keeps its permissions, a
// symbolic link is followed, and a device or pipe is written in place.
//
// Only its owner can read a new file, because a trace, a history, and any page or report about them
// may hold the state of a real cluster.
func WriteWith(path string, write func(io.Writer) error) error {
	return atomicfile.Replace(path, 0o600, write)
}

// Write is like WriteWith for a string.
func Write(path, text string) error {
	return WriteWith(path, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}
