package tracepage

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/textfile"
)

// This file defines the result of checking a run, as the trace page shows it. The result is also
// stored as JSON beside the trace, so that a page can be written later without checking the run
// again.

// The format of a Verdict in a file.
const (
	VerdictFormat  = "multipaxos-verdict"
	VerdictVersion = 1
)

// Outcome is the verdict in a word.
type Outcome string

// The outcomes.
const (
	Passed  Outcome = "passed"
	Failed  Outcome = "failed"
	Unknown Outcome = "unknown" // A checker gave up.
)

// A Verdict is the machine-readable result of checking a run.
type Verdict struct {
	Format   string    `json:"format"`
	Version  int       `json:"version"`
	Outcome  Outcome   `json:"outcome"`
	Title    string    `json:"title"`
	Command  string    `json:"command,omitempty"`     // Command reproduces the run.
	Bytes    int64     `json:"trace_bytes,omitempty"` // Bytes is the size of the checked trace.
	Findings []Finding `json:"findings"`              // Findings has the first wrong step first.
}

// Finding is a property that an event breaks.
type Finding struct {
	Property string        `json:"property"`
	Event    uint64        `json:"event,omitempty"` // Event is its number, or 0 if no single event is to blame.
	Time     time.Duration `json:"time,omitempty"`  // Time is relative to the start of the run.
	Node     string        `json:"node,omitempty"`
	Text     string        `json:"text"`
	Field    string        `json:"field,omitempty"` // Field is the wrong field; see refine.Verdict.Path.
	Expected string        `json:"expected,omitempty"`
	Found    string        `json:"found,omitempty"`
	Code     []string      `json:"code,omitempty"` // Code names the functions that may be at fault.

	Received string `json:"received,omitempty"` // Received is the message that a wrong step handled.

	// Predicate names the user's Go predicate that the step violates, if any. Found is its error.
	Predicate string `json:"predicate,omitempty"`

	// Invariant names the built-in invariant that the specification's own step violates, if any.
	// Without a Field, Expected is the invariant's rule, and Found says what was wrong.
	Invariant string `json:"invariant,omitempty"`

	// Values has the values of the variables that make a user's TLA+ property false, as lines.
	Values []string `json:"values,omitempty"`

	Helpers []string `json:"helpers,omitempty"` // Helpers names functions that those of Code rely on.
	Stack   []string `json:"stack,omitempty"`   // Stack has the calls of a panic, the innermost first.

	// Suspects has the source of those functions, for the page that draws the clients' history.
	Suspects []suspect.Suspect `json:"-"`
}

// Refinement is the property that each step is one of the specification.
const Refinement = "Refinement"

// Write writes the verdict on a trace to a file.
func (v Verdict) Write(path, trace string) error {
	info, err := os.Stat(trace)
	if err != nil {
		return err
	}
	v.Format, v.Version, v.Bytes = VerdictFormat, VerdictVersion, info.Size()
	if v.Findings == nil {
		v.Findings = []Finding{} // Encode [] instead of null.
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return textfile.Write(path, string(text)+"\n")
}

// ReadVerdict reads a file written by [Verdict.Write].
func ReadVerdict(path string) (v Verdict, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return v, err
	}
	if err := json.Unmarshal(textfile.Decode(text), &v); err != nil {
		return v, fmt.Errorf("%s: invalid verdict: %w", path, err)
	}
	if v.Format != VerdictFormat || v.Version != VerdictVersion {
		return v, fmt.Errorf("%s: got format %q, version %d, want format %q, version %d", path, v.Format, v.Version,
			VerdictFormat, VerdictVersion)
	}
	if v.Outcome != Passed && v.Outcome != Failed && v.Outcome != Unknown {
		return v, fmt.Errorf("%s: invalid verdict: unknown outcome %.40q", path, v.Outcome)
	}
	return v, nil
}

// IsOf reports whether the verdict matches the trace's size. A verdict may be left over from
// another run.
func (v Verdict) IsOf(trace string) bool {
	info, err := os.Stat(trace)
	return err == nil && info.Size() == v.Bytes
}

// NameBug adds the injected bug with which the run was made, as in "S1: its title", to the title.
func (v *Verdict) NameBug(bug string) {
	if slices.ContainsFunc(v.Findings, func(f Finding) bool { return len(f.Code)+len(f.Stack) > 0 }) {
		bug += "; line numbers refer to the code with the bug"
	}
	v.Title += " (injected bug " + bug + ")"
}

// Story returns the banner of the page on which Porcupine, the checker of linearizability, draws
// the clients' history. The banner links to the given trace page. Its headline is the last finding,
// because clients see only the consequences of a wrong step.
func (v Verdict) Story(page string) linear.Story {
	s := linear.Story{Command: v.Command, Page: filepath.Base(page)}
	var causes []string
	for i, f := range v.Findings {
		s.At = max(s.At, f.Time)
		if f.Predicate != "" {
			f.Property, f.Text = f.Predicate, f.Found
		} else if f.Invariant != "" {
			f.Property = f.Invariant
		}
		switch {
		case i == len(v.Findings)-1:
			s.Failure, s.Event = f.Property+": "+f.Text, f.Event
		case f.Property == Refinement:
			causes = append(causes, fmt.Sprintf("First wrong step, event %d: %s", f.Event, f.Text))
		default:
			causes = append(causes, fmt.Sprintf("%s violated, event %d: %s", f.Property, f.Event, f.Text))
		}
	}
	s.Failure, s.Cause = abbrev.Tokens(s.Failure), abbrev.Tokens(strings.Join(causes, "\n"))
	return s
}
