// Package scenario defines and interprets scenarios: scripts that show the protocol message by
// message. Tests, the playground and check play all use this interpreter.
//
// A scenario has comments (lines that start with #) and blocks. A block is moves, a line of dashes,
// and their output:
//
//	# A client of N2 adds 5 to x.
//
//	invoke N2 c1#1 "add x 5"
//	----
//	N2 invokes c1#1 "add x 5"
//	  N2->N1 Propose slot=2 c1#1@N2 "add x 5"
//
// The lines below a step are its effects: durable writes, messages and responses. [Verbs] lists the
// moves, and each may end with a comment. A line is invalid if it has a word that no message, role
// or response can have. So is an invoke that repeats a request, such as c1#1, with another text.
// Numbers, outputs and states may have any value.
//
// A scenario fails if it leaves messages in flight, if a node panics, or if it violates safety: two
// values are chosen or announced for a slot, two nodes execute the same slots with different
// results, a disk breaks a promise, a read misses an earlier write, or no order of the clients'
// calls explains their responses. The playground shows the verdicts of these same rules.
//
// In a run's history, each read and each overlapping call has a separate client.
//
// A run that begins with "bootstrap clean" starts with a cluster that is already formed, as the
// specification may, and is validated like any other. Only the trace of a scenario may begin so:
// its header has "run":{"scenario":"true"}. In every other trace, each node's first disk must be
// empty.
//
// # Injected messages
//
// The specification has no counterpart of the move inject. A scenario with that move gets a history
// and a Porcupine page, but no trace. A subcommand of check that needs the trace names the move's
// line, and exits with 2. The commands check play, replay and verify say that the run is not
// validated, and apply all other checks.
//
// The responses are still checked: a command in the injected message counts as a call that may take
// effect, or never. They cannot be judged if an injection gives a request a second text, or if a
// node takes its state from an injected Welcome. The program check then prints "no verdict on the
// responses" with the reason, and the other checks decide the exit code of check play and replay.
// The commands check history and verify exit with 2, unless they find a violation.
//
// To check the files that --out has written for such a run, give check verify the directory,
// because check history ignores that reason. The history does not show every failure, so check
// verify also reads summary.txt, and exits with 2 without that file.
package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/spelling"
)

// A Problem is a failure at one line of a scenario.
type Problem struct {
	Line    int
	Command string // Command is the move, or empty if the scenario's structure is wrong.
	Err     error
}

func (p Problem) Error() string { return fmt.Sprintf("line %d: %s", p.Line, p.Text()) }

// Text returns the problem without its line number.
func (p Problem) Text() string {
	if p.Command == "" {
		return p.Err.Error()
	}
	return truncate(p.Command) + ": " + p.Err.Error()
}

// truncate shortens a line for an error. In a file that is not a scenario, lines can be very long.
func truncate(line string) string { return abbrev.Truncate(line, 200) }

// Misread reports whether the line has a syntax error. Otherwise, the line is valid but its
// expectation fails.
func (p Problem) Misread() bool { return !errors.As(p.Err, new(failure)) }

// Rule returns the name of the rule that the line violates, such as "Agreement", or else "".
func (p Problem) Rule() string {
	e, _ := errors.AsType[failure](p.Err)
	return e.rule
}

// failure is the error of a valid line that fails. Any other error means that the line is
// invalid.
type failure struct {
	text string
	rule string // the safety rule that is broken, or ""

	// For the move expect, what it asks for and what there is instead.
	expected, found string
}

func (e failure) Error() string { return e.text }

// failf returns the error of a valid line that fails.
func failf(format string, args ...any) error {
	return failure{text: fmt.Sprintf(format, args...)}
}

// Play runs a scenario and returns it with the actual output in each block. It continues after a
// failed expectation, to show both a broken rule and its consequences. It stops at a syntax error.
func Play(scenario string) (played string, problems []Problem) {
	return new(World).Play(scenario, func(int, string) {})
}

// Play is like the function [Play], for a new World that may have an Observer. It calls done after
// each valid move.
func (w *World) Play(scenario string, done func(line int, command string)) (played string, problems []Problem) {
	w.submitted = findSubmitted(scenario)
	// text receives the scenario with its new output. w.printed collects that output, and is nil
	// unless a block has moves whose dashes are still to come.
	var text strings.Builder
	lines := strings.Split(strings.TrimSuffix(scenario, "\n"), "\n")
	syntaxError := func(i int, command, format string, args ...any) (string, []Problem) {
		if w.printed != nil {
			text.WriteString("----\n" + w.Output())
		}
		return text.String(), append(problems, Problem{i + 1, command, fmt.Errorf(format, args...)})
	}
	if !strings.HasPrefix(lines[0], "# ") {
		return syntaxError(0, "", `a scenario must start with a comment, such as "# A leader crashes.", not with %q`,
			truncate(lines[0]))
	}
	for i := 0; i < len(lines); i++ {
		line := strings.TrimSpace(lines[i])
		if line == "" && w.printed != nil {
			return syntaxError(i, "", "missing ---- between the commands and the empty line")
		}
		text.WriteString(lines[i] + "\n")
		switch {
		case line == "", strings.HasPrefix(line, "#"): // only copied
		case line == "----":
			text.WriteString(w.Output())
			var err error
			if i, err = SkipOutput(lines, i); err != nil {
				return syntaxError(i, strings.TrimSpace(lines[i]), "%w", err)
			}
		default:
			err := w.Command(line)
			p := Problem{i + 1, line, err}
			if err != nil && p.Misread() {
				return syntaxError(i, line, "%w", err)
			} else if err != nil {
				problems = append(problems, p)
			}
			done(i+1, line)
		}
	}
	if w.printed != nil {
		return syntaxError(len(lines)-1, "", "missing ---- after the last commands")
	}
	if len(w.Flight) > 0 {
		err := failf("messages are still in flight; deliver, drop or leave them:\n%s", w.inFlight())
		problems = append(problems, Problem{len(lines), "", err})
	}
	return text.String(), problems
}

// SkipOutput returns the index of the last line of the old output that follows line i. A move among
// that output would never be played, so SkipOutput returns its index and an error.
func SkipOutput(lines []string, i int) (int, error) {
	for i+1 < len(lines) && strings.TrimSpace(lines[i+1]) != "" {
		i++
		if words := strings.Fields(lines[i]); words[0] == "----" || isMove(words) {
			return i, errors.New("missing empty line between the previous block's output and this block")
		}
		if hasDashes(lines[i]) && !slices.ContainsFunc(lines[:i], quotesDashes) {
			return i, errors.New("the previous block's output contains the end of a damaged block")
		}
	}
	return i, nil
}

// hasDashes finds the end of a block even in lines that another program has wrapped or encoded.
func hasDashes(line string) bool {
	return strings.Contains(strings.ReplaceAll(line, "\x00", ""), "----")
}

// quotesDashes reports whether a move has dashes in its text, which the output may repeat.
func quotesDashes(line string) bool { return hasDashes(line) && isMove(strings.Fields(line)) }

var verbNames = sync.OnceValue(func() (names []string) {
	for _, v := range Verbs() {
		names = append(names, v.Name)
	}
	return slices.Compact(names)
})

// isMove reports whether a line looks like a move, and not like output.
func isMove(words []string) bool {
	isRepeated := len(words) > 1 && words[1] == "times"
	// A misspelled move would be lost too. No line of output begins with a word that is so close.
	isVerb := slices.ContainsFunc(verbNames(), func(name string) bool {
		return len(words[0]) <= len(name)+1 && spelling.Distance(words[0], name) <= 1
	})
	return isRepeated || isVerb
}
