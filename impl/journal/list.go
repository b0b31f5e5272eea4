package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

// List returns the paths of the journals in a directory and its subdirectories, and fails if there
// are none. It leaves out files that end before their header does: a node that is killed as it
// starts leaves such a file, and has not taken a step yet.
func List(dir string) (paths []string, err error) {
	none := fmt.Errorf("%s: directory contains no journals (*%s)", dir, Suffix)
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, Suffix) {
			return err
		}
		r, err := Open(path)
		if errors.Is(err, errNoHeader) {
			none = err
			return nil
		}
		if err != nil {
			return err
		}
		paths = append(paths, path)
		return r.Close()
	})
	if err == nil && len(paths) == 0 {
		err = none
	}
	return paths, err
}
