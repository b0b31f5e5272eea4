// Package playback plays a scenario, which is a script of deliveries, losses and crashes. It wraps
// the interpreter of package scenario in a request and a result that are plain data, so that
// another process can do the playing. That process is checker/internal/cmd/playmutant. It has
// little but the protocol and the interpreter, and so compiles with a deliberate bug in seconds.
package playback

import (
	"regexp"

	"multipaxos/impl/scenario"
)

// A Request asks for a scenario to be played.
type Request struct {
	Scenario string

	// If Shows is set, the result has only the first problem whose text contains Shows. Its output
	// is then a story: the scenario as this protocol has played it, up to that problem. See
	// [scenario.Story].
	Shows string
}

// A Result is the output of a scenario, and its problems.
type Result struct {
	Output   string
	Problems []Problem

	Recording *Recording // Recording is nil after a syntax error, and for a story.
}

// A Problem is a [scenario.Problem] in words.
type Problem struct {
	Line int
	Text string
}

// Play carries out a request with the protocol that this program was built with.
func Play(q Request) (r Result) {
	var problems []scenario.Problem
	if q.Shows != "" {
		if story, violation, ok := scenario.Story(q.Scenario, q.Shows); ok {
			r.Output, problems = story, []scenario.Problem{violation}
		}
	} else if misfit := scenario.Misfit(q.Scenario); misfit != nil { // It was written for other rules.
		problems = []scenario.Problem{*misfit}
	} else {
		r.Output, problems, r.Recording = record(q.Scenario)
	}
	for _, p := range problems {
		r.Problems = append(r.Problems, Problem{p.Line, p.Text()})
	}
	return r
}

// namedBug matches the first line of a scenario that the playground or check replay has written.
// checker/playground/web/main.js has the same pattern.
var namedBug = regexp.MustCompile(`^#.*\bcheck play --bug[ =](\S+)`)

// BugOf returns the ID of the planted bug that the first line of a scenario names, or "".
func BugOf(scenario string) string {
	if m := namedBug.FindStringSubmatch(scenario); m != nil {
		return m[1]
	}
	return ""
}
