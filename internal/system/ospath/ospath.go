// Package ospath builds paths that mean what they mean to the kernel.
//
// Package filepath removes ".." from the text of a path, which names another file if a symbolic
// link precedes it. If current links to releases/1, the kernel takes current/../data to be
// releases/data, whereas filepath.Join returns data. filepath.Abs has the same flaw, because it
// takes the working directory from $PWD, links included.
package ospath

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const separator = string(filepath.Separator)

// Join is like [filepath.Join], but follows each symbolic link that ".." leads out of. Other links
// stay in the path, and without ".." it does not access the file system.
func Join(elements ...string) string {
	if !slices.ContainsFunc(elements, func(e string) bool { return strings.Contains(e, "..") }) {
		return filepath.Join(elements...)
	}

	nonEmpty := slices.DeleteFunc(slices.Clone(elements), func(e string) bool { return e == "" })
	path := strings.Join(nonEmpty, separator)
	joined := "."
	if filepath.IsAbs(path) {
		joined = separator
	}
	for name := range strings.SplitSeq(path, separator) {
		if name == ".." && isLink(joined) {
			target, err := filepath.EvalSymlinks(joined)
			if err != nil {
				return path // The link is broken, which the kernel reports when the path is used.
			}
			joined = target
		}
		joined = filepath.Join(joined, name)
	}
	return joined
}

func isLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// Dir is like [filepath.Dir], with the rule of Join.
func Dir(path string) string {
	dir, _ := filepath.Split(path)
	return Join(cmp.Or(strings.TrimRight(dir, separator), dir, "."))
}

// Abs is like [filepath.Abs], with the rule of Join. It resolves the links in the working
// directory, so the result stays valid if one of them is later pointed elsewhere.
func Abs(path string) (string, error) {
	if filepath.IsAbs(path) {
		return Join(path), nil
	}
	wd, err := os.Getwd()
	if err != nil {
		return "", err
	}
	if wd, err = filepath.EvalSymlinks(wd); err != nil {
		return "", err
	}
	return Join(wd, path), nil
}

// DataDir returns the absolute path of a node's data directory, which need not exist.
//
// That is Abs(path), unless an earlier release has stored the data elsewhere: up to release 5,
// ".." was removed from the text of the path, and in release 6 also from that of $PWD. A node that
// overlooked its data could create a second cluster, so DataDir returns the place that has files.
// It fails if several have.
func DataDir(path string) (string, error) {
	dir, err := Abs(path)
	release5, err5 := Abs(filepath.Clean(path))
	release6, err6 := filepath.Abs(path)
	if err := errors.Join(err, err5, err6); err != nil {
		return "", err
	}

	var used []string
	for _, place := range []string{dir, release5, release6} {
		isKnown := slices.ContainsFunc(used, func(other string) bool { return isSameFile(place, other) })
		if !isKnown && hasFiles(place) {
			used = append(used, place)
		}
	}
	switch len(used) {
	case 0:
		return dir, nil
	case 1:
		return used[0], nil
	}
	return "", fmt.Errorf("data directory %s is ambiguous because of a symbolic link: %s have files; "+
		"configure the absolute path of the right one", path, strings.Join(used, " and "))
}

// KeysDir returns the path of a directory of keys. That is Join(path), unless there are files where
// releases up to 6 kept them, which removed ".." from the text of the path.
func KeysDir(path string) string {
	if earlier := filepath.Clean(path); hasFiles(earlier) {
		return earlier
	}
	return Join(path)
}

func hasFiles(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return len(entries) > 0
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return a == b || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
