package coreproof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file turns a parsed proof into obligations, each of which is one query in SMT-LIB.

// A Kind is the purpose of an obligation.
type Kind string

// The kinds of obligations. The first three make up the proof; the others show that it is not
// vacuous.
const (
	Init        Kind = "init"    // The initial state satisfies a conjunct.
	Step        Kind = "step"    // An action preserves a conjunct.
	Goal        Kind = "goal"    // The conjuncts imply a goal.
	Can         Kind = "can"     // An action is enabled in some state.
	kindDrop    Kind = "drop"    // Without a conjunct, an axiom or a guard, an obligation fails.
	kindVariant Kind = "variant" // With a bug in the protocol, an obligation fails.
)

// Answer is a solver's answer to an obligation.
type Answer string

// The answers. Any other output of z3 is an error.
const (
	Unsat    Answer = "unsat" // There is no counterexample.
	Sat      Answer = "sat"   // There is a counterexample.
	Unknown  Answer = "unknown"
	timedOut Answer = "timeout"
)

// An Obligation is one query to the solver.
type Obligation struct {
	Kind  Kind
	Group string // Group is the action; for a Drop, the omitted formula; for a Mistake, the variant.
	Name  string // Name is the conjunct or goal; for a Drop or Mistake, the action and the conjunct.
	Want  Answer
	Text  string // Text is the query in SMT-LIB.

	// Repeat returns the same query in a bounded scope, where a sat answer comes with a
	// counterexample. It is set only if Want is Unsat.
	Repeat func() string
}

func (o Obligation) String() string {
	return strings.Join(strings.Fields(fmt.Sprintf("%s %s %s", o.Kind, o.Group, o.Name)), " ")
}

// Path returns a file name for the obligation.
func (o Obligation) Path() string { return strings.ReplaceAll(o.String(), " ", "-") + ".smt2" }

// Obligations lists all queries in source order.
func (s *Source) Obligations() []Obligation {
	var list []Obligation
	for _, c := range s.Conjuncts {
		list = append(list, s.proofQuery(Init, "", c, Action{}))
	}
	for _, a := range s.Actions {
		for _, c := range s.Conjuncts {
			list = append(list, s.proofQuery(Step, a.Name, c, a))
		}
	}
	for _, g := range s.Goals {
		list = append(list, s.proofQuery(Goal, "", g, Action{}))
	}
	list = append(list, s.enabledQuery(Action{Name: string(Init)}))
	for _, a := range s.Actions {
		list = append(list, s.enabledQuery(a))
	}
	for _, c := range s.Conjuncts {
		without := Variant{Conjuncts: []string{c.Name}}.apply(s)
		list = append(list, without.counterexampleQuery(kindDrop, c.Name, c.Needs))
	}
	list = append(list, s.necessityChecks()...)
	for _, v := range s.Variants {
		list = append(list, v.apply(s).counterexampleQuery(kindVariant, v.Name, v.Breaks))
	}
	return list
}

