// Package storedirs keeps the directories of a member's stores in the file system. A store is the
// application's database, and lives in stores/1, stores/2 and so on below the data directory. There
// can be several, because a peer's snapshot is restored into a new store.
//
// The methods are documented at the interface Dirs of impl/internal/member/store, which the
// simulator implements too. They stand apart from that package, which must not import package os.
package storedirs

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

// Dirs is the path of the directory that holds the numbered ones.
type Dirs string

// In returns the Dirs of a data directory.
func In(dataDir string) Dirs { return Dirs(ospath.Join(dataDir, "stores")) }

func (d Dirs) Lock() (io.Closer, error) {
	if err := disk.Dir(d).Make(); err != nil {
		return nil, err
	}
	return disk.Dir(d).Lock()
}

func (d Dirs) List() (numbers []uint64, err error) {
	names, err := disk.Dir(d).List()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		if number, ok := ParseNumber(name); ok {
			numbers = append(numbers, number)
		}
	}
	return numbers, err
}

func (d Dirs) Path(number uint64) string {
	return ospath.Join(string(d), strconv.FormatUint(number, 10))
}

func (d Dirs) Make(number uint64) error   { return os.Mkdir(d.Path(number), 0o700) }
func (d Dirs) Remove(number uint64) error { return os.RemoveAll(d.Path(number)) }

func (d Dirs) Sync(number uint64) error {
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

func (d Dirs) Missing(number uint64) bool { return disk.Dir(d).Missing(strconv.FormatUint(number, 10)) }

// Size returns the bytes of the files in a directory.
func (d Dirs) Size(number uint64) (size int64, err error) {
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

// ParseNumber accepts only the decimal form in which Path writes a number.
func ParseNumber(text string) (number uint64, ok bool) {
	number, _ = strconv.ParseUint(text, 10, 64)
	return number, number != 0 && strconv.FormatUint(number, 10) == text
}
