// Package manual keeps generated sections of Markdown files current.
//
// A section lies between the comments <!-- NAME --> and <!-- end of NAME -->. A test next to the
// code fails when its section is stale, and rewrites it with -update; "make docs" does that for
// all.
package manual

import (
	"fmt"
	"os"
	"strings"

	"multipaxos/internal/text/textfile"
)

func begin(name string) string { return "<!-- " + name + " -->\n" }
func end(name string) string   { return "<!-- end of " + name + " -->\n" }

// Section returns the text between the comments.
func Section(document, name string) (string, error) {
	_, rest, ok := strings.Cut(document, begin(name))
	text, _, closed := strings.Cut(rest, end(name))
	if !ok || !closed {
		return "", fmt.Errorf("missing section between <!-- %s --> and <!-- end of %s -->", name, name)
	}
	return text, nil
}

// replaceSection returns the document with the section replaced by text.
func replaceSection(document, name, text string) (string, error) {
	old, err := Section(document, name)
	if err != nil {
		return "", err
	}
	return strings.Replace(document, begin(name)+old, begin(name)+text, 1), nil
}

// Update replaces a section in a file.
func Update(path, name, text string) error {
	return Check(path, name, text, true)
}

// Check returns an error if a file's section differs from text. With update, it rewrites the
// section instead.
func Check(path, name, text string, update bool) error {
	document, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	changed, err := replaceSection(string(document), name, text)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case changed == string(document):
		return nil
	case update:
		return textfile.Write(path, changed)
	}
	line := 1 + strings.Count(string(document)[:firstDifference(string(document), changed)], "\n")
	return fmt.Errorf("%s:%d: section %q is stale: run make docs", path, line, name)
}

// firstDifference returns the index of the first difference.
func firstDifference(a, b string) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}
