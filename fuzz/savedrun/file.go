// Package savedrun saves failing runs as files, and replays them.
//
// A saved run is one text file. It has the choices that repeat the run, and what the run gave when
// it was saved: the failure, the trace of the nodes' steps, and the history of the clients' calls.
// [New] records a run, [File.Save] writes it with its HTML pages, and [Read] reads it back.
//
// If a change of the protocol has altered the events of a saved run, check replay and check page
// say so, and exit with code 2. If the schedule then fails on today's protocol, check replay exits
// with 1 instead. The commands check history and check ladder read the saved history and trace, so
// they work with a run of any version.
package savedrun

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	_ "multipaxos/fuzz/internal/blame" // finds the code of a wrong step
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/digits"
	"multipaxos/internal/text/txtar"
)

// The format of a File.
const (
	Format  = "multipaxos-run"
	Version = 2
)

// File is a saved run. On disk it is a txtar archive. Its Run determines the trace and the history
// byte for byte, so a replay records the run again and compares.
type File struct {
	Meta
	Run      runs.Run
	Schedule string // schedule.txt: the Run, with the event that each choice selected
	Verdicts string // verdicts.txt: the checkers' verdicts
	Ladder   string // ladder.txt: a sequence diagram
	History  string // history.ndjson: what clients saw, see package linear
	Trace    string // trace.ndjson: every step; trace.head.ndjson if it is truncated

	// The other fields serve the report on a new failure. They are not saved.

	// Code names the functions that may have caused the failure, with file and line. Helpers names
	// functions that those rely on, and Stack the calls of a panic.
	Code, Helpers, Stack []string

	Received         string   // the message that the wrong step handled
	BrokenInvariants []string // the invariants and predicates that the wrong step violates

	// Broken names every property that the run violates, from cause to consequence, whereas Meta
	// has room for one invariant.
	Broken []string

	Unshrunk   string     // the property that the run violated last before it was shrunk, or ""
	IsShrunk   bool       // the run is shorter than the one that was found
	Repetition Repetition // zero unless the run is stuck
	Eventual   string     // the harm that follows if the run goes on past its broken rule, or ""

	// SearchVerdicts, if set, are the verdicts of a search that has found broken rules, but no
	// harm.
	SearchVerdicts string

	// Line is the part of a report that has a schedule to type, or says that there is none.
	Line string

	recording *recording // nil if the file was read from disk
}

// Meta is the section meta.json of a saved run.
type Meta struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Title   string `json:"title"`           // describes the failure
	Bug     string `json:"bug,omitempty"`   // ID of the mutant from package zoo, if any
	Failure string `json:"failure"`         // the first violation; empty if the run passes
	Then    string `json:"then,omitempty"`  // the violation after a wrong step; in version 1 it is the Failure
	Harm    string `json:"harm,omitempty"`  // the response that is not linearizable; see runs.Outcome.WrongResponse
	Note    string `json:"note,omitempty"`  // why the run shows no such response
	Found   string `json:"found,omitempty"` // the command that found it, before shrinking

	WrongStep Step `json:"wrong_step,omitzero"` // the first one, if the Failure is a wrong step

	Steps          int    `json:"steps"`
	TraceVersion   int    `json:"trace_version"`
	TraceLines     int    `json:"trace_lines"`
	TraceSHA256    string `json:"trace_sha256"`
	HistoryVersion int    `json:"history_version"`
}

// A Step is an event of the trace.
type Step struct {
	Event  int    `json:"event"` // 0 if the run is wrong from the start
	Action string `json:"action"`
}

// maxTrace is the number of bytes up to which a trace is saved in full. Of longer traces, only
// the first headLines lines are saved.
const (
	maxTrace  = 64 << 10
	headLines = 60
)

// New runs r and returns its complete record. title, bug and found go to the fields of Meta that
// have these names.
func New(title, bug, found string, r runs.Run) (*File, error) {
	var recorded bytes.Buffer
	o, err := r.Do(&recorded)
	if err != nil {
		return nil, err
	}
	if o, err = o.FindDamagedMachine(); err != nil {
		return nil, err
	}
	f := &File{Run: r, recording: &recording{o, recorded.Bytes()}, Meta: Meta{
		Format: Format, Version: Version, Title: oneLine(title), Bug: bug, Found: found,
		Steps: o.Steps, TraceVersion: trace.Version, HistoryVersion: linear.Version,
	}}
	if err := f.setFailures(o); err != nil {
		return nil, err
	}
	if f.Schedule, err = r.Text(); err != nil {
		return nil, err
	}
	f.setTrace(recorded.Bytes())
	if err := f.setLadder(recorded.Bytes()); err != nil {
		return nil, err
	}
	var history strings.Builder
	if err := linear.Write(&history, o.History); err != nil {
		return nil, err
	}
	f.History = history.String()
	return f, nil
}

