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

// OSDirs implements Dirs in the file system. It is the path of the directory that holds the
// numbered ones.
type OSDirs string

// DirsIn returns the OSDirs of a data directory.
func DirsIn(dataDir string) OSDirs { return OSDirs(ospath.Join(dataDir, "stores")) }

func (d OSDirs) Lock() (io.Closer, error) {
	if err := disk.Dir(d).Make(); err != nil {
		return nil, err
	}
	return disk.Dir(d).Lock()
}

func (d OSDirs) List() (numbers []uint64, err error) {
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

func (d OSDirs) Path(number uint64) string {
	return ospath.Join(string(d), strconv.FormatUint(number, 10))
}

func (d OSDirs) Make(number uint64) error   { return os.Mkdir(d.Path(number), 0o700) }
func (d OSDirs) Remove(number uint64) error { return os.RemoveAll(d.Path(number)) }

func (d OSDirs) Sync(number uint64) error {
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

func (d OSDirs) Missing(number uint64) bool {
	return disk.Dir(d).Missing(strconv.FormatUint(number, 10))
}

// Size returns the bytes of the files in a directory.
func (d OSDirs) Size(number uint64) (size int64, err error) {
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

// parseNumber accepts only the decimal form in which Path writes a number.
func parseNumber(text string) (number uint64, ok bool) {
	number, _ = strconv.ParseUint(text, 10, 64)
	return number, number != 0 && strconv.FormatUint(number, 10) == text
}
