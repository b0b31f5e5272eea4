package session

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/play"
)

// pinRelease returns a run from outside the page, with release=7 in its first command if it needs
// that. The option then stays with the moves: in undo, links and files, and with another bug.
func pinRelease(run, origin string) (pinned, note string, err error) {
	lines := strings.Split(run, "\n")
	commands, err := findCommands(lines)
	if err != nil || len(commands) == 0 {
		return run, "", err
	}
	first := strings.TrimSpace(lines[commands[0]])
	isRecent := slices.Contains(lines, "bootstrap clean")
	if isRecent || strings.Contains(first, "release=") || !strings.Contains(first, "cluster") {
		return run, "", nil
	}
	lines[commands[0]] = first + " release=7"
	pinned = strings.Join(lines, "\n")
	if origin == "release 7" {
		return pinned, "", nil
	}

	// InferRelease knows nothing of the page's limits.
	if _, err := newDraft().load(run); err != nil {
		if _, err7 := newDraft().load(pinned); err7 != nil {
			return "", "", err
		}
	}
	switch release, problem := play.InferRelease(run); {
	case problem == nil:
		return run, "", nil
	case problem.Misread():
		return "", "", problem
	case release == 7:
		return pinned, "This file needs the choice of slots of release 7, and is played with it.", nil
	default:
		return run, fmt.Sprintf("Line %d: %s.", problem.Line, problem.Text()), nil
	}
}
