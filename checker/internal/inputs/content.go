package inputs

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/impl/journal"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/textfile"
)

// This file tells whether a file has operations, and sorts the entries that no layout has taken.

// StartLength is the number of bytes by which a text is judged. A log may have many messages before
// its first operation. For a binary file, prose or source code, headLength bytes suffice.
const (
	StartLength = 4 << 20
	headLength  = 4 << 10
	maxCopy     = 512 << 20 // No reader accepts a larger history.
)

var (
	proseName = regexp.MustCompile(`(?i)^(readme|makefile)|\.(md|rst|adoc|org|tex|html|svg|tla|` +
		`go|py|rs|java|kt|scala|clj|cljc|c|cc|cpp|h|hpp|cs|js|mjs|ts|rb|sh|ps1|erl|ex|exs|hs|ml|lua|zig)$`)
	recordStart = regexp.MustCompile(`^[\s\[(]*\{`)

	// quotingStart matches a script, a swap file of vim or nano, and macOS's record of attributes.
	quotingStart = regexp.MustCompile(`^(#!|b0VIM |b0nano |\x00\x05\x16\x07)`)

	// outputName matches what the known tools write beside a history. It keeps a verdict from naming
	// such a file if that has no operations.
	outputName = regexp.MustCompile(`\.(html|svg|png)$|^(results\.edn|jepsen\.log|summary\.txt|ladder\.txt)$`)

	ownHeader     = regexp.MustCompile(`"multipaxos-(history|trace)"`)
	archiveSuffix = regexp.MustCompile(`(?i)(\.(tar|tgz|gz|bz2|xz|zst|lz4|br|zip|7z|rar))+$`)
	number        = regexp.MustCompile(`\d+`)
)

func unpacked(name string) string { return archiveSuffix.ReplaceAllString(name, "") }

// A content describes the beginning of a file. A gzipped file is judged by what it holds.
type content struct {
	err                         error
	isPacked, isEmpty, isBinary bool
	mayQuote                    bool // it is prose, source code, a swap file or Jepsen's results
	isFailure                   bool // it is the results of a test that Jepsen has failed
	hasMark                     bool // it has operations, or is a journal

	// These are set only with hasMark.
	format                 historyformat.Format
	ownFormat              string // "history" or "trace", if this project has written the file
	hasCallTimes, isOfEtcd bool
}

// open calls use with the decoded content of a file, which it unpacks if the file is gzipped.
func open(path string, use func(r io.Reader, isPacked bool)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return decode(file, use)
}

func decode(file io.Reader, use func(r io.Reader, isPacked bool)) error {
	r := bufio.NewReader(file)
	if magic, _ := r.Peek(2); string(magic) != "\x1f\x8b" {
		use(textfile.NewReader(r), false)
		return nil
	}
	unpacking, err := gzip.NewReader(r)
	if err == nil {
		use(textfile.NewReader(unpacking), true)
	}
	return err
}

// content reads the start of a regular file, once.
func (s *sorter) content(path string) content {
	c, isKnown := s.files[path]
	if !isKnown {
		if err := open(path, func(r io.Reader, isPacked bool) {
			c = examine(unpacked(filepath.Base(path)), r)
			c.isPacked = isPacked
		}); err != nil {
			c.err = err
		}
		s.files[path] = c
	}
	return c
}

func examine(name string, file io.Reader) (c content) {
	r := bufio.NewReaderSize(file, headLength)
	head, err := r.Peek(headLength)
	if err != nil && err != io.EOF {
		return content{err: err}
	}
	start := string(head)
	firstLine, _, _ := strings.Cut(start, "\n")
	firstFormat := historyformat.Detect(firstLine)
	beginsLikeHistory := recordStart.MatchString(start) || firstFormat == historyformat.Lines ||
		firstFormat == historyformat.Log
	c.isEmpty, c.isBinary = start == "", historyformat.Detect(start) == historyformat.Binary
	c.mayQuote = proseName.MatchString(name) && !beginsLikeHistory || quotingStart.MatchString(start)
	c.hasMark = name == "history.edn" || name == "history.ndjson" || strings.HasPrefix(start, journal.Prefix)
	if c.isBinary || c.mayQuote || strings.HasPrefix(start, "JEPSEN") && slices.Contains(jepsenTests, name) {
		return c
	}

	text, err := io.ReadAll(io.LimitReader(r, StartLength))
	start, c.err = string(text), err
	if name == "results.edn" && strings.Contains(start, ":valid?") {
		return content{mayQuote: true, isFailure: strings.Contains(start, ":valid? false")}
	}
	c.isBinary = start != "" && strings.Trim(start, "\x00") == "" // A power failure can leave only zeros.
	if c.hasMark = c.hasMark || historyformat.HasMark(start); c.hasMark {
		c.format, start = historyformat.Detect(start), start[:min(len(start), 16*headLength)]
		c.hasCallTimes = historyformat.HasCallTimes(start)
		c.isOfEtcd = strings.Contains(start, `"ClientId"`) && strings.Contains(start, `"Type"`)
		if header := ownHeader.FindStringSubmatch(start); header != nil {
			c.ownFormat = header[1]
		}
	}
	return c
}

