// Package inputs decides what a check reads in a directory.
//
// A check that overlooks a file may pass although that file has a violation. So [Sort] gives each
// entry a [Class], and [Directory.Verdict] withholds a pass unless all classes allow one. Names
// say which files form a run (layouts.go). Whether any other file is harmless depends on its
// content (content.go).
package inputs

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/internal/system/ospath"
)

// A Class says what a check does with an entry of a directory.
type Class string

// The classes that allow a pass. The verdict names the entries of the last two.
const (
	Read     Class = "read"     // a file of an Input
	Copy     Class = "copy"     // a file that repeats other entries, or their beginnings
	Output   Class = "output"   // what a tool has derived from a run, such as a plot
	Harmless Class = "harmless" // a file that was opened, and has no operations
	Unopened Class = "unopened" // such as a tested database's file, or a .zst beside its original
)

// The classes that prevent a pass.
const (
	Unchecked Class = "unchecked" // a file with operations
	Opaque    Class = "opaque"    // an entry that may hide operations, such as a broken link
)

// An Entry is a file in or below a directory, or a run that has lost its files.
type Entry struct {
	Path  string
	Class Class

	// Problem is set if the entry prevents a pass. It continues a sentence, and ends with a remedy.
	Problem string
}

func unchecked(path string) Entry {
	return Entry{path, Unchecked, "has operations that are not checked: name the inputs on the command line"}
}

// A Layout says which files of a directory form a run.
type Layout int

// The layouts.
const (
	Clients Layout = iota // all files with operations, and the others with their extensions
	Whole                 // one file with the usual name of a history
	Jepsen                // a test of Jepsen or Maelstrom
	Etcd                  // a report of etcd's robustness tests
	Run                   // a trace or a history of this project, or both
	Cluster               // the journals of a real cluster, in any subdirectories
)

// IsPlain reports whether no known tool has written the layout. Several such directories may be
// separate runs, or the clients of one run.
func (l Layout) IsPlain() bool { return l == Clients || l == Whole }

// IsOneFile reports whether the layout has its whole history in one file of another system.
func (l Layout) IsOneFile() bool { return l == Whole || l == Jepsen }

// An Input is the files of one run. A Jepsen test that has lost its history has none.
type Input struct {
	Dir    string
	Layout Layout
	Files  []string
}

// File returns the path of the file in Dir that has the given name, or "" if the input has none.
func (in Input) File(name string) string {
	if path := ospath.Join(in.Dir, name); slices.Contains(in.Files, path) {
		return path
	}
	return ""
}

// A Directory has the sorted entries in and below a directory.
type Directory struct {
	Path    string
	Inputs  []Input
	Entries []Entry
}

// relative returns a path without the root, which becomes "".
func (d *Directory) relative(path string) string {
	if path == d.Path {
		return ""
	}
	return strings.TrimPrefix(path, strings.TrimSuffix(d.Path, string(filepath.Separator))+string(filepath.Separator))
}

// holds reports whether a path is in or below the directory of an input.
func (d *Directory) holds(in Input, path string) bool {
	return in.Dir == d.Path || strings.HasPrefix(path, in.Dir+string(filepath.Separator))
}

// Only returns the input of a directory that is itself one run.
func (d *Directory) Only() (in Input, ok bool) {
	if len(d.Inputs) != 1 || d.Inputs[0].Dir != d.Path {
		return in, false
	}
	return d.Inputs[0], true
}

// AsClients returns the directory in which all files with operations are of one run. If a tool has
// written the directory for one run, it stays as it is. The files with operations become [Read] in
// d as well, so that the verdict on d agrees with what is checked.
func (d *Directory) AsClients() *Directory {
	if in, ok := d.Only(); ok && !in.Layout.IsPlain() || len(d.Inputs) == 0 {
		return d
	}
	all, lost := Input{Dir: d.Path, Layout: Clients}, []Entry(nil)
	for _, in := range d.Inputs {
		if all.Files = append(all.Files, in.Files...); len(in.Files) == 0 {
			lost = append(lost, Entry{in.Dir, Opaque, "has no history: restore it"})
		}
	}
	for i, e := range d.Entries {
		if e.Class == Unchecked {
			all.Files, d.Entries[i] = append(all.Files, e.Path), Entry{Path: e.Path, Class: Read}
		}
	}
	return &Directory{d.Path, []Input{all}, slices.Concat(d.Entries, lost)}
}

// Verdict turns the result of checking the inputs into the result for the whole directory. It
// replaces a pass, which is nil, by an error that names the entries which prevent one. A nil
// Directory stands for a single file, whose result is final.
func (d *Directory) Verdict(result error) error {
	if result != nil || d == nil {
		return result
	}
	return d.refusal(d.Path, func(Entry) bool { return true })
}

// Incomplete returns an error if an entry that prevents a pass may be a further file of an input.
// Such an entry withholds a violation too, because it may have the write that explains a response.
// A file with operations is no journal, so it cannot explain what a cluster has recorded.
func (d *Directory) Incomplete(in Input) error {
	return d.refusal(in.Dir, func(e Entry) bool {
		return d.holds(in, e.Path) &&
			(in.Layout == Clients || in.Layout == Etcd || in.Layout == Cluster && e.Class == Opaque)
	})
}

func (d *Directory) refusal(dir string, matters func(Entry) bool) error {
	text, others := "", []string(nil)
	for _, e := range d.Entries {
		switch {
		case e.Class != Unchecked && e.Class != Opaque || !matters(e):
		case text == "":
			text = fmt.Sprintf("%s: no verdict: %s %s, or move it away", dir, e.Path, e.Problem)
		default:
			others = append(others, e.Path)
		}
	}
	if text == "" {
		return nil
	} else if len(others) > 0 {
		text += "; not checked either: " + excerpt(others)
	}
	return errors.New(optext.Printable(text))
}

// Notes returns the lines of a verdict that name the harmless entries, and the unopened ones.
func (d *Directory) Notes() []string {
	note := func(class Class, words string) []string {
		var paths []string
		for _, e := range d.Entries {
			if e.Class == class {
				paths = append(paths, d.relative(e.Path))
			}
		}
		return optext.LeftOut(len(paths), "file", words+optext.Printable(excerpt(paths)))
	}
	return slices.Concat(note(Harmless, " without operations: "), note(Unopened, ", not opened: "))
}

// maxNamed is the number of entries that a message names.
const maxNamed = 8

func excerpt(paths []string) string {
	if len(paths) <= maxNamed {
		return strings.Join(paths, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(paths[:maxNamed], ", "), len(paths)-maxNamed)
}
