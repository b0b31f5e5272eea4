// Package filekind identifies the kind of a file or directory by its content, and tells a user who
// has given it to the wrong command what to do.
package filekind

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/inputs"
	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
	"multipaxos/impl/journal"
	"multipaxos/impl/trace"
	"multipaxos/internal/system/bounded"
	"multipaxos/internal/system/listing"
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

// The inputs of Go's fuzzer. The directory of one of Go's files names its target, so [Content] can
// tell only a typed schedule.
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

// identify judges a file by its beginning. A pipe is Unknown, because reading would consume that.
func identify(path string) (Input, error) {
	switch info, err := os.Stat(path); {
	case err != nil: // ReadFile reports it.
	case info.IsDir():
		return identifyDir(path)
	case info.Mode()&fs.ModeNamedPipe != 0:
		return Input{Path: path, Kind: Unknown}, nil
	}
	start, err := bounded.ReadFile(path, inputs.StartLength)
	return Input{Path: path, Kind: Content(start)}, err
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

// IsTypedSchedule reports whether a text begins like "MOVES3b00 b 1c .". It allows for lower case
// and a space, so that the reader of the schedule can name that mistake.
func IsTypedSchedule(text string) bool { return typedSchedule.MatchString(text) }

var typedSchedule = regexp.MustCompile(`^\s*(?i:MOVES) ?[0-9]`)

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
	case bytes.HasPrefix(start, []byte(journal.Prefix)):
		return Journal
	case foreign == historyformat.Binary:
		return Binary
	case textfile.CheckLineEnds(decoded) != nil:
		return OddLineEnds
	case schedule.Match(text):
		return Schedule
	case IsTypedSchedule(string(text)):
		return FuzzInput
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

// identifyDir sorts the entries of a directory.
func identifyDir(dir string) (in Input, err error) {
	in.Path = dir
	// This test comes first, because commands write journals below a directory of saved runs.
	if saved, err := SavedRunsIn(dir); err != nil || len(saved) > 0 {
		return Input{Path: dir, Kind: SavedRuns}, err
	}
	if in.Dir, err = histories.SortDir(dir); err != nil {
		return in, err
	}
	switch only, isOne := in.Dir.Only(); {
	case len(in.Dir.Inputs) == 0:
		in.Kind, err = UnknownFolder, in.Dir.Verdict(nil)
	case !isOne:
		in.Kind = Histories
	case only.Layout == inputs.Cluster:
		in.Kind, err = Journals, in.Dir.Incomplete(only)
	case only.Layout == inputs.Run && only.File("trace.ndjson") != "":
		in.Kind = Run
	default:
		in.Kind = HistoryFolder
	}
	return in, err
}

// SavedRunsIn returns the paths of the saved runs in a directory.
func SavedRunsIn(dir string) (paths []string, err error) {
	d, err := listing.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Concat(d.Files, d.Unreadable) {
		if filepath.Ext(name) == ".txtar" {
			paths = append(paths, d.Join(name))
		}
	}
	return paths, nil
}
