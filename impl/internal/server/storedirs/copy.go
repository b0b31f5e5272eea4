package storedirs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"multipaxos/internal/system/ospath"
)

// A store is an application's database, in a numbered directory below a node's data directory. A
// salvage, which recovers the state of a cluster that has lost its quorum, works on copies of the
// stores, because even opening a database changes its files.

// ErrUnreadable marks the errors of Copy that are due to the store's own files. A salvage skips
// such a store, but stops at any other error, such as a full temporary directory.
var ErrUnreadable = errors.New("cannot read the store")

// Copy copies a store's files into an existing directory, and changes nothing in d. It refuses the
// store of a running node, whose files would be from different commits.
func (d Dirs) Copy(number uint64, to string) error {
	lock, err := os.Open(ospath.Join(string(d), "lock"))
	if err == nil {
		defer lock.Close()
		if syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == syscall.EWOULDBLOCK {
			return fmt.Errorf("store %s is in use: stop its node first", d.Path(number))
		}
		defer syscall.Flock(int(lock.Fd()), syscall.LOCK_UN) // a child process may share the file
	}
	return copyDir(d.Path(number), to)
}

func unreadable(err error) error {
	if errors.Is(err, fs.ErrPermission) { // another user could read it
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnreadable, err)
}

// copyDir follows symbolic links. Through a copied link, the database would write to the original.
func copyDir(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return unreadable(err)
	}
	for _, entry := range entries {
		source, target := ospath.Join(from, entry.Name()), ospath.Join(to, entry.Name())
		info, err := os.Stat(source)
		switch {
		case err != nil:
			return unreadable(err)
		case info.IsDir():
			if err = os.Mkdir(target, 0o700); err == nil {
				err = copyDir(source, target)
			}
		case info.Mode().IsRegular():
			err = copyFile(source, target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyFile leaves holes in place of zeros, because a sparse file may be larger than its disk.
func copyFile(from, to string) (err error) {
	source, err := os.Open(from)
	if err != nil {
		return unreadable(err)
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()

	block := make([]byte, 256<<10)
	for offset := int64(0); ; {
		n, err := source.Read(block)
		if err == io.EOF {
			return target.Truncate(offset)
		} else if err != nil {
			return unreadable(err)
		}
		if slices.ContainsFunc(block[:n], func(b byte) bool { return b != 0 }) {
			if _, err := target.WriteAt(block[:n], offset); err != nil {
				return err
			}
		}
		offset += int64(n)
	}
}
