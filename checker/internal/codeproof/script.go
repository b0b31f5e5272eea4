package codeproof

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// This file writes facts and obligations in SMT-LIB, for the solver.

// A script is a text in SMT-LIB. It declares only what its assertions mention, so code that no
// obligation depends on costs the solver nothing.
type script struct {
	*terms
	header, body bytes.Buffer
	declared     map[string]bool
	names        map[*term]string // of the constants that abbreviate terms
	texts        map[*term]string // of the terms that the current scope has introduced
	introduced   []*term          // the keys of texts, in order
	scopes       []scope
	facts        []*fact // those that are asserted
}

// A scope holds the lengths of a script's lists before a push.
type scope struct{ introduced, facts int }

func newScript(b *terms) *script {
	return &script{terms: b, declared: map[string]bool{}, names: map[*term]string{}, texts: map[*term]string{}}
}

func (s *script) String() string { return s.header.String() + s.body.String() }

func (s *script) printf(format string, args ...any) { fmt.Fprintf(&s.body, format+"\n", args...) }

func (s *script) push() {
	s.scopes = append(s.scopes, scope{len(s.introduced), len(s.facts)})
	s.printf("(push 1)")
}

func (s *script) pop() {
	last := s.scopes[len(s.scopes)-1]
	for _, t := range s.introduced[last.introduced:] {
		delete(s.texts, t)
	}
	s.scopes, s.introduced, s.facts = s.scopes[:len(s.scopes)-1], s.introduced[:last.introduced], s.facts[:last.facts]
	s.printf("(pop 1)")
}

func (s *script) assert(t *term) { s.printf("(assert %s)", s.text(t)) }

// assume makes the asserted facts those of a list, and keeps those that it can.
func (s *script) assume(facts []*fact) {
	for len(s.facts) > len(facts) || !slices.Equal(s.facts, facts[:len(s.facts)]) {
		s.pop()
	}
	if len(s.facts) < len(facts) {
		s.push()
	}
	for _, f := range facts[len(s.facts):] {
		if !f.silent {
			s.assert(s.implies(s.and(f.path...), f.cond))
		}
		s.facts = append(s.facts, f)
	}
}

// checkSat asks whether the assertions have a model, within a limit that the load does not affect.
func (s *script) checkSat(limit int) {
	s.printf("(set-option :rlimit %d) (check-sat) (set-option :rlimit 0)", limit)
}

// ask adds a query for an obligation.
func (s *script) ask(o *obligation, limit int) {
	s.assume(o.usable(o.facts[:o.shared]))
	s.assume(o.usable(o.facts))
	s.push()
	s.printf("; %s", o.rule)
	s.assert(o.query)
	s.checkSat(limit)
	s.pop()
}

func (s *script) declareSort(of *sort) {
	if of.name == "Int" || of == boolSort || s.declared[of.name] {
		return
	}
	s.declared[of.name] = true
	if of.constructors == nil {
		fmt.Fprintf(&s.header, "(declare-sort %s 0)\n", of.name)
		return
	}
	alternatives := ""
	for _, c := range of.constructors {
		alternatives += "(" + c.name
		for i, f := range c.fields {
			s.declareSort(f)
			alternatives += fmt.Sprintf(" (%s %s)", selectorName(c, i), f.name)
		}
		alternatives += ")"
	}
	fmt.Fprintf(&s.header, "(declare-datatypes ((%s 0)) ((%s)))\n", of.name, alternatives)
}

func (s *script) declare(t *term) {
	s.declareSort(t.sort)
	if t.kind != symbolTerm || s.declared[t.op] {
		return
	}
	s.declared[t.op] = true
	var sorts []string
	for _, a := range t.args {
		sorts = append(sorts, a.sort.name)
	}
	fmt.Fprintf(&s.header, "(declare-fun %s (%s) %s)\n", t.op, strings.Join(sorts, " "), t.sort.name)
}

// text returns the text of a term without free variables, after asserting what it needs.
func (s *script) text(t *term) string {
	if text, ok := s.texts[t]; ok {
		return text
	}
	text := s.compose(t, s.text)
	// A name keeps the text linear in the size of the term, and keeps ite out of z3's triggers.
	if !t.quantified && (len(text) > 100 || t.is("ite") && t.sort != boolSort) {
		if s.names[t] == "" {
			s.names[t] = fmt.Sprint("t!", len(s.names))
			fmt.Fprintf(&s.header, "(declare-const %s %s)\n", s.names[t], t.sort.name)
		}
		s.printf("(assert (= %s %s))", s.names[t], text)
		text = s.names[t]
	}
	s.texts[t], s.introduced = text, append(s.introduced, t)
	// The range of a field of a struct is part of the struct's.
	if t.kind == symbolTerm || t.kind == selectorTerm && !t.constructor.sort.isStruct {
		if valid := s.inRange(t, t.sort); valid != s.true {
			s.assert(valid)
		}
		if element, value := s.elements(t); element != nil {
			trigger := s.openText(element)
			s.printf("(assert (forall ((%s Int)) (! (= %s %s) :pattern (%[2]s))))",
				s.variable(0, intSort).op, trigger, s.openText(value))
		}
	}
	return text
}

// compose returns the text of a term, given a function for its arguments.
func (s *script) compose(t *term, text func(*term) string) string {
	if t.kind == quantifierTerm {
		variables := ""
		for _, v := range t.args[:len(t.args)-1] {
			s.declareSort(v.sort)
			variables += "(" + v.op + " " + v.sort.name + ")"
		}
		return "(" + t.op + " (" + variables + ") " + s.openText(t.args[len(t.args)-1]) + ")"
	}
	parts := append(make([]string, 0, 8), t.op) // mostly stays on the stack
	for _, a := range t.args {
		parts = append(parts, text(a))
	}
	s.declare(t)
	switch {
	case t.number != nil && t.number.Sign() < 0:
		return "(- " + t.op[1:] + ")"
	case t.kind == testerTerm:
		parts[0] = "(_ is " + t.op + ")"
	case len(t.args) == 0:
		return t.op
	}
	return "(" + strings.Join(parts, " ") + ")"
}

// openText returns the text of the body of a quantifier. It binds repeated parts with let.
func (s *script) openText(body *term) string {
	uses := map[*term]int{}
	var count func(t *term)
	count = func(t *term) {
		if uses[t]++; uses[t] == 1 && t.free != 0 && t.kind != quantifierTerm {
			for _, a := range t.args {
				count(a)
			}
		}
	}
	count(body)
	var lets []string
	names := map[*term]string{}
	var text func(t *term) string
	text = func(t *term) string {
		if t.free == 0 {
			return s.text(t)
		}
		if names[t] != "" {
			return names[t]
		}
		composed := s.compose(t, text)
		if uses[t] == 1 || len(composed) < 30 {
			return composed
		}
		names[t] = fmt.Sprint("l!", len(lets))
		lets = append(lets, "(let (("+names[t]+" "+composed+")) ")
		return names[t]
	}
	inner := text(body)
	return strings.Join(lets, "") + inner + strings.Repeat(")", len(lets))
}
