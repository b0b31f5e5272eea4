package session

import (
	"errors"
	"fmt"
	"strings"

	"multipaxos/impl/scenario"
)

// maxLines limits a scenario. A saved one has a few lines of output for each move.
const maxLines = 40 * maxMoves

// load plays a scenario, or only its commands. It skips and counts the commands that do not apply,
// so that it can play the moves of one bug with another.
func (r *run) load(script string) (skipped int, err error) {
	lines := strings.Split(script, "\n")
	commands, err := findCommands(lines)
	if err != nil {
		return 0, err
	}

	for n, i := range commands {
		line := strings.TrimSpace(lines[i])
		if n == len(commands)-1 && verbOf(line) == "leave" {
			break // these messages are the reader's to play
		}
		before := len(r.moves)
		switch err := r.command(line); {
		case err != nil && scenario.Problem{Err: err}.Misread():
			return 0, fmt.Errorf("line %d: %w", i+1, err)
		case err != nil && len(r.moves) == before:
			skipped++
		}
	}
	if len(r.moves) == 0 {
		return 0, errors.New(`there is no cluster: a scenario begins with a command such as "cluster 3"`)
	}
	return skipped, nil
}

// findCommands returns the indices of the lines that are commands.
func findCommands(lines []string) (commands []int, err error) {
	if len(lines) > maxLines {
		return nil, fmt.Errorf("a scenario has at most %d lines", maxLines)
	}
	for i := 0; i < len(lines); i++ {
		switch line := strings.TrimSpace(lines[i]); {
		case line == "", strings.HasPrefix(line, "#"):
		case line == "----":
			if i, err = scenario.SkipOutput(lines, i); err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
		default:
			commands = append(commands, i)
		}
	}
	if len(commands) > 2*maxMoves {
		return nil, fmt.Errorf("a scenario has at most %d commands", 2*maxMoves)
	}
	return commands, nil
}

// save returns a scenario for check play. It has the effects of each move, and the final state of
// each node. If the run is about progress, it also has the recovery.
func save(moves []string, bug, goal string) string {
	if bug != "" {
		bug = "--bug " + bug + " "
	}
	var text strings.Builder
	text.WriteString("# A run from the playground. Play it with: check play " + bug + "FILE\n")

	var w scenario.World
	block := func(command string) {
		_ = w.Command(command) // check play reports a violation itself
		fmt.Fprintf(&text, "\n%s\n----\n%s", command, w.Output())
	}
	for _, move := range moves {
		block(move)
	}
	if goal == progress {
		block("quietly recover")
	}
	for _, m := range w.Members {
		if m.Node != nil {
			block("status " + m.Address.String())
		}
	}
	if len(w.Flight) > 0 {
		block("leave all")
	}
	return text.String()
}
