// Package filekind identifies the kind of a file or directory by its content, and tells a user who
// has given it to the wrong command what to do.
package filekind

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
	"multipaxos/impl/journal"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/listing"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/text/textfile"
	"multipaxos/internal/text/txtar"
)

// Kind is the kind of a file or a directory.
type Kind string

// The kinds of files, worded for messages.
const (
	Trace        Kind = "a trace"
	ChangedTrace Kind = "a trace that an editor or Git has changed: it begins with a byte-order mark, " +
		"or its lines end in CRLF"
	History      Kind = "a history"
	OtherHistory Kind = "a history of another system" // See package linear/histories.
	Schedule     Kind = "a schedule"                  // See package runs.
	Scenario     Kind = "a scenario"                  // See package scenario.
	SavedRun     Kind = "a saved run"
	Behaviour    Kind = "a behaviour of the specification"
	Journal      Kind = "the journal of one node"
	Verdict      Kind = "a verdict"
	Page         Kind = "a page for a browser"
	Empty        Kind = "empty"
	Binary       Kind = "not a text file"
	OddLineEnds  Kind = "a file whose lines end in a carriage return alone"
	JepsenTest   Kind = "a Jepsen test in binary format"
	Unknown      Kind = "a file of an unknown kind"
)

// The inputs of Go's fuzzer. Only [Identify] tells them, because their directory names the target.
const (
	FuzzInput      Kind = "an input of the fuzzer" // for one of [ScheduleTargets]
	OtherFuzzInput Kind = "an input of another fuzz target"
)

// The kinds of directories.
const (
	Journals      Kind = "a directory with the journals of a real cluster"
	Run           Kind = "the directory of a run"
	HistoryFolder Kind = "a directory with a history"
	Histories     Kind = "a directory with the histories of several runs"
	SavedRuns     Kind = "a directory with saved runs"
	UnknownFolder Kind = "a directory without traces, histories, journals or saved runs"
)

// These are the numbers of bytes that are examined. A saved run has some lines of text before its
// first section, and a log may have many before its first operation.
const (
	sniffLen    = 64 << 10
	logSniffLen = 64 << 20
)

// Path identifies a file or a directory. A pipe is Unknown, because reading would consume its
// start.
func Path(path string) (Kind, error) {
	switch info, err := os.Stat(path); {
	case err != nil: // Open reports it.
	case info.IsDir():
		return kindOfDir(path)
	case info.Mode()&fs.ModeNamedPipe != 0:
		return Unknown, nil
	}

	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	start, err := io.ReadAll(io.LimitReader(file, sniffLen))
	kind := Content(start)
	if mayBeLog := kind == Unknown || kind == OddLineEnds; !mayBeLog || err != nil {
		return kind, err
	}
	more, err := io.ReadAll(io.LimitReader(file, logSniffLen))
	if historyformat.Detect(string(textfile.Decode(append(start, more...)))) == historyformat.Log {
		return OtherHistory, err
	}
	return kind, err
}

var (
	format   = regexp.MustCompile(`^\{(?:\s*|[^\n]*,\s*)"format"\s*:\s*"([^"]*)"`)
	schedule = regexp.MustCompile(`^(?:\s*(?:#[^\n]*)?\n)*\s*(?:schedule|choices)[ \t]+[0-9]`)
	process  = regexp.MustCompile(`:process|"process"|"ClientId"`)
)

// scenario matches all that package scenario accepts up to the command "cluster": comments, blocks
// without commands, and "quietly" or "1 times". It does not require the first comment, so that the
// player can name that mistake. An underscore stands for any space, as in strings.Fields.
var scenario = regexp.MustCompile(strings.ReplaceAll(
	`^(?:_*(?:#[^\n]*|----(?:\n[^\n]+)*)\n)*_*(?:(?:quietly|1_+times)_+)*cluster_+\+?[0-9]`, "_", `[\s\v\x85\pZ]`))

