package host

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
)

// WriteFile writes a file atomically, by renaming a unique .partial file next to it. It writes
// directly to a device or a symbolic link.
func WriteFile(path string, write func(io.Writer) error) error {
	info, err := os.Lstat(path)
	if err == nil && !info.Mode().IsRegular() {
		return writeTo(path, write)
	}
	// The process ID is not unique across containers.
	partial := fmt.Sprintf("%s.%d-%d.partial", path, os.Getpid(), rand.Uint64())
	written := writeTo(partial, write)
	if err == nil {
		written = errors.Join(written, os.Chmod(partial, info.Mode().Perm()))
	}
	if err = written; err == nil {
		err = os.Rename(partial, path)
	}
	if err != nil {
		_ = os.Remove(partial)
	}
	return err
}

// WriteText is like WriteFile for a string.
func WriteText(path, text string) error {
	return WriteFile(path, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

func writeTo(path string, write func(io.Writer) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}
