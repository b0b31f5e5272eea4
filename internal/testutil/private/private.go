// Package private checks that files with a cluster's state are hidden from other users.
package private

import (
	"io/fs"
	"path/filepath"
	"slices"
	"testing"
)

// Check fails the test if another user has access to a file or directory in the tree at root. It
// returns the base names of the files, so that the test can tell that the expected ones were there.
// Files with the given base names are skipped.
func Check(t testing.TB, root string, skipped ...string) (files []string) {
	t.Helper()
	err := filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil || slices.Contains(skipped, info.Name()) {
			return err
		}
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v, which gives other users access", path, info.Mode())
		}
		if !info.IsDir() {
			files = append(files, info.Name())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
