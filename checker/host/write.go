package host

import (
	"io"

	"multipaxos/internal/system/atomicfile"
)

// WriteFile replaces a file atomically and durably. An existing file keeps its permissions, a
// symbolic link is followed, and a device or pipe is written in place.
//
// Only its owner can read a new file, because a trace, a history, and any page or report about them
// may hold the state of a real cluster.
func WriteFile(path string, write func(io.Writer) error) error {
	return atomicfile.Replace(path, 0o600, write)
}

// WriteText is like WriteFile for a string.
func WriteText(path, text string) error {
	return WriteFile(path, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}
