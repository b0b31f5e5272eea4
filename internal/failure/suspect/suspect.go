// Package suspect describes the code that may be at fault for a wrong step. Package blame finds that
// code. It needs Go's type checker, which a program such as make demo should not have to compile.
package suspect

import (
	"fmt"
	"slices"
)

// Find returns the suspects of a step, the likeliest first. It finds none unless the program imports
// package blame, and has the protocol's source at hand.
var Find = func(Step) []Suspect { return nil }

// A Step is the validator's verdict on a wrong step; see refine.Verdict.
type Step struct {
	Action, Conjunct, Field string
	Expected, Found         string
}

// A Suspect is a function of the step, beside the operator that it implements.
type Suspect struct {
	Go   []Excerpt // the function, and those of its helpers that matter
	Spec []Excerpt // likewise its operator; empty if it has none

	// IsBystander is set for a handler of the step that does not lead to the field.
	IsBystander bool

	// LacksAssignment is set if the operator assigns the field, but neither the function nor any
	// that it calls.
	LacksAssignment bool
}

// An Excerpt is the text of a function or an operator.
type Excerpt struct {
	Name, File string
	Line       int // the line of its name
	Lines      []Line
}

func (e Excerpt) String() string { return fmt.Sprintf("%s (%s:%d)", e.Name, e.File, e.Line) }

// A Line is a line of source.
type Line struct {
	Number  int
	Text    string
	Assigns bool // it assigns the field
	Leads   bool // it calls another excerpt
}

// Code names the functions of the suspects, each with file and line.
func Code(suspects []Suspect) (names []string) {
	for _, s := range suspects {
		for _, e := range s.Go {
			if !slices.Contains(names, e.String()) {
				names = append(names, e.String())
			}
		}
	}
	return names
}
