package proof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Kind is the purpose of an obligation.
type Kind string

// The kinds. The first three prove; the others show that the proof is not empty.
const (
	Init    Kind = "init"    // the initial state satisfies a conjunct
	Step    Kind = "step"    // an action preserves a conjunct
	Goal    Kind = "goal"    // the conjuncts imply the goal
	Can     Kind = "can"     // an action can happen
	Drop    Kind = "drop"    // without a conjunct, an axiom or a guard an obligation fails
	Mistake Kind = "variant" // with a mistake in the protocol an obligation fails
)

// Answer is a solver's answer to an obligation.
type Answer string

// The answers. Any other output of z3 is an error.
const (
	Unsat   Answer = "unsat" // there is no counterexample
	Sat     Answer = "sat"   // there is one
	Unknown Answer = "unknown"
	Timeout Answer = "timeout"
)

// Obligation is a question to a solver.
type Obligation struct {
	Kind  Kind
	Group string // the action; of a Drop the part that is left out, of a Mistake the variant
	Name  string // the conjunct or goal in question; of a Drop and a Mistake the action and the conjunct
	Want  Answer
	Text  string // SMT-LIB

	// Repeat asks the same question in a bounded scope, where the answer comes with a
	// counterexample. Only obligations that must be proved have one.
	Repeat func() string
}

func (o Obligation) String() string {
	return strings.Join(strings.Fields(fmt.Sprintf("%s %s %s", o.Kind, o.Group, o.Name)), " ")
}

// Path is the name of a file for the obligation.
func (o Obligation) Path() string { return strings.ReplaceAll(o.String(), " ", "-") + ".smt2" }

// Obligations lists all questions to the solver, in the order of the source.
func (s *Source) Obligations() []Obligation {
	var list []Obligation
	for _, c := range s.Conjuncts {
		list = append(list, s.question(Init, "", c, Action{}))
	}
	for _, a := range s.Actions {
		for _, c := range s.Conjuncts {
			list = append(list, s.question(Step, a.Name, c, a))
		}
	}
	for _, g := range s.Goals {
		list = append(list, s.question(Goal, "", g, Action{}))
	}
	list = append(list, s.can(Action{Name: string(Init)}))
	for _, a := range s.Actions {
		list = append(list, s.can(a))
	}
	for _, c := range s.Conjuncts {
		list = append(list, Variant{Conjuncts: []string{c.Name}}.apply(s).failure(Drop, c.Name, c.Needs))
	}
	list = append(list, s.idle()...)
	for _, v := range s.Variants {
		list = append(list, v.apply(s).failure(Mistake, v.Name, v.Breaks))
	}
	return list
}

// idle leaves out each axiom and guard that names an obligation which needs it.
func (s *Source) idle() (list []Obligation) {
	drop := func(name string, f Formula, v Variant) {
		if f.Needs != (Place{}) {
			list = append(list, v.apply(s).failure(Drop, name, f.Needs))
		}
	}
	for _, f := range s.Axioms {
		drop(f.Name, f, Variant{Axioms: []string{f.Name}})
	}
	for _, a := range s.Actions {
		for _, g := range a.Guards {
			drop(a.Name+"."+g.Name, g, Variant{Guards: [][2]string{{a.Name, g.Name}}})
		}
	}
	return list
}

// question asks for a counterexample. There must be none.
func (s *Source) question(k Kind, group string, f Formula, a Action) Obligation {
	return Obligation{Kind: k, Group: group, Name: f.Name, Want: Unsat,
		Text: s.file(k, a, f, false), Repeat: func() string { return s.file(k, a, f, true) }}
}

// can asks for a state in which the action can happen. An action that never happens would satisfy
// any property.
func (s *Source) can(a Action) Obligation {
	return Obligation{Kind: Can, Group: a.Name, Want: Sat, Text: s.file(Can, a, Formula{}, true)}
}

// failure asks for the counterexample that an obligation must have.
func (s *Source) failure(k Kind, group string, at Place) Obligation {
	kind, action := Goal, Action{}
	if at.Action != goalStep {
		kind, action = Step, s.Actions[slices.IndexFunc(s.Actions, func(a Action) bool { return a.Name == at.Action })]
	}
	formula, _ := named(slices.Concat(s.Conjuncts, s.Goals), at.Conjunct)
	return Obligation{Kind: k, Group: group, Name: at.String(), Want: Sat, Text: s.file(kind, action, formula, true)}
}

