// Package listing finds the inputs of a check in a directory.
//
// A check that overlooks a file may pass although that file has a violation. So all commands search
// by the same rules:
//
//   - A symbolic link counts as its target, and no directory is visited twice.
//   - Hidden files are left out, because editors, rsync and macOS's tar put them beside others.
//   - An entry that is named like an input is returned even if it cannot be read, such as a broken
//     link or history.edn.gz. The caller then fails on it. Only a file whose original lies beside
//     it is left out.
package listing

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"multipaxos/internal/system/ospath"
)

// A Dir has the names of a directory's entries. Each list is sorted.
type Dir struct {
	Path       string
	Dirs       []string // Dirs includes hidden directories.
	Files      []string // Files has the regular files.
	Unreadable []string // Unreadable has broken links, pipes, sockets and devices.

	links map[string]bool
}

// List reads a directory.
func List(path string) (*Dir, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	d := &Dir{Path: path, links: map[string]bool{}}
	for _, entry := range entries {
		name, mode := entry.Name(), entry.Type()
		if mode == fs.ModeSymlink {
			d.links[name] = true
			if target, err := os.Stat(d.Join(name)); err == nil {
				mode = target.Mode()
			}
		}
		switch {
		case mode.IsDir():
			d.Dirs = append(d.Dirs, name)
		case IsHidden(name):
		case mode.IsRegular():
			d.Files = append(d.Files, name)
		default:
			d.Unreadable = append(d.Unreadable, name)
		}
	}
	return d, nil
}

// IsHidden reports whether a name begins with a dot.
func IsHidden(name string) bool { return strings.HasPrefix(name, ".") }

// Join returns the path of an entry.
func (d *Dir) Join(name string) string { return ospath.Join(d.Path, name) }

// Walk visits root, and then each directory below it. The visitor can skip subdirectories by
// removing them from [Dir.Dirs], and can end the walk with [fs.SkipAll].
//
// Walk follows links last, so that a link such as Jepsen's "latest" does not rename a directory. It
// does not follow a link to a parent of root, which would lead to the runs beside this one.
func Walk(root string, visit func(*Dir) error) error {
	top, err := realPath(root)
	if err != nil {
		return err
	}
	visited := map[string]bool{}
	for dir := top; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		visited[filepath.Dir(dir)] = true
	}

	links := []string{ospath.Join(root)}
	var walk func(path string) error
	walk = func(path string) error {
		real, err := realPath(path)
		if err != nil || visited[real] {
			return err
		}
		visited[real] = true
		d, err := List(path)
		if err != nil {
			return err
		}
		if err := visit(d); err != nil {
			return err
		}
		for _, name := range d.Dirs {
			if d.links[name] {
				links = append(links, d.Join(name))
			} else if err := walk(d.Join(name)); err != nil {
				return err
			}
		}
		return nil
	}
	for i := 0; i < len(links) && err == nil; i++ {
		err = walk(links[i])
	}
	if errors.Is(err, fs.SkipAll) {
		return nil
	}
	return err
}

func realPath(path string) (string, error) {
	absolute, err := ospath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// Find returns the sorted paths of the entries that are named like an input. That includes a name
// that continues the name of a missing input, as in history.edn.gz or history.edn~.
func (d *Dir) Find(isInput func(name string) bool) (paths []string) {
	for _, name := range slices.Sorted(slices.Values(slices.Concat(d.Files, d.Unreadable))) {
		if isInput(name) || d.replacesInput(name, isInput) {
			paths = append(paths, d.Join(name))
		}
	}
	return paths
}

// replacesInput reports whether a name begins with that of an input which is missing.
func (d *Dir) replacesInput(name string, isInput func(string) bool) bool {
	for end, r := range name {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			continue
		}
		// A name without an extension begins too many others: README.md is no copy of README.
		original := name[:end]
		if (strings.Contains(original, ".") || original == unpacked(name)) && isInput(original) {
			_, exists := slices.BinarySearch(d.Files, original)
			return !exists
		}
	}
	return false
}

// Named is [Dir.Find] for the input that has the given name.
func (d *Dir) Named(name string) []string {
	return d.Find(func(other string) bool { return other == name })
}

// Has reports whether an entry is named like one of the inputs.
func (d *Dir) Has(names ...string) bool {
	return len(d.Find(func(name string) bool { return slices.Contains(names, name) })) > 0
}