// setFailures fills in the fields that say what has failed, and why.
func (f *File) setFailures(o *runs.Outcome) error {
	if len(o.Failures) > 0 {
		f.Failure = oneLine(abbrev.Tokens(o.Failures[0].Error()))
	}
	if o.WrongStep() != nil && len(o.Failures) > 1 {
		f.Then = oneLine(abbrev.Tokens(o.Failures[1].Error()))
	}
	if o.WrongResponse() != nil {
		f.Harm = oneLine(o.WrongResponse().Error())
	}
	var failures []string
	if f.Failure != "" {
		v, err := o.Judged(f.openTrace) // a finding for each violated property, as the pages show it
		if err != nil {
			return err
		}
		failures = f.allFailures(v.Findings)
		f.setCode(v.Findings)
		f.Repetition = f.findRepetition(o)
	}
	if o.WrongStep() != nil {
		f.Received = o.WrongStep().Received
		f.BrokenInvariants = o.BrokenInvariants()
		f.WrongStep = Step{Event: int(o.WrongStep().Seq), Action: o.WrongStep().Action}
	}
	f.Verdicts = verdictsOf(o, failures)
	f.Broken = propertiesOf(failures)
	return nil
}

// Outcome returns the outcome of the run that New has made, or nil if the file was read from disk.
func (f *File) Outcome() *runs.Outcome {
	if f.recording == nil {
		return nil
	}
	return f.recording.outcome
}

// setCode names the code of the first finding that has any, and the stack of a panic.
func (f *File) setCode(findings []tracepage.Finding) {
	for _, finding := range findings {
		if len(f.Code)+len(f.Helpers) == 0 {
			f.Code = finding.Code
			f.Helpers = finding.Helpers
		}
		f.Stack = append(f.Stack, finding.Stack...)
	}
}

// oneLine collapses white space and escapes control characters.
func oneLine(text string) string {
	quoted := fmt.Sprintf("%q", strings.Join(strings.Fields(text), " "))
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// setTrace stores the trace, or only its beginning if it is long, and the digest of all of it.
func (f *File) setTrace(recorded []byte) {
	sum := sha256.Sum256(recorded)
	f.TraceLines = bytes.Count(recorded, []byte("\n"))
	f.TraceSHA256 = hex.EncodeToString(sum[:])
	f.Trace = string(recorded)
	if len(recorded) > maxTrace {
		lines := strings.SplitAfterN(f.Trace, "\n", headLines+1)
		f.Trace = strings.Join(lines[:headLines], "")
	}
}

// A long sequence diagram keeps this many lines at its beginning and at its end.
const (
	ladderFirst = 160
	ladderLast  = 60
)

// setLadder draws the trace as a sequence diagram, which is also called a ladder.
func (f *File) setLadder(recorded []byte) error {
	reader, err := trace.Read(bytes.NewReader(recorded), "trace.ndjson")
	if err != nil {
		return err
	}
	var b strings.Builder
	if err := trace.Ladder(&b, reader, trace.Options{}); err != nil {
		return err
	}
	lines := strings.SplitAfter(strings.TrimSuffix(b.String(), "\n"), "\n")
	if cut := len(lines) - ladderFirst - ladderLast; cut > 0 {
		between := fmt.Sprintf("        … %s lines, which check replay --out DIR writes …\n", digits.Thousands(cut))
		lines = append(append(lines[:ladderFirst:ladderFirst], between), lines[len(lines)-ladderLast:]...)
	}
	f.Ladder = strings.Join(lines, "") + "\n"
	return nil
}

// failures lists what went wrong, from cause to consequence.
func (m *Meta) failures() []string {
	isEmpty := func(s string) bool { return s == "" }
	return slices.Compact(slices.DeleteFunc([]string{m.Failure, m.Then, m.Harm}, isEmpty))
}

func (m *Meta) text() string {
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		panic(err) // Meta has only strings and numbers
	}
	return string(text)
}

// sections lists the archive's files, in order.
func (f *File) sections() []txtar.File {
	name := "trace.ndjson"
	if strings.Count(f.Trace, "\n") < f.TraceLines {
		name = "trace.head.ndjson"
	}
	return []txtar.File{
		{Name: "meta.json", Text: f.Meta.text() + "\n"}, {Name: "schedule.txt", Text: f.Schedule},
		{Name: "verdicts.txt", Text: f.Verdicts}, {Name: "ladder.txt", Text: f.Ladder},
		{Name: "history.ndjson", Text: f.History}, {Name: name, Text: f.Trace},
	}
}

// String returns the archive.
func (f *File) String() string {
	what := cmp.Or(strings.Join(f.failures(), "\nthen "), "the run passes")
	if f.Note != "" {
		what += "\n" + f.Note
	}
	comment := fmt.Sprintf("%s\n%s\n\n%s\n\n", f.Title, what, runs.ReplayCommand)
	return txtar.Format(comment, f.sections())
}
