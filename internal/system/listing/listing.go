// Package listing walks directories. A symbolic link counts as its target, no directory is visited
// twice, and hidden files are listed apart.
package listing

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/internal/system/ospath"
)

// A Dir has the names of a directory's entries. Each list is sorted.
type Dir struct {
	Path       string
	Dirs       []string // Dirs includes hidden directories.
	Files      []string // Files has the regular files.
	Unreadable []string // Unreadable has broken links, pipes, sockets and devices.
	Hidden     []string // Hidden has the hidden entries other than directories. No other list has them.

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
			d.Hidden = append(d.Hidden, name)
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

// Walk visits root, and then each directory below it. visit may remove names from Dirs to skip them.
//
// Walk follows links after the other directories, so that a link such as Jepsen's "latest" does not
// rename a directory. Hidden directories come last, so that a link does rename those. Walk does not
// follow a link to a parent of root, which would lead to the runs beside this one.
func Walk(root string, visit func(*Dir) error) error {
	top, err := realPath(root)
	if err != nil {
		return err
	}
	visited := map[string]bool{}
	for dir := top; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		visited[filepath.Dir(dir)] = true
	}

	links, hidden := []string{ospath.Join(root)}, []string(nil)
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
			if IsHidden(name) {
				hidden = append(hidden, d.Join(name))
			} else if d.links[name] {
				links = append(links, d.Join(name))
			} else if err := walk(d.Join(name)); err != nil {
				return err
			}
		}
		return nil
	}
	for i := 0; i < len(links) && err == nil; i++ {
		if err = walk(links[i]); i == len(links)-1 {
			links, hidden = append(links, hidden...), nil
		}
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
