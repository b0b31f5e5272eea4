package session

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/play"
	"multipaxos/internal/oldrules"
)

// pinRelease returns a run from outside the page, with the option release in its first command if it
// needs that. The option then stays with the moves: in undo, links and files, and with another bug.
func pinRelease(run, origin string) (pinned, note string, err error) {
	lines := strings.Split(run, "\n")
	commands, err := findCommands(lines)
	if err != nil || len(commands) == 0 {
		return run, "", err
	}
	first, _, _ := strings.Cut(lines[commands[0]], "#") // the option must not land in a comment
	first = strings.TrimSpace(first)
	if strings.Contains(first, "release=") || !strings.Contains(first, "cluster") {
		return run, "", nil
	}
	pin := func(release int) string {
		lines[commands[0]] = fmt.Sprint(first, " release=", release)
		return strings.Join(lines, "\n")
	}

	linked, _ := strconv.Atoi(strings.TrimPrefix(origin, "release "))
	linked = max(linked, 8)
	switch {
	case origin == "release 7" && !slices.Contains(lines, "bootstrap clean"): // which that release lacked
		return pin(7), "", nil
	case origin != "file" && playsAlike(run, pin(linked)):
		return run, "", nil // with the option, it would no longer have the setup of its lesson
	case origin != "file":
		return pin(linked), "", nil
	}

	// InferRelease knows nothing of the page's limits.
	if _, err := newDraft().load(run); err != nil {
		loads := func(old oldrules.Release) bool {
			_, err := newDraft().load(pin(old.Number))
			return err == nil
		}
		if !slices.ContainsFunc(oldrules.Releases, loads) {
			return "", "", err
		}
	}
	release, problem := play.InferRelease(run)
	old, isOld := oldrules.Find(release)
	switch {
	case problem == nil:
		return run, "", nil
	case problem.Misread():
		return "", "", problem
	case isOld && (release == oldrules.Releases[0].Number || !playsAlike(run, pin(release))):
		note = fmt.Sprintf("This file needs %s of release %d, and is played with it.", old.Change, release)
		return pin(release), note, nil
	default:
		return run, fmt.Sprintf("Line %d: %s.", problem.Line, problem.Text()), nil
	}
}

// playsAlike reports whether two runs have the same moves and effects after their first command.
func playsAlike(a, b string) bool {
	effects := func(text string) string {
		r := newDraft()
		if _, err := r.load(text); err != nil || len(r.moves) == 0 {
			return fmt.Sprint(err)
		}
		return strings.Replace(save(r.moves, "", ""), r.moves[0], "", 1)
	}
	return effects(a) == effects(b)
}
