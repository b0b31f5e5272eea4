package ospath

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Glob returns the sorted paths below dir that match a slash-separated pattern. Unlike
// [filepath.Glob] on a joined path, it treats brackets and other metacharacters in dir literally.
// Like a shell, it omits hidden files, such as an editor's locks.
func Glob(dir, pattern string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(cmp.Or(dir, ".")), pattern)
	names = slices.DeleteFunc(names, func(name string) bool { return filepath.Base(name)[0] == '.' })
	for i, name := range names {
		names[i] = Join(dir, filepath.FromSlash(name))
	}
	return names, err
}