// Content identifies a file by its first bytes.
func Content(start []byte) Kind {
	decoded := string(textfile.Decode(start))
	marked := decoded != string(start)
	text := bytes.TrimSpace([]byte(decoded))
	foreign := historyformat.Detect(decoded)
	_, isSavedRun := txtar.Find(decoded, "meta.json")
	switch {
	case len(text) == 0:
		return Empty
	case foreign == historyformat.JepsenBinary:
		return JepsenTest
	case bytes.HasPrefix(start, []byte("multipaxos journal ")):
		return Journal
	case foreign == historyformat.Binary:
		return Binary
	case textfile.CheckLineEnds(decoded) != nil:
		return OddLineEnds
	case schedule.Match(text):
		return Schedule
	case scenario.Match(text):
		return Scenario
	case isSavedRun:
		return SavedRun
	case bytes.HasPrefix(bytes.ToLower(text[:min(len(text), 14)]), []byte("<!doctype html")):
		return Page
	}
	if f := format.FindSubmatch(text); f != nil {
		return kindOfFormat(string(f[1]), marked || bytes.Contains(start, []byte("\r\n")))
	}
	holdsAnyData := foreign == historyformat.EDN || foreign == historyformat.JSON
	namesOperations := process.Match(text) || historyformat.HasCallTimes(decoded)
	if foreign == historyformat.Unknown || holdsAnyData && !namesOperations {
		return Unknown
	}
	return OtherHistory
}

// kindOfFormat returns the kind of a file that names its format.
func kindOfFormat(name string, changed bool) Kind {
	switch {
	case name == trace.Format && changed:
		return ChangedTrace
	case name == trace.Format:
		return Trace
	case name == linear.Format:
		return History
	case name == "multipaxos-verdict":
		return Verdict
	case strings.HasPrefix(name, "multipaxos replay "):
		return Behaviour
	}
	return Unknown
}

// kindOfDir identifies a directory. One with journals may also contain their trace. An input counts
// even if it cannot be read: otherwise a check would pass on the files that remain.
func kindOfDir(dir string) (Kind, error) {
	top, err := listing.List(dir)
	if err != nil {
		return "", err
	}
	// This test comes first, because commands write journals below a directory of saved runs.
	if len(SavedRunsIn(top)) > 0 {
		return SavedRuns, nil
	}
	if found, err := hasJournals(dir); found || err != nil {
		return Journals, err
	}
	switch {
	case top.Has("trace.ndjson") && len(top.LostDirs("N")) > 0:
		return Journals, nil // The trace was merged from the nodes' directories, and may be out of date.
	case top.Has("trace.ndjson"):
		return Run, nil
	case len(top.Find(func(name string) bool { return strings.HasPrefix(name, "history.") })) > 0:
		return HistoryFolder, nil
	}
	switch runs, err := histories.Runs(dir); {
	case len(runs) > 0 && runs[0] == ospath.Join(dir):
		return HistoryFolder, err
	case len(runs) > 0 || err != nil:
		return Histories, err
	}
	if files, _, err := historyformat.OperationFiles(dir); err != nil || len(files) > 0 {
		return HistoryFolder, err
	}
	return UnknownFolder, nil
}

// SavedRunsIn returns the paths of the saved runs in a directory.
func SavedRunsIn(d *listing.Dir) []string {
	return d.Find(func(name string) bool { return filepath.Ext(name) == ".txtar" })
}

// recordedName matches the names that nodes give their journals.
var recordedName = regexp.MustCompile(`^N\d+-.*` + regexp.QuoteMeta(journal.Suffix) + `$`)

// hasJournals reports whether there are journals in or below a directory. A longer name counts only
// if it begins like a node's, because another system's run may have a log such as db.journal.gz.
func hasJournals(dir string) (found bool, err error) {
	err = listing.Walk(dir, func(d *listing.Dir) error {
		found = slices.ContainsFunc(d.Find(journal.HasName), journal.HasName) ||
			len(d.Find(recordedName.MatchString)) > 0 || len(journal.Renamed(d)) > 0
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found, err
}
