package scenario

// This file handles scenarios that an earlier release has stored.
//
// Such a scenario may name its release, as in "cluster 3 release=12". The protocol's rules may have
// changed since, and every scenario is played under today's rules. So a line may fail although
// nothing is wrong. The option only serves to explain that to the user.

import (
	"fmt"
	"strconv"
	"strings"

	"multipaxos/internal/version"
)

// oldestRelease is the lowest number that the option has ever had.
const oldestRelease = 7

// release returns the number of the option, or 0 if it is missing.
func (f *fields) release() int {
	text, ok := f.values["release"]
	number, _ := strconv.Atoi(text)
	if ok && (number < oldestRelease || number > version.Release) {
		f.fail("invalid release %q: must be %d to %d", truncate(text), oldestRelease, version.Release)
	}
	return number
}

// Misfit plays a scenario that names a release with other rules. It returns the first line that
// fails, or whose output differs from the recorded one. Such a line says nothing about today's
// protocol, so the problem counts as an invalid line ([Problem.Misread]), and not as a failure. The
// result is nil for any other scenario, and for a syntax error, which Play reports.
func Misfit(scenario string) *Problem {
	var w World
	misfit := func(line int, reason string) *Problem {
		reason, _, _ = strings.Cut(reason, "; ")
		return &Problem{Line: line, Err: fmt.Errorf("this run of release %d does not fit today's rules (%s); "+
			"the program check of commit c3de2df7 can play it", w.release, reason)}
	}

	last := 0 // the line of the last move
	for _, b := range splitBlocks(scenario) {
		for _, c := range b.moves {
			p := Problem{c.line, c.text, w.Command(c.text)}
			// version.Rules is the last release that changed what moves do.
			hasTodaysRules := w.release == 0 || w.release >= version.Rules
			isInvalid := p.Err != nil && p.Misread()
			switch {
			case hasTodaysRules || isInvalid:
				return nil
			case p.Err != nil && p.Rule() == "": // a violation of safety is left to Play
				return misfit(c.line, p.Text())
			}
			last = c.line
		}
		// A recorded "ok" is not compared, because a move that failed and printed nothing also has
		// that output.
		recorded, output := strings.Join(b.output, "\n"), w.Output()
		if b.moves != nil && recorded != "" && recorded != "ok" && recorded+"\n" != output {
			return misfit(b.moves[0].line, "the recorded output differs")
		}
	}
	if len(w.Flight) > 0 {
		return misfit(last, "messages are still in flight")
	}
	return nil
}