// file writes an SMT-LIB file. A bounded one also asks for the values of the counterexample.
func (s *Source) file(k Kind, a Action, f Formula, bounded bool) string {
	g := &generator{source: s, bounded: bounded, after: map[string]string{}}
	g.declare(a)
	started := k == Init || k == Can && a.Name == string(Init)
	if started {
		g.comment("the initial state")
		g.assert(s.Init, nil)
	} else {
		g.assume(s.hypotheses(k, a, f, bounded))
	}
	if !started && k != Goal {
		g.step(a)
	}
	if k != Can {
		g.comment("there is a counterexample to %s: %s", f.Name, f.Text)
		g.line("(assert (not %s))", g.term(f.Term, g.after))
	}
	g.line("(check-sat)")
	if bounded {
		g.line("(get-value (%s))", strings.Join(s.questions(a, g.after), " "))
	}
	return g.b.String()
}

type generator struct {
	source  *Source
	bounded bool
	b       strings.Builder
	after   map[string]string // names, after the step, of the state that it changes
}

// term writes a term with some names replaced, and without quantifiers in a bounded scope.
func (g *generator) term(t Term, names map[string]string) string {
	if g.bounded {
		t = g.source.ground(t, map[string]string{})
	}
	return t.rename(names)
}

func (g *generator) line(format string, args ...any) { fmt.Fprintf(&g.b, format+"\n", args...) }

func (g *generator) comment(format string, args ...any) { g.line("; "+format, args...) }

func (g *generator) assert(t Term, names map[string]string) { g.line("(assert %s)", g.term(t, names)) }

func (g *generator) declare(a Action) {
	s := g.source
	for _, sort := range s.Sorts {
		g.line("(declare-sort %s 0) ; %s", sort.Name, sort.Text)
	}
	for _, f := range slices.Concat(s.Constants, s.States, a.Params) {
		g.line("(declare-fun %s (%s) %s) ; %s", f.Name, strings.Join(f.Args, " "), f.Result,
			cmp.Or(f.Text, "parameter"))
	}
	if g.bounded {
		g.bound(a)
	}
	for _, d := range s.Defines {
		g.define(d, nil)
	}
	for _, f := range s.Axioms {
		g.comment("%s: %s", f.Name, f.Text)
		g.assert(f.Term, nil)
	}
}

func (g *generator) define(d Define, names map[string]string) {
	g.line("(define-fun %s (%s) %s %s) ; %s", cmp.Or(names[d.Name], d.Name), variables(d.Params), d.Result,
		g.term(d.Term, names), d.Text)
}

func variables(list []Symbol) string {
	parts := make([]string, 0, len(list))
	for _, v := range list {
		parts = append(parts, fmt.Sprintf("(%s %s)", v.Name, v.Result))
	}
	return strings.Join(parts, " ")
}

// bound names the elements of each sort, and excludes others. Two names may mean the same element.
func (g *generator) bound(a Action) {
	g.comment("a bounded scope: whatever is found in it is a counterexample without bounds too")
	s := g.source
	for _, sort := range s.Sorts {
		for i, e := range s.elements(sort.Name) {
			g.line("(declare-const %s %s)", e, sort.Name)
			if order, ok := s.Orders[sort.Name]; ok && i > 0 {
				before := s.elements(sort.Name)[i-1]
				g.line("(assert (or (= %s %s) (%s %s %s)))", before, e, order, before, e)
			}
		}
	}
	for _, f := range slices.Concat(s.Constants, s.States, a.Params) {
		if f.Result == Bool {
			continue
		}
		for _, t := range s.applications(f.Name, f) {
			var equal []string
			for _, e := range s.elements(f.Result) {
				equal = append(equal, fmt.Sprintf("(= %s %s)", t, e))
			}
			g.line("(assert (or false %s))", strings.Join(equal, " "))
		}
	}
}

