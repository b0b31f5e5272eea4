package journal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"multipaxos/internal/system/bounded"
	"multipaxos/internal/system/filelock"
	"multipaxos/internal/system/listing"
)

// This file finds the journals in a directory, for a checker that replays them together. Each
// start of a node writes one journal, so a run of a cluster leaves several.

// A Listing has the journals of a run.
type Listing struct {
	Paths   []string // Paths is not empty.
	LeftOut []string // LeftOut has a sentence for each ignored file, which says why.

	// Unfinished is a journal whose Recorder is still open, or "". A lock on the file shows that, so
	// a copy of such a journal counts as finished.
	Unfinished string
}

// Prefix is the beginning of a journal of any version.
const Prefix = "multipaxos journal "

// Is reports whether [List] takes a regular file for a journal, by its name or its beginning.
func Is(path string) bool { return strings.HasSuffix(path, Suffix) || Begins(path) }

// Begins reports whether a regular file begins like a journal. A file that cannot be read does not,
// because it may be a node's key.
func Begins(path string) bool {
	start, _ := bounded.ReadFile(path, int64(len(Prefix)))
	return bytes.HasPrefix(start, []byte(Prefix))
}

// List finds the journals in a directory and its subdirectories, and fails if there are none.
//
// It leaves out files that end before their header does: a node that is killed as it starts leaves
// such a file, and has not taken a step yet. It also leaves out copies, which would look like a
// second start of their node.
func List(dir string) (Listing, error) {
	var l Listing
	files, err := findFiles(dir)
	if err != nil {
		return l, err
	}

	none := fmt.Errorf("%s: directory contains no journals (*%s)", dir, Suffix)
	// kept lists the accepted paths for each header. A copy has the header of its original, and
	// nearly all other headers differ, so few files need to be compared.
	kept := map[string][]string{}
	for _, f := range files {
		if f.isLocked() {
			l.Unfinished = f.path
		}
		r, err := Open(f.path)
		if errors.Is(err, errNoHeader) {
			none = err
			l.LeftOut = append(l.LeftOut, fmt.Sprintf("%s: ignored all %d bytes: the file ends within its header",
				f.path, f.size))
			continue
		}
		if err != nil {
			return l, err
		}
		_ = r.Close() // It was only read.

		header := string(r.block) // Open has read only the first block.
		if i := slices.IndexFunc(kept[header], f.isPrefixOf); i >= 0 {
			l.LeftOut = append(l.LeftOut, fmt.Sprintf("%s: ignored as a copy of %s", f.path, kept[header][i]))
		} else {
			kept[header], l.Paths = append(kept[header], f.path), append(l.Paths, f.path)
		}
	}
	if len(l.Paths) == 0 {
		return l, none
	}
	slices.Sort(l.Paths)
	return l, nil
}

// A listedFile is named like a journal, or begins like one.
type listedFile struct {
	path string
	size int64
}

// findFiles returns the files that may be journals. The largest come first, so that a copy that was
// taken during the run follows its original.
func findFiles(dir string) (files []listedFile, err error) {
	err = listing.Walk(dir, func(d *listing.Dir) error {
		for _, name := range slices.Concat(d.Files, d.Unreadable) {
			path := d.Join(name)
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
				if Is(path) {
					files = append(files, listedFile{path, info.Size()})
				}
			} else if strings.HasSuffix(name, Suffix) {
				return fmt.Errorf("%s is not a regular file: replace it with the journal", path)
			}
		}
		return nil
	})
	slices.SortStableFunc(files, func(a, b listedFile) int { return cmp.Compare(b.size, a.size) })
	return files, err
}

// isLocked reports whether a Recorder has the file open. An empty file is not probed, because the
// probe could keep Create from taking its lock.
func (f listedFile) isLocked() bool {
	file, err := os.Open(f.path)
	if err != nil {
		return false // Open reports the error.
	}
	defer file.Close()
	return f.size > 0 && filelock.IsTaken(file)
}

// isPrefixOf reports whether the file is equal to the beginning of another. If either cannot be
// read, both are kept, and their Readers report the error.
func (f listedFile) isPrefixOf(other string) bool {
	var readers [2]io.Reader
	for i, path := range []string{f.path, other} {
		file, err := os.Open(path)
		if err != nil {
			return false
		}
		defer file.Close()
		readers[i] = file
	}
	const chunk = 1 << 16
	a, b := make([]byte, chunk), make([]byte, chunk)
	for rest := f.size; rest > 0; rest -= chunk {
		n := min(rest, chunk)
		_, errA := io.ReadFull(readers[0], a[:n])
		_, errB := io.ReadFull(readers[1], b[:n])
		if errA != nil || errB != nil || !bytes.Equal(a[:n], b[:n]) {
			return false
		}
	}
	return true
}
