// Package suspect describes the code that may be at fault for a wrong step, a panic or a stuck
// cluster. A report shows such a Go function beside the operator (the TLA+ definition) that it
// implements.
//
// This package has only the types. Package blame finds the code, and needs Go's type checker for
// that. The two are separate so that a program such as the demo need not compile the type checker.
package suspect

import (
	"fmt"
	"slices"
)

// These functions return the suspects of a failure. They find none unless the program imports
// package blame, and has the protocol's source at hand.
var (
	Find      = func(Step) []Suspect { return nil }
	FindPanic = func([]Frame) []Suspect { return nil }
	FindStuck = func(Stuck) []Suspect { return nil }
)

// Stuck has the symptoms of a cluster that makes no progress.
type Stuck struct {
	LostTimers    []Timer
	HasHeartbeats bool // some node keeps announcing that it leads
}

// A Timer is a kind of timer that a role needs, but that is no longer set; see probe.LostTimer.
type Timer struct{ Role, Kind, Flag string }

// A Step is a step that the specification forbids. Action is its kind, and Conjunct the part of the
// specification that it fails. Field is the wrong field of the node, with the value that the
// specification expects and the one found. See refine.Verdict.
type Step struct {
	Action, Conjunct, Field string
	Expected, Found         string

	IsBackground bool     // the step writes a checkpoint of an earlier state, by Node.Compact
	Absent       []string // the roles that the node did not have before the step, such as "Seed"
}

// A Suspect is a function of the step, beside the operator that it implements.
type Suspect struct {
	Go   []Excerpt // the function, and those of its helpers that matter
	Spec []Excerpt // likewise its operator; empty if it has none

	// IsBystander is set for a handler that ran in the step, but has no path to the wrong field.
	IsBystander bool

	// IsHelper is set for a function that the other suspects only rely on.
	IsHelper bool

	// LacksAssignment is set if the operator assigns the wrong field, but neither the function nor
	// any that it calls.
	LacksAssignment bool
}

// An Excerpt is the text of a function or an operator.
type Excerpt struct {
	Name, File string
	Line       int // the line of its name
	Lines      []Line
	IsEdited   bool // the function differs from the last commit
}

func (e Excerpt) String() string { return fmt.Sprintf("%s (%s:%d)", e.Name, e.File, e.Line) }

// A Line is a line of source.
type Line struct {
	Number  int
	Text    string
	Assigns bool // it assigns the wrong field, panics, or sets the lost timer
	Leads   bool // it calls another excerpt
}

// Code names the functions of the suspects but for the helpers, each with file and line.
func Code(suspects []Suspect) []string { return namesOf(suspects, false) }

// Helpers names the functions that Code leaves out.
func Helpers(suspects []Suspect) []string { return namesOf(suspects, true) }

func namesOf(suspects []Suspect, isHelper bool) (names []string) {
	for _, s := range suspects {
		for _, e := range s.Go {
			if s.IsHelper == isHelper && !slices.Contains(names, e.String()) {
				names = append(names, e.String())
			}
		}
	}
	return names
}
