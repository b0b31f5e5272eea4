package session

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"multipaxos/impl/scenario"
	"multipaxos/internal/version"
)

var releaseOption = regexp.MustCompile(`\s+release=\d+`)

// importRun returns the run of a link or a file without the option release, so that the page treats
// it like its own. The number is that of the link, or 0.
//
// If a run of an earlier release does not fit today's rules, the error says so. The text is then
// the whole run as a scenario that names its release, for a program that can still play it.
func importRun(run string, release int, bug string) (text string, err error) {
	lines := strings.Split(run, "\n")
	commands, err := findCommands(lines)
	if err != nil || len(commands) == 0 {
		return "", err
	}
	cluster, _, _ := strings.Cut(lines[commands[0]], "#") // the option must not land in a comment
	cluster = strings.TrimSpace(cluster)
	isEarlier := 0 < release && release < version.Rules
	if !releaseOption.MatchString(cluster) {
		if !isEarlier {
			return run, nil
		}
		if slices.Contains(lines, "bootstrap clean") { // links without a number count as 7, which lacked it
			release = max(release, 8)
		}
		cluster += fmt.Sprint(" release=", release)
	}

	lines[commands[0]] = cluster
	dated := strings.Join(lines, "\n")
	if !strings.Contains(dated, "\n----") {
		dated = firstLine(bug) + "\n" + strings.TrimSpace(dated) + "\nleave all\n----\n"
	}
	if _, err := newDraft().load(strings.Join(lines, "\n")); err != nil { // Misfit ignores the page's limits
		return dated, err
	}
	if misfit := scenario.Misfit(dated); misfit != nil {
		return dated, misfit.Err
	}
	lines[commands[0]] = releaseOption.ReplaceAllString(cluster, "")
	return strings.Join(lines, "\n"), nil
}
