// Package tlamodule reads a TLA+ module together with the modules that it extends. Tools that
// inspect the specification use it, so that they do not depend on which file holds a definition.
package tlamodule

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/text/textfile"
)

// A Module is one file of a specification.
type Module struct {
	File string // File is the base name, such as "MultiPaxos.tla".
	Text string
}

// maxSize is the size of the largest module that [Read] accepts.
const maxSize = 1 << 20

func readFile(path string) ([]byte, error) {
	text, err := textfile.ReadLimited(path, maxSize)
	if len(text) > maxSize {
		return nil, fmt.Errorf("%s: the module is larger than the limit of %d MiB", path, maxSize>>20)
	}
	return text, err
}

// Read returns the module at path and all that it extends, directly or indirectly. Each module
// follows those that it extends. A module without a file in the same directory is taken to be a
// standard module, and is left out.
func Read(path string) ([]Module, error) {
	var modules []Module
	seen := map[string]bool{}
	var visit func(path string) error
	visit = func(path string) error {
		seen[path] = true
		text, err := readFile(path)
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
	for _, u := range Units(text) {
		if u.Nested || u.Tokens[0].Text != "EXTENDS" {
			continue
		}
		for _, name := range u.Tokens[1:] {
			extended := filepath.Join(filepath.Dir(path), name.Text+".tla")
			if _, err := os.Stat(extended); err == nil {
				paths = append(paths, extended)
			}
		}
	}
	return paths
}

var importKeyword = regexp.MustCompile(`EXTENDS|INSTANCE`)

// Imports returns the names that follow EXTENDS or INSTANCE anywhere in a file. It takes no part of
// the file for a comment or a string, so it may return too many names, but misses no module.
func Imports(text string) (names []string) {
	for _, at := range importKeyword.FindAllStringIndex(text, -1) {
		l := lexer{text: text[at[1]:]}
		for l.next() {
			if n := len(l.tokens); n > 0 && n%2 == 0 && l.tokens[n-1].Text != "," {
				break // The list of names has ended.
			}
		}
		for i := 0; i < len(l.tokens); i += 2 {
			names = append(names, l.tokens[i].Text)
		}
	}
	return names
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

// LinkLibrary returns a search path for TLC's property TLA-Library. It replaces each directory of
// the path whose name contains a colon by a symlink in dir, because TLC would split the name.
func LinkLibrary(path, dir string) string {
	const separator = string(os.PathListSeparator)
	parts := strings.Split(path, separator)
	for i := 0; i < len(parts); i++ {
		for end := len(parts); end > i+1; end-- {
			name, link := strings.Join(parts[i:end], separator), filepath.Join(dir, fmt.Sprint("library", i))
			if info, err := os.Stat(name); err == nil && info.IsDir() {
				_ = os.Symlink(name, link) // The link may exist. If it is missing, TLC reports a missing module.
				parts = slices.Replace(parts, i, end, link)
				break
			}
		}
	}
	return strings.Join(parts, separator)
}
