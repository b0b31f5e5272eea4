package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"multipaxos/impl/disk"
	"multipaxos/internal/system/ospath"
)

// Dirs are the numbered directories of a member's stores. Numbers start at 1. The methods may be
// called concurrently, for different directories.
type Dirs interface {
	// Lock keeps other processes out until the lock is closed, or this process has ended. It
	// precedes all calls but List and Path.
	Lock() (io.Closer, error)
	// List returns the numbers of all directories, in any order.
	List() ([]uint64, error)
	// Path returns the argument of Options.Store for a directory.
	Path(number uint64) string
	// Make makes an empty directory. A crash may undo that, until Sync.
	Make(number uint64) error
	// Sync makes the name of a directory durable, and the names within it.
	Sync(number uint64) error
	// Size returns the bytes of the files in a directory.
	Size(number uint64) (int64, error)
	// Remove removes a directory with its contents. A crash may undo that, in whole or in part.
	Remove(number uint64) error
}

// DirsIn returns the Dirs of a data directory in the file system.
func DirsIn(dataDir string) Dirs { return osDirs(ospath.Join(dataDir, "stores")) }

// osDirs is the path of the directory that holds the numbered ones.
type osDirs string

func (d osDirs) Lock() (io.Closer, error) {
	if err := disk.Dir(d).Make(); err != nil {
		return nil, err
	}
	return disk.Dir(d).Lock()
}

func (d osDirs) List() (numbers []uint64, err error) {
	names, err := disk.Dir(d).List()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		if number, ok := parseNumber(name); ok {
			numbers = append(numbers, number)
		}
	}
	return numbers, err
}

func (d osDirs) Path(number uint64) string {
	return ospath.Join(string(d), strconv.FormatUint(number, 10))
}

func (d osDirs) Make(number uint64) error   { return os.Mkdir(d.Path(number), 0o700) }
func (d osDirs) Remove(number uint64) error { return os.RemoveAll(d.Path(number)) }

func (d osDirs) Sync(number uint64) error {
	err := filepath.WalkDir(d.Path(number), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			err = syncDir(path)
		}
		return err
	})
	return errors.Join(err, syncDir(string(d)))
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (d osDirs) Size(number uint64) (size int64, err error) {
	err = filepath.WalkDir(d.Path(number), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil { // the database may have removed the file meanwhile
			size += info.Size()
		}
		return nil
	})
	return size, err
}

// parseNumber accepts only the decimal form that this package writes.
func parseNumber(text string) (number uint64, ok bool) {
	number, _ = strconv.ParseUint(text, 10, 64)
	return number, number != 0 && strconv.FormatUint(number, 10) == text
}
