package tlc

import (
	"fmt"
	"path/filepath"
	"strings"

	"multipaxos/checker/tlc/coverage"
	"multipaxos/checker/tlc/tlamodule"
)

// recordEvaluated makes the run report each expression that it evaluates, and returns the set that
// will hold their positions. The set stays empty unless the pinned TLC version is used.
func (m *Model) recordEvaluated() map[coverage.Position]bool {
	evaluated := map[coverage.Position]bool{}
	m.Defines = append(m.Defines, "evaluated=true")
	m.Output = func(line string) {
		var p coverage.Position
		if _, err := fmt.Sscanf(line, "evaluated %s %d %d", &p.Module, &p.Line, &p.Column); err == nil {
			evaluated[p] = true
		}
	}
	return evaluated
}

// checkDecision fails a passing model that no longer decides a slot, and marks one that does so for
// [Repin]. The actions that fire would not tell, because many models have only a single action.
func (c *Check) checkDecision(dir string) {
	const operator = "LeaderHandleDecided" // applied exactly when a Commander has a quorum of votes
	switch {
	case c.Result.Verdict != Passed:
	case c.hasApplied(dir, operator):
		c.Entry.Decides = true
	case c.Entry.Decides && len(c.evaluated) == 0:
		c.Notes = append(c.Notes, "not checked that a slot is decided: only a local run of the pinned TLC shows that")
	case c.Entry.Decides:
		c.Moved = false
		c.Failures = append(c.Failures, "no slot is decided any more (no step applies "+operator+"): "+
			"add the steps that the protocol now needs, such as a retransmission, "+
			`or remove "decides" from the model in `+ModelsFile)
	}
}

// hasApplied reports whether the run has evaluated some use of the operator.
func (c *Check) hasApplied(dir, operator string) bool {
	in, _ := c.Entry.readInputs(dir) // TLC has just read these modules.
	for path := range in.read {
		text, _ := readInput(path)
		module := strings.TrimSuffix(filepath.Base(path), ".tla")
		for _, t := range tlamodule.Tokens(string(text)) {
			if t.Text == operator && c.evaluated[coverage.Position{Module: module, Line: t.Line, Column: t.Column}] {
				return true
			}
		}
	}
	return false
}
