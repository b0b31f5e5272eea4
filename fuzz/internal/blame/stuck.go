package blame

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file finds the suspects for a cluster that is stuck: the functions of the protocol whose
// source a report shows. The specification leaves open when a timer acts, so a cluster can be stuck
// although the specification allows every step.
//
// If a role has lost a timer, the suspects are the functions that should have set it. Otherwise
// they are a fixed list: the rules for elections if no leader sends heartbeats, and else the rules
// for routes.
//
// A lead is a suspect from which withHelpers searches for the functions that it relies on.
// editedFirst moves the functions that differ from the last commit to the front.

// electionRules and routeRules decide when a node campaigns, and to which node it sends its
// commands.
var (
	electionRules = []string{
		"Replica.watchLeader", "Replica.watchSilence", "Replica.HandleStalled", "Replica.campaignIfWanted",
		"Replica.trustLeader", "Replica.nextTrial",
	}
	routeRules = []string{
		"Replica.watchRoute", "Replica.FollowNext", "Replica.followHeartbeat", "Replica.noteProgress",
		"Replica.watchGap", "Replica.watchLeader",
	}
)

// suspectsOfStuck returns the suspects for a cluster that is stuck, although no step was wrong.
func (s *Source) suspectsOfStuck(stuck suspect.Stuck) (suspects []suspect.Suspect) {
	if s == nil {
		return nil
	}
	if len(stuck.LostTimers) > 0 {
		return editedFirst(s.settersOf(stuck.LostTimers))
	}
	rules := electionRules
	if stuck.HasHeartbeats {
		rules = routeRules
	}
	var leads []lead
	for _, name := range rules {
		for _, f := range s.named(name) {
			leads = append(leads, lead{function: f, weight: 1})
			suspects = append(suspects, suspect.Suspect{Go: []suspect.Excerpt{f.Excerpt}})
		}
	}
	return editedFirst(s.withHelpers(suspects, leads))
}

// settersOf returns the functions that set the timers, or the flags by which a role remembers that
// a timer is pending. A role's method Fire always counts, because the bug may have deleted that
// line. The functions that decide which role owns a timer come last, as helpers.
func (s *Source) settersOf(timers []suspect.Timer) (suspects []suspect.Suspect) {
	var helpers []suspect.Suspect
	for _, f := range s.functions {
		var lines []int
		isFire := false
		for _, t := range timers {
			if strings.HasPrefix(f.name, t.Role+".") {
				lines = append(lines, s.linesThatSet(f, t)...)
				isFire = f.name == t.Role+".Fire"
			}
		}
		switch {
		case isFire || len(lines) > 0:
			suspects = append(suspects, suspect.Suspect{Go: []suspect.Excerpt{marked(f.Excerpt, lines, nil)}})
		case s.assignsTimers(f):
			helpers = append(helpers, s.describeHelper(f))
		}
	}
	return append(suspects[:min(len(suspects), maxSuspects)], helpers...)
}

// assignsTimers reports whether f decides to which role a timer belongs.
func (s *Source) assignsTimers(f *function) bool {
	return f.name == "Node.role" || len(s.assignmentsIn(f, target{role: "out", field: "role"})) > 0
}

// linesThatSet returns the lines of f that set a kind of timer, or assign its flag.
func (s *Source) linesThatSet(f *function, t suspect.Timer) (lines []int) {
	isFlag := func(x ast.Expr) bool { return strings.HasSuffix(types.ExprString(x), "."+t.Flag) }
	for n := range ast.Preorder(f.syntax.Body) {
		c, isCall := n.(*ast.CallExpr)
		sets := isCall && len(c.Args) == 2 && types.ExprString(c.Args[1]) == t.Kind
		if sets || slices.ContainsFunc(modifiedBy(n), isFlag) {
			lines = append(lines, s.line(n.Pos()))
		}
	}
	return lines
}
