package savedrun

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	_ "multipaxos/fuzz/internal/blame" // finds the code of a wrong step
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/digits"
)

// This file does a run, and fills in a File from its outcome, its trace and its history.

// A Diagnosis is what the report on a new failure says beyond the saved file.
type Diagnosis struct {
	Code    []string // the functions that may have caused the failure, with file and line
	Helpers []string // the functions that those rely on
	Stack   []string // the calls of a panic

	Received         string     // the message of the first step that the specification forbids
	BrokenInvariants []string   // the invariants and predicates that this step violates
	Broken           []string   // every property that the run violates, from cause to consequence
	Repetition       Repetition // from where the run only repeats itself; zero unless it is stuck

	// New leaves the other fields to the caller that has shrunk and investigated the run.

	IsShrunk       bool   // the run is shorter than the one that was found
	Unshrunk       string // the property that the run violated last before it was shrunk, or ""
	Eventual       string // the harm that follows if the run goes on past its broken rule, or ""
	SearchVerdicts string // the verdicts of a search that has found broken rules but no harm, or ""
	Line           string // the part of the report that has a schedule to type, or says that there is none
}

// A recording holds what the pages need and the archive lacks: the outcome and the complete trace.
type recording struct {
	outcome *runs.Outcome
	trace   []byte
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
	if o, err = o.FindDamagedMachine(); err != nil { // the first wrong step may be an earlier one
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