// A classifier sorts the entries that are not read, by comparing them with those that are.
type classifier struct {
	*sorter
	runs map[string][]Input // by directory

	// A damaged file has no mark, but has one of these extensions, or such a name without numbers.
	extensions, clientNames map[string]bool

	// A test of Jepsen may have a copy for each key. Its entries follow each other, so only the
	// history that was matched last stays in memory.
	matched     string
	matchesText func(text []byte) bool
}

// sortRest adds the files of the inputs, and all remaining entries, to the entries.
func (s *sorter) sortRest() {
	k := &classifier{sorter: s, runs: map[string][]Input{}, extensions: map[string]bool{},
		clientNames: map[string]bool{}}
	for _, in := range s.Inputs {
		k.runs[in.Dir] = append(k.runs[in.Dir], in)
		for _, path := range in.Files {
			s.Entries = append(s.Entries, Entry{Path: path, Class: Read})
			k.extensions[filepath.Ext(path)] = true
			if in.Layout == Clients || in.Layout == Etcd {
				k.clientNames[number.ReplaceAllString(filepath.Base(path), "")] = true
			}
		}
	}
	for _, d := range s.dirs {
		for _, name := range slices.Concat(d.Files, d.Hidden, d.Unreadable) {
			// Jepsen's links break when their run is deleted.
			if path := d.Join(name); name != "latest" && name != "current" || exists(path) {
				s.Entries = append(s.Entries, k.classify(path))
			}
		}
	}
}

func (k *classifier) classify(path string) Entry {
	name, original := filepath.Base(path), unpacked(path)
	hasExtension := k.extensions[filepath.Ext(original)]
	switch info, err := os.Stat(path); {
	case err != nil && k.isHidden(path): // such as the lock of Emacs
		return Entry{Path: path, Class: Unopened}
	case err != nil:
		return Entry{path, Opaque, "is a broken link: restore its target"}
	case !info.Mode().IsRegular() && hasExtension:
		return Entry{path, Opaque, "is not a regular file: replace it with one"}
	case !info.Mode().IsRegular(): // such as a server's socket
		return Entry{Path: path, Class: Unopened}
	}

	c := k.content(path)
	runs := k.runsAround(path)
	isOfTool := slices.ContainsFunc(runs, func(in Input) bool { return !in.Layout.IsPlain() })
	isSealed := original != path && (!c.isPacked || c.err != nil || name != unpacked(name)+".gz")
	isDamaged := c.isBinary && hasExtension && !c.mayQuote ||
		!c.isEmpty && k.clientNames[number.ReplaceAllString(unpacked(name), "")]
	switch {
	case c.hasMark && slices.ContainsFunc(runs, func(in Input) bool { return k.isCopy(path, in) }):
		return Entry{Path: path, Class: Copy}
	case isSealed:
		return classifyArchive(path, c, k.hasOriginal(original) || isOfTool && strings.Contains(name, ".log"))
	case c.isPacked && (c.hasMark || isDamaged):
		return uncheckedArchive(path)
	case c.err != nil && filepath.Ext(name) == ".key": // Only its node may read a key.
		return Entry{Path: path, Class: Unopened}
	case c.err != nil:
		return Entry{path, Opaque, "cannot be read: correct its permissions"}
	case c.hasMark:
		return unchecked(path)
	case isDamaged:
		return Entry{path, Opaque, "is named like the inputs, but has no operations that can be read: repair it"}
	case c.isFailure && len(runs) == 0:
		return Entry{path, Opaque, "reports a failed test, whose history is missing: restore the history"}
	case isOfTool && (outputName.MatchString(name) || slices.Contains(jepsenTests, name)):
		return Entry{Path: path, Class: Output}
	}
	return Entry{Path: path, Class: Harmless}
}

// runsAround returns the inputs of the directories above a path, the nearest first.
func (k *classifier) runsAround(path string) (runs []Input) {
	for dir := ospath.Dir(path); dir != k.Path && k.byPath[dir] != nil; dir = ospath.Dir(dir) {
		runs = append(runs, k.runs[dir]...)
	}
	return append(runs, k.runs[k.Path]...)
}

// isCopy reports whether a file repeats a file of an input, or its beginning. A history in one file
// may also be repeated in another format.
func (k *classifier) isCopy(path string, in Input) bool {
	text, isWhole := []byte(nil), false
	if err := open(path, func(r io.Reader, _ bool) { text, isWhole = readCopy(r) }); err != nil || !isWhole {
		return false
	}
	if slices.ContainsFunc(in.Files, func(original string) bool { return begins(original, text) }) {
		return true
	}
	if !in.Layout.IsOneFile() || len(in.Files) == 0 {
		return false
	}
	if k.matched != in.Files[0] {
		k.matched, k.matchesText = in.Files[0], k.matcher(in.Files[0])
	}
	return k.matchesText(text)
}

func readCopy(r io.Reader) (text []byte, isWhole bool) {
	text, err := io.ReadAll(io.LimitReader(r, maxCopy))
	return text, err == nil && len(text) < maxCopy
}

// begins reports whether the content of a file begins with a text.
func begins(path string, text []byte) (is bool) {
	_ = open(path, func(r io.Reader, _ bool) { // A file that cannot be opened has no copy.
		block := make([]byte, headLength)
		for want := range slices.Chunk(text, len(block)) {
			if n, _ := io.ReadFull(r, block[:len(want)]); !bytes.Equal(block[:n], want) {
				return
			}
		}
		is = true
	})
	return is
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
