// Package blame finds the code that may be at fault for a wrong step, by reading the source of
// impl/paxos and of the specification.
//
// A wrong step is one that the Go specification forbids. The trace validator reports its action,
// and a field that differs after it. The suspects are the functions that the action can reach and
// that assign the field, with the calls that lead there. A bug may have deleted an assignment or a
// call, so the assignments and calls of the TLA+ specification count too: a function names its TLA+
// operator in a line "Spec: Name" of its comment.
//
// The helpers on which those functions rely come last; see helpers.go. A panic and a stuck cluster
// have suspects too; see panic.go and stuck.go. Of all these, the functions that differ from the
// last commit come first; see edits.go.
//
// The analysis is static. It does not know which branch the step took, and it can only guess at an
// earlier step that has damaged state that no trace records.
//
// The package does not import the protocol, so it is not compiled again after an edit of the
// protocol. Importing the package sets suspect.Find and its siblings.
package blame

import (
	"slices"

	"multipaxos/checker/tracepage/suspect"
)

// maxSuspects limits the functions that lead to the field. A list that is much longer names half of
// the protocol, and is no help.
const maxSuspects = 6

func init() {
	suspect.Find = func(step suspect.Step) []suspect.Suspect { return ownSource().suspectsOfStep(step) }
	suspect.FindPanic = func(stack []suspect.Frame) []suspect.Suspect { return ownSource().suspectsOfPanic(stack) }
	suspect.FindStuck = func(stuck suspect.Stuck) []suspect.Suspect { return ownSource().suspectsOfStuck(stuck) }
}

// suspectsOfStep returns the suspects of a step, the likeliest first. It returns nil if s is nil,
// or if no code takes the step.
func (s *Source) suspectsOfStep(step suspect.Step) (suspects []suspect.Suspect) {
	if s == nil {
		return nil
	}
	a := analysis{Source: s, target: targetOf(step), caller: map[*function]*function{}}
	handlers := s.handlers(step)
	a.addReached(handlers)
	// The node calls finishStep after the handlers, and it acts only if they have executed a slot.
	if slices.ContainsFunc(a.reached, s.executesSlots) {
		a.addReached(s.named(finishStep))
	}

	// The leads are the weighted functions from which the search for helpers starts.
	leads := a.leads(step, handlers)
	for _, f := range s.sourcesOf(step, a.target) {
		suspects = append(suspects, a.describe(f, nil))
		leads = append(leads, lead{function: f, weight: 1})
	}
	chosen := a.choose()
	for _, f := range chosen {
		if !a.isShownWithCaller(f, chosen) {
			suspects = append(suspects, a.describe(f, chosen))
		}
	}
	for _, f := range handlers {
		if !slices.Contains(chosen, f) {
			// A bystander handles the step, but does not lead to the field.
			bystander := a.describe(f, nil)
			bystander.IsBystander = len(chosen) > 0
			suspects = append(suspects, bystander)
		}
	}
	for _, f := range s.fireMethodOf(step, handlers) {
		if !slices.Contains(chosen, f) {
			suspects = append(suspects, a.describe(f, handlers))
		}
	}
	return editedFirst(s.withHelpers(suspects, leads))
}

// An analysis is the search for the suspects of one step.
type analysis struct {
	*Source
	target  target                  // what differs after the step
	reached []*function             // what the step can call, in breadth-first order
	caller  map[*function]*function // on a shortest path from a handler; nil for a handler
}

// addReached adds the functions that roots can reach in the code or in the specification.
func (a *analysis) addReached(roots []*function) {
	add := func(caller *function, callees []*function) {
		for _, f := range callees {
			if _, seen := a.caller[f]; !seen {
				a.caller[f] = caller
				a.reached = append(a.reached, f)
			}
		}
	}
	next := len(a.reached)
	add(nil, roots)
	for ; next < len(a.reached); next++ {
		f := a.reached[next]
		add(f, f.callees())
		add(f, a.calleesInSpec(f))
	}
}

