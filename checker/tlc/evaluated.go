package tlc

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

// A sourcePos is the position at which an expression begins.
type sourcePos struct {
	module       string
	line, column int
}

// recordEvaluated makes the run report each expression that it evaluates, and returns the set that
// will hold their positions. The set stays empty unless the pinned TLC version is used.
func (m *Model) recordEvaluated() map[sourcePos]bool {
	evaluated := map[sourcePos]bool{}
	m.Defines = append(m.Defines, "evaluated=true")
	m.Output = func(line string) {
		var p sourcePos
		if _, err := fmt.Sscanf(line, "evaluated %s %d %d", &p.module, &p.line, &p.column); err == nil {
			evaluated[p] = true
		}
	}
	return evaluated
}

// reachedInChecks computes branch coverage from the runs in checks. If enough is false, the caller
// must use [Reach], which is slower but also sees an arm that consists only of @ and thus has no
// position.
func reachedInChecks(dir, tier string, checks []Check) (found Reached, enough bool, err error) {
	listed, err := listedFor(dir, tier)
	if err != nil {
		return Reached{}, false, err
	}
	var entries []Entry
	for _, c := range checks {
		entries = append(entries, c.Entry)
	}
	order := slices.DeleteFunc(usefulFirst(entries), func(i int) bool { return entries[i].Tier == Flaws })
	r := reach{taken: map[string]string{}}
	modules, err := reachModules(dir)
	if err != nil {
		return Reached{}, false, err
	}
	for _, module := range modules {
		for _, b := range requiredBranches(dir, module, tier) {
			r.names = append(r.names, b.Name)
			at := sourcePos{strings.TrimSuffix(module.File, ".tla"), b.Token.Line, b.Token.Column}
			if i := slices.IndexFunc(order, func(i int) bool { return checks[i].evaluated[at] }); i >= 0 {
				r.take(b.Name, entries[order[i]].Name)
			}
		}
	}
	found = Reached{Branches: len(r.names), Listed: len(listed), First: r.first()}
	for _, i := range order {
		if found.First[entries[i].Name] > 0 {
			found.Models = append(found.Models, entries[i].Name)
		}
	}
	return found, len(r.failures(dir, listed)) == 0, nil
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
			if t.Text == operator && c.evaluated[sourcePos{module, t.Line, t.Column}] {
				return true
			}
		}
	}
	return false
}
