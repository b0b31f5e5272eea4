package blame

import (
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file finds the leads of a wrong step, which is a step after which some field differs from
// the specification. A lead is a function of the protocol with a weight between 0 and 1, which
// estimates how likely the bug is in that function or in its callees. helpers.go spreads these
// weights along the calls, and ranks the functions.
//
// A function is a lead if it lies between the step's handler and an assignment of the field, if it
// decides whether a timer acts, or if it may have done the damage in an earlier step.
//
// The analysis a has the field or message that differs (a.target), all functions of the protocol
// (a.functions), and those that the step can call (a.reached). A call counts if the code makes it,
// or if the specification says that the code should (calleesInSpec), since the bug may have deleted
// the call.

// These weights are estimates, and affect only the ranking.
const (
	timerGuardWeight = 0.85 // the function decides whether a timer acts
	sameRoleWeight   = 0.78 // it assigns other fields of the role
	anyCalleeWeight  = 0.7  // nothing assigns the field, so any function that ran may be at fault
	joinChance       = 0.6  // the chance that the step has run code for a joining disk
	callChance       = 0.97 // the chance that a function has made one of its calls
)

// leads returns the leads of a step that begins with these handlers.
func (a *analysis) leads(step suspect.Step, handlers []*function) (leads []lead) {
	runChance := a.chanceToRun(handlers)
	matterChance := a.chanceToMatter(runChance)
	best := 0.0
	for _, chance := range matterChance {
		best = max(best, chance)
	}

	for _, f := range a.reached {
		switch {
		case matterChance[f] > 0:
			lines := a.assignments(f)
			for _, c := range f.calls {
				if matterChance[c.callee] > matterChance[f]/2 {
					lines = append(lines, c.line)
				}
			}
			leads = append(leads, lead{f, lines, matterChance[f] / best})
		case len(a.assignmentsIn(f, target{role: a.target.role, field: anyField})) > 0:
			// f assigns other fields of the role, and may lack this assignment. The lead is on its
			// first line, so that its calls get little weight.
			leads = append(leads, lead{f, []int{f.Line}, sameRoleWeight * runChance[f]})
		case best == 0:
			leads = append(leads, lead{function: f, weight: anyCalleeWeight * runChance[f]})
		}
	}
	for _, f := range a.functions {
		leads = append(leads, lead{function: f, weight: a.chanceOfEarlierDamage(step, f)})
	}
	return append(leads, a.guardsOfTimer(step, handlers)...)
}

// guardsOfTimer returns the functions that decide whether a timer runs its handler.
func (a *analysis) guardsOfTimer(step suspect.Step, handlers []*function) (leads []lead) {
	for _, fire := range a.fireMethodOf(step, handlers) {
		for _, f := range reachable(fire, (*function).callees) {
			for _, c := range f.calls {
				if slices.Contains(handlers, c.callee) {
					leads = append(leads, lead{f, []int{c.line}, timerGuardWeight})
				}
			}
		}
	}
	return leads
}

// chanceToRun estimates for each function how likely the step has run it.
func (a *analysis) chanceToRun(handlers []*function) map[*function]float64 {
	chances := map[*function]float64{}
	var visit func(list []*function, chance float64)
	visit = func(list []*function, chance float64) {
		for _, f := range list {
			c := chance
			if f.runsOnlyAtJoin() && !a.target.mayBeAbsent {
				c = min(c, joinChance)
			}
			if c > chances[f] {
				chances[f] = c
				visit(append(f.callees(), a.calleesInSpec(f)...), callChance*c)
			}
		}
	}
	visit(append(a.named(finishStep), handlers...), 1) // finishStep runs after the handlers of each step
	return chances
}

// runsOnlyAtJoin reports whether f runs only while a disk joins the cluster.
func (f *function) runsOnlyAtJoin() bool {
	return strings.HasPrefix(f.name, "Seed.") || strings.HasPrefix(f.name, "Bootstrap.") || f.name == "Node.promote"
}

// chanceToMatter estimates for each function how likely the step has run it on the way to the
// field.
func (a *analysis) chanceToMatter(runChance map[*function]float64) map[*function]float64 {
	callers := map[*function][]*function{}
	for _, f := range a.reached {
		for _, g := range append(f.callees(), a.calleesInSpec(f)...) {
			callers[g] = append(callers[g], f)
		}
	}
	chances := map[*function]float64{}
	var visit func(f *function, chance float64)
	visit = func(f *function, chance float64) {
		if chance = min(chance, runChance[f]); chance > chances[f] {
			chances[f] = chance
			for _, g := range callers[f] {
				visit(g, callChance*chance)
			}
		}
	}
	for _, f := range a.reached {
		if len(a.assignments(f)) > 0 || a.assignsInSpec(f) {
			visit(f, 1)
		}
	}
	return chances
}

// chanceOfEarlierDamage estimates how likely f has damaged what the step relies on, and what no
// trace records: the result of a write, the roles that run, or the owner of a timer.
func (a *analysis) chanceOfEarlierDamage(step suspect.Step, f *function) float64 {
	stores := func(field string) bool { return len(a.assignmentsIn(f, target{role: "durable", field: field})) > 0 }
	isApply := strings.HasSuffix(f.name, ".apply") // such a method applies a write to the disk's state
	stops := func(g *function) bool { return strings.Contains(g.name, ".stop") }
	switch {
	case step.Action == "CrashRestart" || a.target.isOnDisk:
		if isApply && stores(a.target.field) {
			return 1
		} else if isApply {
			return 0.9
		}
	case slices.Contains(a.target.effects, "Welcome"): // a Welcome has the node's copy of its checkpoint
		storesCheckpoint := isApply && stores("state")
		if storesCheckpoint || f.name == "Node.trackWrites" {
			return 0.9
		}
	case step.Found == "no such role": // the timer of a role that should have stopped
		callsStop := !strings.Contains(f.name, ".Handle") && slices.ContainsFunc(f.callees(), stops)
		if stops(f) || callsStop {
			return 1
		}
	case step.Action == "Fire" && a.assignsTimers(f): // a timer that its role does not have
		return 1
	case a.target.role == "acceptor" && isApply && stores(a.target.field):
		if slices.ContainsFunc(a.reached, (*function).runsOnlyAtJoin) { // a new Acceptor starts from the writes
			return 0.95
		}
	}
	return 0
}
