// Command module copies this module under another module path, so that it can be published and
// installed with a plain go get. Run it in the module root:
//
//	go run ./internal/cmd/module example.org/paxos DIR
//
// This module's own path has no host, so go get, go install and pkg.go.dev cannot find it. A module
// that requires it needs a replace directive, or fails with "missing dot in first path element". Go
// obeys that directive only in the main module, so a library cannot supply it for its users.
//
// The copy is the whole project, with its tests and its manual. Only the module path differs: file
// formats, metrics and the wire protocol keep their names. make upgrade, a part of make check-deep,
// needs this repository's history, and does not work in the copy.
//
// In a Go string, this command recognizes the module's path only if a slash follows. So write the
// path with a slash wherever the copy must have the new one.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	if len(os.Args) != 3 || os.Args[1] == "" || os.Args[2] == "" {
		fmt.Fprintln(os.Stderr, "usage: module PATH DIR, as in: module example.org/paxos ../published")
		os.Exit(2)
	}
	if err := Copy(".", os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "module:", err)
		os.Exit(2)
	}
	// Without --force, the user's own ignore rules could make git omit files, such as *.diff.
	fmt.Printf("%s is in %s. Commit all of it (git add --force .), and publish it with a tag such as v1.0.0; "+
		"then others run: go get %[1]s@latest\n", os.Args[1], os.Args[2])
}

// modulePath matches importable module paths with a host.
var modulePath = regexp.MustCompile(`^[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+$`)

// Copy writes the module's files to a directory that must be new or empty.
func Copy(from, path, to string) error {
	if !modulePath.MatchString(path) {
		return fmt.Errorf("invalid module path %q: it must start with a host, as in example.org/paxos", path)
	}
	if list, err := os.ReadDir(to); err == nil && len(list) > 0 {
		return fmt.Errorf("directory %s is not empty", to)
	}
	names, err := files(from)
	if err != nil {
		return err
	}
	old, err := readModulePath(from)
	if err != nil {
		return err
	}
	r := newRenamer(old, path)
	for _, name := range names {
		if err := copyFile(r, filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

var moduleDirective = regexp.MustCompile(`(?m)^module (\S+)`)

func readModulePath(dir string) (string, error) {
	file := filepath.Join(dir, "go.mod")
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	directive := moduleDirective.FindSubmatch(text)
	if directive == nil {
		return "", fmt.Errorf("%s has no module directive", file)
	}
	return string(directive[1]), nil
}

// files lists the tracked and unignored files or, without git, all files.
func files(dir string) (names []string, err error) {
	git := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	git.Dir = dir
	if list, err := git.Output(); err == nil && len(list) > 0 {
		return strings.Split(strings.TrimSuffix(string(list), "\x00"), "\x00"), nil
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && (d.Name() == ".git" || d.Name() == ".bin") {
			return fs.SkipDir
		}
		if err == nil && d.Type().IsRegular() {
			names = append(names, path)
		}
		return err
	})
	return names, err
}

func copyFile(r *renamer, from, to string) error {
	info, err := os.Stat(from)
	if errors.Is(err, fs.ErrNotExist) { // The file is tracked but deleted, or is an editor's lock.
		return nil
	} else if err != nil {
		return err
	}
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, r.rename(from, text), info.Mode().Perm())
}
