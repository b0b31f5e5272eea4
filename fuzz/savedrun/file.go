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
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/internal/text/txtar"
)

// The format of a File.
const (
	Format  = "multipaxos-run"
	Version = 2
)

// File is a saved run. On disk it is a txtar archive, with a section for Meta and for each text.
// Its Run determines the trace and the history byte for byte, so a replay records the run again and
// compares.
type File struct {
	Meta
	Run      runs.Run
	Schedule string // schedule.txt: the Run, with the event that each choice selected
	Verdicts string // verdicts.txt: the checkers' verdicts
	Ladder   string // ladder.txt: a sequence diagram
	History  string // history.ndjson: what clients saw, see package linear
	Trace    string // trace.ndjson: every step; trace.head.ndjson if it is truncated

	// These are not saved, so a File that was read from disk lacks them.
	Diagnosis
	recording *recording
}

// Meta is the section meta.json of a saved run. One bug often fails three checks in turn: a node
// takes a step that the specification forbids (Failure), a slot is decided twice (Then), and a
// client gets a wrong response (Harm). Each has the form "Property: detail".
type Meta struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Title   string `json:"title"`           // describes the failure
	Bug     string `json:"bug,omitempty"`   // ID of the mutant from package zoo, if any
	Failure string `json:"failure"`         // the first violation; empty if the run passes
	Then    string `json:"then,omitempty"`  // the violation after a wrong step; in version 1 it is the Failure
	Harm    string `json:"harm,omitempty"`  // the first response that is not linearizable, if any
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
