package machinecheck

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// This file writes the report of a state machine that breaks a rule: the rule, the calls that lead
// to it, the two results that should have been equal, and the usual causes.

// A Violation is a broken rule, with the steps that lead a new machine to it.
type Violation struct {
	Rule    string // a sentence that names the method
	Machine string // the machine's type
	Steps   []Step
	Detail  string // what was seen after the steps, in one or more lines
	Hint    string // the usual causes, or ""

	// WrongResponse says that the output of the last step is wrong. Want is the right one, unless
	// the Model, the user's own judge of outputs, has rejected it.
	WrongResponse bool
	Want          string

	freezer string // the method that captures the machine's state: View, Stream, Fork or ""
}

// RuleModel is the Rule of a response that the Model rejects.
const RuleModel = "the Model must accept each response of Apply and Read"

// shownSteps limits the steps in a report. More remain only if a failure needs a large state.
const shownSteps = 40

func (v *Violation) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s breaks a rule: %s\n", v.Machine, v.Rule)
	if len(v.Steps) > 0 {
		b.WriteString("on a new state machine, without a cluster:\n")
	}
	omitted := max(0, len(v.Steps)-shownSteps)
	if omitted > 0 {
		fmt.Fprintf(&b, "  … %d earlier steps\n", omitted)
	}
	for _, step := range v.Steps[omitted:] {
		fmt.Fprintf(&b, "  %s\n", v.Describe(step))
	}
	b.WriteString(v.Detail)
	if v.Hint != "" {
		b.WriteString("\nlook for " + v.Hint)
	}
	return b.String()
}

// IsCall reports whether the step is a command or a query.
func (s Step) IsCall() bool { return s.Kind == Apply || s.Kind == Read || s.Kind == extraRead }

func (s Step) method() string {
	switch s.Kind {
	case Apply:
		return "Apply"
	case Upgrade:
		return "Begin"
	case Restore:
		return "Restore"
	}
	return "Read"
}

// Describe returns one of the Steps as a line of the report. Besides commands, queries and
// upgrades, a step may be something that must not change the results, such as a restore.
func (v *Violation) Describe(s Step) string {
	switch s.Kind {
	case Upgrade:
		return "Begin(" + s.Output + ")"
	case skipSnapshots:
		return "a second machine takes no snapshots from here on"
	case Restore:
		return "Snapshot, and Restore into a new machine"
	case restoreFrom:
		return "Snapshot, and RestoreFrom into a new machine, with short reads"
	case pause:
		return "a second machine stays in this state"
	case catchUp:
		return "Snapshot, and Restore into a machine that is in use"
	case catchUpFrom:
		return "Snapshot, and RestoreFrom into a machine that is in use"
	case rewind:
		return "Restore of an earlier snapshot into this machine"
	case reopen:
		return "Commit, Close and Open"
	case freeze:
		return v.freezer + "()"
	}
	return fmt.Sprintf("%s(%s) = %s", s.method(), excerpt(s.Input, 0), excerpt(s.Output, 0))
}

// An excerpt has up to excerptBytes, of which contextBytes precede the place that it shows.
const (
	excerptBytes = 160
	contextBytes = 60
)

// excerpt quotes the part of a text around a position.
func excerpt(text string, at int) string {
	var before, after string
	if from := at - contextBytes; from > 0 && len(text) > excerptBytes {
		before, text = "…", text[runeStart(text, from):]
	}
	if len(text) > excerptBytes {
		text, after = text[:runeStart(text, excerptBytes)], "…"
	}
	if strings.Contains(text, `"`) {
		return fmt.Sprintf("%s%#q%s", before, text, after)
	}
	return fmt.Sprintf("%s%q%s", before, text, after)
}

func runeStart(text string, i int) int {
	for least := max(0, i-utf8.UTFMax); i > least && !utf8.RuneStart(text[i]); {
		i--
	}
	return i
}

// difference shows two texts, under their labels, around the first byte in which they differ.
func difference(what string, labels [2]string, a, b string) string {
	at := 0
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	width := max(len(labels[0]), len(labels[1]))
	return fmt.Sprintf("the %s differ at byte %d:\n  %-*s  %s\n  %-*s  %s", what, at,
		width, labels[0], excerpt(a, at), width, labels[1], excerpt(b, at))
}