// choose returns the functions that assign the field or should, with their callers, and with the
// functions that decide whether and what they assign.
func (a *analysis) choose() (chosen []*function) {
	add := func(list ...*function) {
		for _, f := range list {
			if len(chosen) < maxSuspects && !slices.Contains(chosen, f) && f.name != finishStep {
				chosen = append(chosen, f)
			}
		}
	}
	var assigners []*function
	for _, f := range a.reached {
		if a.lacksAssignment(f) {
			add(f)
			add(a.helpersOfRole(f)...)
		}
		if len(a.assignments(f)) > 0 || a.assignsInSpec(f) {
			assigners = append(assigners, f)
		}
	}
	for _, f := range assigners {
		add(a.path(f)...)
	}
	for _, f := range assigners {
		add(a.inputs(f, a.assignments(f))...)
	}
	return chosen
}

// path returns the calls from a handler down to f.
func (a *analysis) path(f *function) []*function {
	if f == nil {
		return nil
	}
	return append(a.path(a.caller[f]), f)
}

func (a *analysis) assignments(f *function) []int { return a.assignmentsIn(f, a.target) }

func (a *analysis) assignsInSpec(f *function) bool {
	return slices.ContainsFunc(a.operatorsOf(f), func(o *operator) bool { return len(a.target.linesOf(o)) > 0 })
}

// lacksAssignment reports whether f's operator assigns the field, but neither f nor its callees do.
func (a *analysis) lacksAssignment(f *function) bool {
	t := a.target
	t.isUnset = true // so that a literal that omits the field counts as an assignment
	return a.assignsInSpec(f) && !slices.ContainsFunc(reachable(f, (*function).callees), func(g *function) bool {
		return len(a.assignmentsIn(g, t)) > 0
	})
}

// helpersOfRole returns the helpers of f that modify other fields of the role. A missing assignment
// may belong there.
func (a *analysis) helpersOfRole(f *function) []*function {
	role := target{role: a.target.role, field: anyField}
	return slices.DeleteFunc(f.callees(), func(g *function) bool {
		return g.operator != "" || len(a.assignmentsIn(g, role)) == 0
	})
}

// isShownWithCaller reports whether f has no operator of its own, and so belongs to the suspect of
// one of its callers.
func (a *analysis) isShownWithCaller(f *function, chosen []*function) bool {
	return f.operator == "" && slices.ContainsFunc(a.path(a.caller[f]), func(g *function) bool {
		return g.operator != "" && slices.Contains(chosen, g)
	})
}

// owner returns the last function on the path to f that has an operator.
func (a *analysis) owner(f *function) *function {
	for f != nil && f.operator == "" {
		f = a.caller[f]
	}
	return f
}

// describe returns f as a suspect, with its Go code and its operators. It marks the lines that
// assign the field, and those that call one of the chosen functions.
func (a *analysis) describe(f *function, chosen []*function) suspect.Suspect {
	s := suspect.Suspect{Go: []suspect.Excerpt{a.goExcerpt(f, chosen)}, LacksAssignment: a.lacksAssignment(f)}
	for _, g := range chosen {
		if a.isShownWithCaller(g, chosen) && a.owner(g) == f {
			s.Go = append(s.Go, a.goExcerpt(g, chosen))
		}
	}
	for i, o := range a.operatorsOf(f) {
		if assigning := a.target.linesOf(o); i == 0 || len(assigning) > 0 {
			s.Spec = append(s.Spec, marked(o.Excerpt, assigning, o.linesThatCall(chosen)))
		}
	}
	return s
}

func (a *analysis) goExcerpt(f *function, chosen []*function) suspect.Excerpt {
	var leading []int
	for _, c := range f.calls {
		if slices.Contains(chosen, c.callee) {
			leading = append(leading, c.line)
		}
	}
	return marked(f.Excerpt, a.assignments(f), leading)
}

// marked returns a copy of e with marks on the lines that assign the field, and on those that lead
// to it by a call.
func marked(e suspect.Excerpt, assigning, leading []int) suspect.Excerpt {
	e.Lines = slices.Clone(e.Lines)
	for i := range e.Lines {
		l := &e.Lines[i]
		l.Assigns = slices.Contains(assigning, l.Number)
		l.Leads = slices.Contains(leading, l.Number) && !l.Assigns
	}
	return e
}

// reachable returns first and all that next leads to from there, in breadth-first order.
func reachable[T comparable](first T, next func(T) []T) []T {
	all := []T{first}
	for i := 0; i < len(all); i++ {
		for _, x := range next(all[i]) {
			if !slices.Contains(all, x) {
				all = append(all, x)
			}
		}
	}
	return all
}