// ground replaces quantifiers by their instances for all elements, which saves the solver a search.
func (s *Source) ground(t Term, values map[string]string) Term {
	if t.List == nil {
		return Term{Symbol: cmp.Or(values[t.Symbol], t.Symbol)}
	}
	if head := t.List[0].Symbol; head == "forall" || head == "exists" {
		connective := map[string]string{"forall": "and", "exists": "or"}[head]
		return Term{List: append([]Term{{Symbol: connective}}, s.instances(t.List[1].List, t.List[2], values)...)}
	}
	g := Term{}
	for _, part := range t.List {
		g.List = append(g.List, s.ground(part, values))
	}
	return g
}

// instances returns the terms for all values of the variables.
func (s *Source) instances(vars []Term, body Term, values map[string]string) []Term {
	if len(vars) == 0 {
		return []Term{s.ground(body, values)}
	}
	inner := maps.Clone(values)
	var list []Term
	for _, e := range s.elements(vars[0].List[1].Symbol) {
		inner[vars[0].List[0].Symbol] = e
		list = append(list, s.instances(vars[1:], body, inner)...)
	}
	return list
}

// elements returns the names of a sort's elements in a bounded scope. Names in the source have no
// dot.
func (s *Source) elements(sort string) []string {
	var list []string
	for i := range s.Scopes[sort] {
		list = append(list, fmt.Sprintf("%s.%d", sort, i+1))
	}
	return list
}

// hypotheses returns what an obligation assumes of the state before the step. Assuming less is
// sound, and spares z3 work. A counterexample must satisfy the whole invariant.
func (s *Source) hypotheses(k Kind, a Action, f Formula, bounded bool) []Formula {
	switch {
	case k == Goal && (bounded || f.Uses == nil):
		return s.Conjuncts
	case k == Goal:
		unused := func(name string) bool { return !slices.Contains(f.Uses, name) }
		return without(slices.Concat(s.Conjuncts, s.Goals), unused)
	case !bounded && !f.Term.mentions(s.changedBy(a)):
		return []Formula{f}
	}
	// The conjuncts imply the first goal, which is proved separately.
	return append(slices.Clone(s.Conjuncts), s.Goal)
}

// changedBy returns the variables that an action updates, and the definitions that depend on them.
func (s *Source) changedBy(a Action) map[string]string {
	changed := map[string]string{}
	for _, u := range a.Updates {
		changed[u.State.Name] = prime(u.State.Name)
	}
	for _, d := range s.Defines {
		if d.Term.mentions(changed) {
			changed[d.Name] = prime(d.Name)
		}
	}
	return changed
}

func (g *generator) assume(hypotheses []Formula) {
	g.comment("the state before satisfies the invariant")
	for _, c := range hypotheses {
		g.comment("%s: %s", c.Name, c.Text)
		g.assert(c.Term, nil)
	}
}

// step writes the guards and the changes of an action. A changed name gets a prime, as in TLA+.
func (g *generator) step(a Action) {
	g.comment("%s: %s", a.Name, a.Text)
	for _, guard := range a.Guards {
		g.comment("guard %s", guard.Name)
		g.assert(guard.Term, nil)
	}
	for _, u := range a.Updates {
		g.update(u)
	}
	g.after = g.source.changedBy(a)
	for _, d := range g.source.Defines {
		if _, changed := g.after[d.Name]; changed {
			g.define(d, g.after)
		}
	}
}

func prime(name string) string { return "|" + name + "'|" }

// update defines the next state: the new value where the arguments match, and else the old one.
func (g *generator) update(u Update) {
	var params, names, matches []string
	for i, arg := range u.Args {
		v := fmt.Sprintf("x.%d", i+1)
		if isVariable(arg) {
			v = arg.Symbol
		} else {
			matches = append(matches, fmt.Sprintf("(= %s %s)", v, arg))
		}
		params = append(params, fmt.Sprintf("(%s %s)", v, u.State.Args[i]))
		names = append(names, v)
	}
	body := g.term(u.Term, nil)
	if len(matches) > 0 {
		old := fmt.Sprintf("(%s %s)", u.State.Name, strings.Join(names, " "))
		body = fmt.Sprintf("(ite (and true %s) %s %s)", strings.Join(matches, " "), body, old)
	}
	g.line("(define-fun %s (%s) %s %s)", prime(u.State.Name), strings.Join(params, " "), u.State.Result, body)
}