// necessityChecks omits, in turn, each axiom and guard that names an obligation that needs it.
func (s *Source) necessityChecks() (list []Obligation) {
	drop := func(name string, f Formula, v Variant) {
		if f.Needs != (Place{}) {
			list = append(list, v.apply(s).counterexampleQuery(kindDrop, name, f.Needs))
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

// proofQuery asks for a counterexample to f, of which there must be none.
func (s *Source) proofQuery(k Kind, group string, f Formula, a Action) Obligation {
	return Obligation{Kind: k, Group: group, Name: f.Name, Want: Unsat,
		Text: s.smtFile(k, a, f, false), Repeat: func() string { return s.smtFile(k, a, f, true) }}
}

// enabledQuery asks for a state in which a is enabled. An action that is never enabled would
// preserve any property.
func (s *Source) enabledQuery(a Action) Obligation {
	return Obligation{Kind: Can, Group: a.Name, Want: Sat, Text: s.smtFile(Can, a, Formula{}, true)}
}

// counterexampleQuery asks for the counterexample that the obligation at must have.
func (s *Source) counterexampleQuery(k Kind, group string, at Place) Obligation {
	kind, action := Goal, Action{}
	if at.Action != goalStep {
		kind, action = Step, s.Actions[s.actionIndex(at.Action)]
	}
	formulas := slices.Concat(s.Conjuncts, s.Goals)
	formula := formulas[index(formulas, at.Conjunct)]
	return Obligation{Kind: k, Group: group, Name: at.String(), Want: Sat, Text: s.smtFile(kind, action, formula, true)}
}

// smtFile returns a query in SMT-LIB. A bounded query also asks for the counterexample's values.
func (s *Source) smtFile(k Kind, a Action, f Formula, bounded bool) string {
	g := &generator{source: s, bounded: bounded, after: map[string]string{}}
	g.declare(a)
	started := k == Init || k == Can && a.Name == string(Init)
	if started {
		g.comment("the initial state")
		g.assert(s.Init)
	} else {
		g.comment("the state before satisfies the invariant")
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
		g.line("(get-value (%s))", strings.Join(s.modelTerms(a, g.after), " "))
	}
	return g.b.String()
}

type generator struct {
	source  *Source
	bounded bool
	b       strings.Builder
	after   map[string]string // after maps each name that the step changes to its primed name.
}

// term formats t with names replaced. In a bounded scope, it expands the quantifiers.
func (g *generator) term(t Term, names map[string]string) string {
	if g.bounded {
		return string(g.source.appendGround(nil, t, maps.Collect(maps.All(names))))
	}
	return t.rename(names)
}

func (g *generator) line(format string, args ...any) { fmt.Fprintf(&g.b, format+"\n", args...) }

func (g *generator) comment(format string, args ...any) { g.line("; "+format, args...) }

func (g *generator) assert(t Term) { g.line("(assert %s)", g.term(t, nil)) }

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
	g.assume(s.Axioms)
}

func (g *generator) define(d Define, names map[string]string) {
	g.line("(define-fun %s (%s) %s %s) ; %s", cmp.Or(names[d.Name], d.Name), variables(d.Params), d.Result,
		g.term(d.Term, names), d.Text)
}

// mapped returns the text of each item of a list.
func mapped[T any](list []T, text func(T) string) []string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i] = text(item)
	}
	return texts
}

func variables(list []Symbol) string {
	return strings.Join(mapped(list, func(v Symbol) string { return fmt.Sprintf("(%s %s)", v.Name, v.Result) }), " ")
}

// bound restricts each sort to a list of named elements, which need not be distinct.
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

// appendGround is like Term.appendRenamed, but replaces quantifiers by their instances for all
// elements, which saves the solver a search.
func (s *Source) appendGround(b []byte, t Term, names map[string]string) []byte {
	switch {
	case t.List == nil:
		return t.appendRenamed(b, names)
	case t.List[0].Symbol == "forall":
		b = s.appendInstances(append(b, "(and"...), t.List[1].List, t.List[2], names)
	case t.List[0].Symbol == "exists":
		b = s.appendInstances(append(b, "(or"...), t.List[1].List, t.List[2], names)
	default:
		b = s.appendGround(append(b, '('), t.List[0], names)
		for _, part := range t.List[1:] {
			b = s.appendGround(append(b, ' '), part, names)
		}
	}
	return append(b, ')')
}

// appendInstances appends the body for all values of the variables, which it binds in names meanwhile.
func (s *Source) appendInstances(b []byte, vars []Term, body Term, names map[string]string) []byte {
	if len(vars) == 0 {
		return s.appendGround(append(b, ' '), body, names)
	}
	name := vars[0].List[0].Symbol
	outer := names[name]
	for _, e := range s.elements(vars[0].List[1].Symbol) {
		names[name] = e
		b = s.appendInstances(b, vars[1:], body, names)
	}
	names[name] = outer
	return b
}

// elements returns the names of a sort's elements in a bounded scope. Names in the source have no
// dot.
func (s *Source) elements(sort string) []string {
	var list []string
	for i := range s.Scopes[sort] {
		list = append(list, sort+"."+strconv.Itoa(i+1))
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

func (g *generator) assume(formulas []Formula) {
	for _, f := range formulas {
		g.comment("%s: %s", f.Name, f.Text)
		g.assert(f.Term)
	}
}

// step writes the guards and updates of an action. An updated name gets a prime, as in TLA+.
func (g *generator) step(a Action) {
	g.comment("%s: %s", a.Name, a.Text)
	for _, guard := range a.Guards {
		g.comment("guard %s", guard.Name)
		g.assert(guard.Term)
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

// update defines a variable's next value: the new one where the arguments match, else the old one.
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
