package inputs

import (
	"bufio"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/impl/journal"
	"multipaxos/internal/text/textfile"
)

// This file tells whether a file has operations, and sorts the entries that no layout has taken.

// StartLength is the number of bytes by which a text is judged. A log may have many messages before
// its first operation. For a binary file, prose or source code, headLength bytes suffice.
const (
	StartLength = 4 << 20
	headLength  = 4 << 10
)

var (
	// Prose and source code may quote an operation. A text that begins like a record is neither.
	proseName = regexp.MustCompile(`(?i)^(readme|makefile)|\.(md|rst|adoc|org|tex|html|svg|tla|` +
		`go|py|rs|java|kt|scala|clj|cljc|c|cc|cpp|h|hpp|cs|js|mjs|ts|rb|sh|ps1|erl|ex|exs|hs|ml|lua|zig)$`)
	recordStart = regexp.MustCompile(`^[\s\[(]*\{`)

	archiveSuffix = regexp.MustCompile(`(?i)(\.(tar|tgz|gz|bz2|xz|zst|lz4|br|zip|7z|rar))+$`)
	number        = regexp.MustCompile(`\d+`)
)

func unpacked(name string) string { return archiveSuffix.ReplaceAllString(name, "") }

// A content describes the beginning of a file.
type content struct {
	err                        error
	isEmpty, isBinary, isProse bool
	hasMark                    bool // it has operations, or is a journal

	// These are set only with hasMark.
	format                        historyformat.Format
	hasCallTimes, isOwn, isOfEtcd bool
}

// content reads a regular file, once. A single compressed file is judged by what it holds.
func (s *sorter) content(path string) content {
	c, isKnown := s.files[path]
	if isKnown {
		return c
	}
	file, err := os.Open(path)
	if err != nil {
		return content{err: err}
	}
	defer file.Close()
	if name := filepath.Base(path); name == unpacked(name) {
		c = examine(name, file)
	} else if r, err := gzip.NewReader(file); err == nil && name == unpacked(name)+".gz" {
		c = examine(unpacked(name), r)
	} else {
		c.err = gzip.ErrHeader
	}
	s.files[path] = c
	return c
}

func examine(name string, file io.Reader) (c content) {
	r := bufio.NewReaderSize(textfile.NewReader(file), headLength)
	head, err := r.Peek(headLength)
	if err != nil && err != io.EOF {
		return content{err: err}
	}
	start := string(head)
	c.isEmpty, c.isBinary = start == "", historyformat.Detect(start) == historyformat.Binary
	c.isProse = (proseName.MatchString(name) || strings.HasPrefix(start, "#!")) && !recordStart.MatchString(start)
	c.hasMark = name == "history.edn" || name == "history.ndjson" || strings.HasPrefix(start, journal.Prefix)
	if c.isBinary || c.isProse {
		return c
	}

	text, err := io.ReadAll(io.LimitReader(r, StartLength))
	start, c.err = string(text), err
	c.isBinary = start != "" && strings.Trim(start, "\x00") == "" // A power failure can leave only zeros.
	if c.hasMark = c.hasMark || historyformat.HasMark(start); c.hasMark {
		c.format, start = historyformat.Detect(start), start[:min(len(start), 16*headLength)]
		c.hasCallTimes, c.isOwn = historyformat.HasCallTimes(start), strings.Contains(start, `"multipaxos-history"`)
		c.isOfEtcd = strings.Contains(start, `"ClientId"`) && strings.Contains(start, `"Type"`)
	}
	return c
}

const hasOperations = "has operations that are not checked: name the inputs on the command line"

// sortRest decides for each remaining entry whether it prevents a pass.
func (s *sorter) sortRest() {
	// A damaged file has no mark, but resembles the files that are read.
	var extensions []string
	clientNames := map[string]bool{}
	for _, in := range s.Inputs {
		for _, path := range in.Files {
			if !slices.Contains(extensions, filepath.Ext(path)) {
				extensions = append(extensions, filepath.Ext(path))
			}
			if in.Layout == Clients || in.Layout == Etcd {
				clientNames[number.ReplaceAllString(filepath.Base(path), "")] = true
			}
		}
	}

	problemOf := func(path string) string {
		name, original := filepath.Base(path), unpacked(path)
		hasExtension := slices.Contains(extensions, filepath.Ext(original))
		switch info, err := os.Stat(path); {
		case err != nil:
			return "is a broken link: restore its target"
		case !info.Mode().IsRegular() && hasExtension:
			return "is not a regular file: replace it with one"
		case !info.Mode().IsRegular(): // such as a server's socket
			return ""
		case original != path && slices.ContainsFunc(append(extensions, ""), func(extension string) bool {
			return exists(original + extension) // Windows packs client-2.json as client-2.zip.
		}):
			return ""
		}
		c := s.content(path)
		isDamaged := c.isBinary && hasExtension ||
			!c.isEmpty && clientNames[number.ReplaceAllString(unpacked(name), "")]
		switch {
		case original != path && (c.err != nil || c.hasMark || isDamaged):
			return "is an archive that is not checked: unpack it"
		case c.err != nil && filepath.Ext(name) != ".key": // Only its node may read a key.
			return "cannot be read: correct its permissions"
		case c.hasMark:
			return hasOperations
		case isDamaged:
			return "is named like the inputs, but has no operations that can be read: repair it"
		}
		return ""
	}

	for _, d := range s.dirs {
		for _, name := range slices.Concat(d.Files, d.Unreadable) {
			path := d.Join(name)
			if (name == "latest" || name == "current") && !exists(path) {
				continue // Jepsen's links break when their run is deleted.
			}
			if problem := problemOf(path); problem != "" {
				s.unchecked = append(s.unchecked, entry{path, problem})
			} else {
				s.harmless = append(s.harmless, s.relative(path))
			}
		}
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
