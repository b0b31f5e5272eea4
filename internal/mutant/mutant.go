// Package mutant reads, applies and compiles mutants: small, deliberate bugs that test whether the
// checks detect them. The source tree is never modified; go build -overlay compiles edited copies.
//
// A mutant is a file named ID.diff, with a header and one or more hunks:
//
//	# title: a record is acknowledged without fsync
//	# killed-by: Durability
//	--- impl/disk/log.go
//	@@
//	-	if err := l.file.Sync(); err != nil {
//	-		return err
//	-	}
//	 	l.size += len(record)
//
// The test that runs a set of mutants defines the header keys. Paths are relative to the module
// root. Hunks have no line numbers: the lines that start with a space or a minus sign must occur
// together exactly once in the file. An edit elsewhere therefore leaves a mutant valid, and an edit
// nearby is reported by this package's tests. After a rename, a diff may apply but no longer
// compile. CI finds that with "go test ./internal/mutant -run Compile".
package mutant

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Mutant is a parsed diff.
type Mutant struct {
	ID     string // file name without ".diff"
	Path   string // file name as it appears in errors
	Header map[string]string
	Hunks  []Hunk
}

// A Hunk replaces consecutive lines of one file.
type Hunk struct {
	File     string // slash-separated, relative to the module root
	Line     int    // line of the hunk's "@@" in the diff
	Old, New []string
}

// Load parses all diffs in a directory of fsys, in order of file name. A directory without any is
// an error, so that a mistyped name cannot make a test pass.
func Load(fsys fs.FS, dir string) ([]Mutant, error) {
	entries, err := fs.ReadDir(fsys, dir)
	if err != nil {
		return nil, err
	}
	var all []Mutant
	for _, entry := range entries {
		if path.Ext(entry.Name()) != ".diff" || entry.Name()[0] == '.' {
			continue
		}
		name := path.Join(dir, entry.Name())
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, err
		}
		m, err := Parse(name, string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no .diff files", dir)
	}
	return all, nil
}

// Parse parses the text of the diff with the given file name.
func Parse(name, text string) (Mutant, error) {
	m := Mutant{ID: strings.TrimSuffix(path.Base(name), ".diff"), Path: name, Header: map[string]string{}}
	text, complete := strings.CutSuffix(text, "\n")
	if !complete {
		return m, fmt.Errorf("%s: missing newline at end of file", name)
	}
	file := ""
	for i, line := range strings.Split(text, "\n") {
		var err error
		switch {
		case strings.HasPrefix(line, "# ") && file == "":
			err = m.parseHeader(line[2:])
		case strings.HasPrefix(line, "--- "):
			if file = line[4:]; !fs.ValidPath(file) {
				err = fmt.Errorf("%q is not a path inside the module", file)
			}
		case line == "@@" && file != "":
			m.Hunks = append(m.Hunks, Hunk{File: file, Line: i + 1})
		case len(m.Hunks) > 0 && m.Hunks[len(m.Hunks)-1].File == file:
			err = m.Hunks[len(m.Hunks)-1].parseLine(line)
		default:
			err = errors.New(`expected "# key: value", "--- file" or "@@"`)
		}
		if err != nil {
			return m, fmt.Errorf("%s:%d: %w", name, i+1, err)
		}
	}
	if len(m.Hunks) == 0 {
		return m, fmt.Errorf("%s: no hunks", name)
	}
	for _, h := range m.Hunks {
		if len(h.Old) == 0 {
			return m, fmt.Errorf("%s:%d: hunk has no context or removed lines to locate it", name, h.Line)
		}
		if slices.Equal(h.Old, h.New) {
			return m, fmt.Errorf("%s:%d: hunk changes nothing", name, h.Line)
		}
	}
	return m, nil
}

func (m *Mutant) parseHeader(line string) error {
	key, value, _ := strings.Cut(line, ": ")
	if value == "" {
		return errors.New(`header is not of the form "# key: value"`)
	}
	if m.Header[key] != "" {
		return fmt.Errorf("duplicate header %q", key)
	}
	m.Header[key] = value
	return nil
}

func (h *Hunk) parseLine(line string) error {
	if line == "" {
		line = " " // Editors strip the space of an empty context line.
	}
	switch line[0] {
	case ' ':
		h.Old = append(h.Old, line[1:])
		h.New = append(h.New, line[1:])
	case '-':
		h.Old = append(h.Old, line[1:])
	case '+':
		h.New = append(h.New, line[1:])
	default:
		return errors.New(`hunk line does not start with " ", "-" or "+"`)
	}
	return nil
}

// Apply returns the mutated text of each file that m changes, keyed by its path below root.
func (m Mutant) Apply(root string) (map[string]string, error) {
	edited := map[string]string{}
	for _, h := range m.Hunks {
		var err error
		text, ok := edited[h.File]
		if !ok {
			text, err = readSource(root, h.File)
		}
		if err == nil {
			edited[h.File], err = h.apply(text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", m.Path, h.Line, err)
		}
	}
	return edited, nil
}

func (h Hunk) apply(text string) (string, error) {
	lines := strings.Split(text, "\n")
	var matches []int
	for i := 0; i+len(h.Old) <= len(lines); i++ {
		if slices.Equal(lines[i:i+len(h.Old)], h.Old) {
			matches = append(matches, i)
		}
	}
	if len(matches) != 1 {
		return "", fmt.Errorf("hunk matches %s in %d places, not exactly one:\n%s",
			h.File, len(matches), strings.Join(h.Old, "\n"))
	}
	at := matches[0]
	return strings.Join(slices.Concat(lines[:at], h.New, lines[at+len(h.Old):]), "\n"), nil
}

func readSource(root, file string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(file)))
	return string(text), err
}
