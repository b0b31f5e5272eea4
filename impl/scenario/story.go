package scenario

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file shows what a deliberate bug does to a scenario.
//
// A scenario's file has the output of the correct protocol. Played by a program that was compiled
// with the bug, its output differs from some point on, and a later line fails. The story is the
// text that explains this to a reader: the scenario up to that failure, with the first difference
// marked.

// Story plays a scenario with roles that have a bug, and tells the run up to the violation: the
// first problem whose text contains symptom. The scenario must have the output of the correct
// roles.
//
// The story is the scenario itself until the two runs diverge. There it marks the difference. After
// that, it omits the moves that apply only to the correct run, such as one that drops a message
// that was not sent. It also omits the comments, which describe that run.
//
// If the scenario has no such problem, ok is false.
func Story(scenario, symptom string) (story string, violation Problem, ok bool) {
	_, problems := Play(scenario)
	i := slices.IndexFunc(problems, func(p Problem) bool {
		return p.Command != "" && !p.Misread() && strings.Contains(p.Text(), symptom)
	})
	if i < 0 {
		return "", Problem{}, false
	}
	t := narrator{violation: problems[i]}
	for _, b := range splitBlocks(scenario) {
		if ended := t.tell(b); ended {
			break
		}
	}
	if e, _ := errors.AsType[failure](t.violation.Err); e.expected != "" {
		fmt.Fprintf(&t.text, "VIOLATION: %s.\nWithout the bug, %s.\n", e.found, e.expected)
	} else {
		fmt.Fprintf(&t.text, "VIOLATION: %v.\n", e)
	}
	return t.text.String(), t.violation, true
}

// A block is a part of a scenario, up to the end of the next output.
type block struct {
	prose  []string // comments and empty lines
	moves  []moveLine
	output []string // the output of the correct protocol
}

// A moveLine is a line of a scenario that does something, such as "crash N3".
type moveLine struct {
	line int
	text string
}

func splitBlocks(scenario string) (blocks []block) {
	var b block
	lines := strings.Split(scenario, "\n")
	for i := 0; i < len(lines); i++ {
		switch line := strings.TrimSpace(lines[i]); {
		case line == "----":
			end, _ := SkipOutput(lines, i) // Play has read all blocks up to the violation
			b.output = lines[i+1 : end+1]
			blocks = append(blocks, b)
			b, i = block{}, end+1
		case line == "" || strings.HasPrefix(line, "#"):
			b.prose = append(b.prose, line)
		default:
			b.moves = append(b.moves, moveLine{i + 1, line})
		}
	}
	return blocks
}

// A narrator writes a story, block by block.
type narrator struct {
	world     World
	violation Problem
	diverged  bool // the run has begun to differ from the correct one
	text      strings.Builder
}

// tell plays and writes a block, and reports whether the story has reached the violation.
func (t *narrator) tell(b block) (ended bool) {
	var moves, notes []string
	for _, c := range b.moves {
		if ended = c.line == t.violation.Line; ended {
			c.text = strings.TrimPrefix(c.text, "quietly ") // show the steps that lead to the violation
		}
		before := t.world.printedBytes()
		err := t.world.Command(c.text)
		e, _ := errors.AsType[failure](err)
		isExpect := strings.HasPrefix(c.text, "expect ")
		// A move that has failed without any output applies only to the correct run.
		hasApplied := err == nil || ended || t.world.printedBytes() > before
		if !isExpect && hasApplied {
			moves = append(moves, c.text)
		}
		if ended {
			break
		}
		// Only a failed "expect" sets e.expected. The first one of the block is explained.
		if e.expected != "" && len(notes) == 0 {
			notes = append(notes, fmt.Sprintf("With the bug, %s.", e.found), fmt.Sprintf("Without it, %s.", e.expected))
		}
	}
	output := strings.Split(strings.TrimSuffix(t.world.Output(), "\n"), "\n")
	if !t.diverged {
		output = t.compare(b, output, notes, ended)
	} else if len(moves) == 0 {
		return ended
	}
	t.writeLines(moves)
	t.writeLines([]string{"----"})
	t.writeLines(abridge(output))
	t.text.WriteString("\n")
	return ended
}

// compare writes the prose of a block, and marks where its output first differs from the correct
// one. It returns the marked output, followed by the notes. ended says that the block has the
// violation. The output "ok" stands for no output.
func (t *narrator) compare(b block, output, notes []string, ended bool) []string {
	same := 0
	for same < len(output) && same < len(b.output) && output[same] == b.output[same] {
		same++
	}
	if !isQuietMove(b, t.violation.Line) {
		// The story stops at the violation, so correct output after that is not missing because of
		// the bug.
		cutShort := ended && same == len(output)
		lacksLine := same < len(b.output) && b.output[same] != "ok" && !slices.Contains(output[same:], b.output[same])
		if lacksLine && !cutShort {
			notes = append([]string{"Missing, because of the bug: " + strings.TrimSpace(b.output[same])}, notes...)
		}
		if same < len(output) && output[same] != "ok" && !slices.Contains(b.output[same:], output[same]) {
			output[same] += "   <-- only with the bug"
		}
	}
	t.diverged = ended || len(notes) > 0 || !slices.Equal(output, b.output)
	switch {
	case t.diverged && len(b.prose) > 0:
		t.writeLines([]string{"# The bug strikes below. The correct run goes like this:"})
	case t.diverged:
		t.writeLines([]string{"# The bug strikes below.", ""})
	}
	t.writeLines(b.prose)
	for _, note := range notes {
		output = append(output, "# "+note)
	}
	return output
}

// isQuietMove reports whether the correct output of b omits the effects of the move in the given
// line, because that move begins with "quietly".
func isQuietMove(b block, line int) bool {
	return slices.ContainsFunc(b.moves, func(c moveLine) bool {
		return c.line == line && strings.HasPrefix(c.text, "quietly ")
	})
}

// abridge shortens the output of a run that never settles.
func abridge(output []string) []string {
	const limit = 80
	if len(output) <= limit {
		return output
	}
	omitted := fmt.Sprintf("... %d more lines ...", len(output)-limit)
	return slices.Concat(output[:limit/2], []string{omitted}, output[len(output)-limit/2:])
}

func (t *narrator) writeLines(lines []string) {
	for _, line := range lines {
		t.text.WriteString(line + "\n")
	}
}

// printedBytes returns the length of the current block's output so far.
func (w *World) printedBytes() int {
	if w.printed == nil {
		return 0
	}
	return w.printed.Len()
}