// File returns the path of the input that has the given name in a directory, or "" if there is
// none. It fails if an entry is named like that input, but is not a regular file of that name.
func File(dir, name string) (string, error) {
	d, err := List(dir)
	if err != nil {
		return "", err
	}
	if slices.Contains(d.Files, name) {
		return d.Join(name), nil
	}
	if slices.Contains(d.Dirs, name) {
		return "", UnreadError(d.Join(name))
	}
	if paths := append(d.Named(name), d.PackedLike(name)...); len(paths) > 0 {
		return "", UnreadError(paths[0])
	}
	return "", nil
}

// UnreadError returns the error for an entry that is named like an input, and cannot be read as
// one.
func UnreadError(path string) error {
	const orRemove = ", or move it away if it is no part of the run"
	switch info, err := os.Stat(path); {
	case err != nil:
		return fmt.Errorf("%s is a broken link: restore its target%s", path, orRemove)
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file: replace it with one%s", path, orRemove)
	case unpacked(path) != path:
		return fmt.Errorf("%s is compressed: unpack it%s", path, orRemove)
	}
	return fmt.Errorf("%s is named like an input that is missing: rename it%s", path, orRemove)
}

var (
	packedSuffix = regexp.MustCompile(`(?i)(\.(tar|tgz|gz|bz2|xz|zst|lz4|br|zip|7z))+$`)
	number       = regexp.MustCompile(`\d+`)
)

func unpacked(name string) string { return packedSuffix.ReplaceAllString(name, "") }

// CommonName returns what the names of several runs, clients or nodes have in common: the last
// element of the path, without numbers and without a suffix such as .gz.
func CommonName(path string) string {
	return number.ReplaceAllString(unpacked(filepath.Base(path)), "")
}

// PackedLike returns the paths of the archives that stand for a missing file which is named like
// one of the inputs, apart from its numbers. [Dir.Find] overlooks two kinds of these: Windows packs
// client-2.json as client-2.zip, and logrotate packs its older part as client-2.json.1.gz.
func (d *Dir) PackedLike(inputs ...string) (paths []string) {
	extensions := map[string]string{} // by the names that an archive may have in common with an input
	for _, input := range inputs {
		name, extension := CommonName(input), filepath.Ext(input)
		extensions[strings.TrimSuffix(name, extension)], extensions[name+"."] = extension, ""
	}
	for _, name := range d.Files {
		extension, isLike := extensions[CommonName(name)]
		_, exists := slices.BinarySearch(d.Files, unpacked(name)+extension)
		if isLike && !exists && unpacked(name) != name {
			paths = append(paths, d.Join(name))
		}
	}
	return paths
}

// LostDirs returns the paths of the archives and broken links that stand for a missing directory
// whose [CommonName] is one of those given. For "client-", that may be client-2.tar.gz.
func (d *Dir) LostDirs(commonNames ...string) (paths []string) {
	archives := slices.DeleteFunc(slices.Clone(d.Files), func(name string) bool { return unpacked(name) == name })
	for _, name := range slices.Concat(archives, d.Unreadable) {
		_, exists := slices.BinarySearch(d.Dirs, unpacked(name))
		if !exists && slices.Contains(commonNames, CommonName(name)) {
			paths = append(paths, d.Join(name))
		}
	}
	return paths
}

// LostBeside returns the [Dir.LostDirs] that are named like one of the directories beside them. The
// directories are those of a walk from root in which the caller has found inputs.
func LostBeside(root string, dirs []string) (paths []string, err error) {
	names := map[string][]string{} // by parent
	for _, dir := range dirs {
		if parent := ospath.Dir(dir); dir != ospath.Join(root) {
			names[parent] = append(names[parent], CommonName(dir))
		}
	}
	for _, parent := range slices.Sorted(maps.Keys(names)) {
		d, err := List(parent)
		if err != nil {
			return nil, err
		}
		paths = append(paths, d.LostDirs(names[parent]...)...)
	}
	return paths, nil
}

// BrokenLinks returns the paths of the links whose targets cannot be reached.
func (d *Dir) BrokenLinks() (paths []string) {
	for _, name := range d.Unreadable {
		if _, err := os.Stat(d.Join(name)); err != nil {
			paths = append(paths, d.Join(name))
		}
	}
	return paths
}
