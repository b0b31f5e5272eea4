package blame

import (
	"cmp"
	"go/ast"
	"path"
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file ranks the helpers of a failure. The suspects are the functions that assign a wrong
// value. A helper assigns nothing wrong itself, but a suspect relies on its result, as
// HandlePrepare does on that of Ballot.Less.
//
// A step can reach a hundred such functions. So suspicion starts at a few of them, the leads (see
// leads.go), and flows along calls, losing some weight at each. A function then ranks by the
// highest weight that reaches it, and by how much code it has that could be wrong.
//
// The weights lie between 0 and 1. They are estimates, adjusted on small bugs that were planted
// mechanically.

const (
	maxHelpers = 8

	// minEditedWeight is the weight from which a function that differs from the last commit is
	// always named. Functions with less run only after the assignment, or far from it, where an
	// edit is likely to be unrelated.
	minEditedWeight = 0.4
)

// A lead is a function from which the search for helpers starts.
type lead struct {
	*function
	lines  []int   // the lines that matter; all of them if it is empty
	weight float64 // how much suspicion starts here
}

// withHelpers adds the likeliest other functions to the suspects.
func (s *Source) withHelpers(suspects []suspect.Suspect, leads []lead) []suspect.Suspect {
	weights := map[*function]float64{}
	var spread func(l lead)
	spread = func(l lead) {
		weights[l.function] = max(weights[l.function], l.weight)
		for _, c := range l.calls {
			if w := l.weight * l.reliesOn(c); w > weights[c.callee] {
				spread(lead{function: c.callee, weight: w})
			}
		}
	}
	for _, l := range leads {
		spread(l)
	}

	alreadyShown := suspect.Code(suspects)
	isLikelyEdit := func(f *function) bool { return f.IsEdited && weights[f] >= minEditedWeight }
	ranked := s.filter(func(f *function) bool {
		isSuspicious := weights[f] > 0 && !f.isOfContainer()
		return (isLikelyEdit(f) || isSuspicious) && !slices.Contains(alreadyShown, f.String())
	})
	rank := func(f *function) float64 {
		if isLikelyEdit(f) {
			return 1 + weights[f]
		}
		return weights[f] * f.fallibility()
	}
	slices.SortStableFunc(ranked, func(f, g *function) int { return cmp.Compare(rank(g), rank(f)) })
	for _, f := range ranked[:min(len(ranked), maxHelpers)] {
		helper := s.describeHelper(f)
		helper.Go[0].IsEdited = isLikelyEdit(f)
		suspects = append(suspects, helper)
	}
	return suspects
}

// reliesOn returns the share of the lead's weight that one of its calls gets.
func (l lead) reliesOn(c call) float64 {
	f := c.callee
	switch onLeadLine := slices.Contains(l.lines, c.line); {
	case strings.HasPrefix(f.name, "Out."), strings.Contains(f.name, ".Handle"), f.name == "panicf":
		return 0 // no result is used
	case len(l.lines) > 0 && c.line > slices.Max(l.lines):
		return 0.3 // it runs afterwards, except in a loop
	case onLeadLine && strings.HasPrefix(f.name, "Sessions."):
		return 0.99 // a method of Sessions modifies the wrong field itself
	case f.syntax.Type.Results == nil && !f.isOfContainer(), strings.HasPrefix(f.name, "New"):
		return 0.5 // it computes no value for the caller
	case onLeadLine, len(l.calls) == 1:
		return 0.99 // the lead's result comes straight from it
	}
	return 0.92 // any other call whose result is used
}

// isOfContainer reports whether f belongs to a generic container, such as Slots. Every step uses
// the containers, and they have tests of their own, so a report names them only after an edit.
func (f *function) isOfContainer() bool {
	return slices.Contains([]string{"slots.go", "chunk.go", "byclient.go"}, path.Base(f.File))
}

// ubiquitous functions run in almost every step. They would fill every list, although a bug in them
// mostly shows in one of the first steps of a run.
var ubiquitous = []string{
	"Addresses.Has", "Addresses.With", "Addresses.List", "Node.constructors", "Node.start", "newRole", "orDefault",
	"Voters.of", "Voters.split",
}

// fallibility returns a factor below 1 that grows with the binary expressions and statements of f.
// A mere wrapper has little to get wrong.
func (f *function) fallibility() float64 {
	places := 0.5
	for n := range ast.Preorder(f.syntax.Body) {
		switch n.(type) {
		case *ast.BinaryExpr, *ast.AssignStmt, *ast.ExprStmt, *ast.IncDecStmt:
			places++
		}
	}
	share := places / (places + 0.5)
	if slices.Contains(ubiquitous, f.name) {
		return share * 0.5
	}
	return share
}

func (s *Source) describeHelper(f *function) suspect.Suspect {
	helper := suspect.Suspect{Go: []suspect.Excerpt{f.Excerpt}, IsHelper: true}
	if f.operator != "" {
		helper.Spec = []suspect.Excerpt{s.operators[f.operator].Excerpt}
	}
	return helper
}
