// Package tlamodule reads a TLA+ module together with the modules that it extends. Tools that
// inspect the specification use it, so that they do not depend on which file holds a definition.
package tlamodule

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A Module is one file of a specification.
type Module struct {
	File string // File is the base name, such as "MultiPaxos.tla".
	Text string
}

var (
	comment = regexp.MustCompile(`(?s)\(\*.*?\*\)|\\\*[^\n]*`)
	extends = regexp.MustCompile(`(?m)(?:^|----)[ \t]*EXTENDS\s+(\w+(?:\s*,\s*\w+)*)`)
	word    = regexp.MustCompile(`\w+`)
)

// Read returns the module at path and all that it extends, directly or indirectly. Each module
// follows those that it extends. A module without a file in the same directory is taken to be a
// standard module, and is left out.
func Read(path string) ([]Module, error) {
	var modules []Module
	seen := map[string]bool{}
	var visit func(path string) error
	visit = func(path string) error {
		seen[path] = true
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, extended := range Extended(path, string(text)) {
			if seen[extended] {
				continue
			}
			if err := visit(extended); err != nil {
				return err
			}
		}
		modules = append(modules, Module{File: filepath.Base(path), Text: string(text)})
		return nil
	}
	if err := visit(filepath.Clean(path)); err != nil {
		return nil, err
	}
	return modules, nil
}

// Extended returns the paths of the modules that a module names in its EXTENDS and that have a file
// beside it.
func Extended(path, text string) (paths []string) {
	match := extends.FindStringSubmatch(comment.ReplaceAllString(text, " "))
	if match == nil {
		return nil
	}
	for _, name := range word.FindAllString(match[1], -1) {
		extended := filepath.Join(filepath.Dir(path), name+".tla")
		if _, err := os.Stat(extended); err == nil {
			paths = append(paths, extended)
		}
	}
	return paths
}

// Text returns the concatenated text of the modules that [Read] returns.
func Text(path string) (string, error) {
	modules, err := Read(path)
	var all strings.Builder
	for _, m := range modules {
		all.WriteString(m.Text + "\n")
	}
	return all.String(), err
}
