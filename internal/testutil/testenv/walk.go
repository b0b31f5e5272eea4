package testenv

import (
	"io/fs"
	"os"
	"regexp"
)

var (
	topLevel = regexp.MustCompile(
		`^(\.|README\.md|Makefile|\.clusterfuzzlite|checker|docs|fuzz|histories|impl|internal|spec)(/|$)`)
	madeByTools = regexp.MustCompile(`/(\..*|vendor|node_modules|site-packages)$|^histories/out$`)
)

// WalkProject walks the checkout at root, as [fs.WalkDir] does. It omits what users and their tools
// add: hidden files, dependencies, the results of runs, and anything new at the top level. It does
// not ask git, so it finds an uncommitted page, and works in a source archive.
func WalkProject(root string, visit fs.WalkDirFunc) error {
	return fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case topLevel.MatchString(name) && !madeByTools.MatchString(name):
			return visit(name, entry, err)
		case entry.IsDir():
			return fs.SkipDir
		}
		return nil
	})
}
