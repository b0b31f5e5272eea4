package coreproof

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/rescue"
)

// This file prints the solver's satisfying assignment for an obligation as a counterexample. The
// assignment has three kinds of names:
//
//	Node.1    an element of a sort
//	holds     a function before the step, a constant, or a parameter of the action
//	|holds'|  a function after the step; z3 needs the bars around a name with a prime

// isElement reports whether a name is that of an element. No name in the source has a dot.
func isElement(name string) bool { return strings.Contains(name, ".") }

// unprime returns the name of a function before the step, and whether name is that after the step.
func unprime(name string) (before string, isAfter bool) {
	return strings.CutSuffix(strings.Trim(name, "|"), "'")
}

// modelTerms returns the terms whose values describe a counterexample in a bounded scope: elements,
// parameters, and functions before and after the step.
func (s *Source) modelTerms(a Action, after map[string]string) []string {
	var list []string
	for _, sort := range s.Sorts {
		list = append(list, s.elements(sort.Name)...)
	}
	for _, f := range slices.Concat(s.Constants, a.Params, s.States) {
		if len(f.Args) == 0 || s.Orders[f.Args[0]] != f.Name {
			list = append(list, s.applications(f.Name, f)...)
		}
	}
	for _, f := range s.States {
		if name, ok := after[f.Name]; ok {
			list = append(list, s.applications(name, f)...)
		}
	}
	return list
}

// applications returns f applied to every tuple of elements.
func (s *Source) applications(name string, f Symbol) []string {
	if len(f.Args) == 0 {
		return []string{name}
	}
	list := []string{"(" + name}
	for _, sort := range f.Args {
		var longer []string
		for _, prefix := range list {
			for _, e := range s.elements(sort) {
				longer = append(longer, prefix+" "+e)
			}
		}
		list = longer
	}
	for i := range list {
		list[i] += ")"
	}
	return list
}

// counterexample formats the solver's model, one function per line. It omits the values false and
// none, and shows each element under its first name.
func (s *Source) counterexample(answer string) (string, error) {
	values, err := readValues(answer)
	if err != nil {
		return "", err
	}
	// names maps the solver's names and ours to one canonical name per element.
	names := map[string]string{"true": "true", "false": "false"}
	rows := rows{null: "false", entries: map[string][]string{}}
	for _, v := range values {
		if len(v.args) == 0 && isElement(v.head) {
			if _, ok := names[v.value]; !ok {
				names[v.value] = v.head
			}
			names[v.head] = names[v.value]
			continue
		}
		rows.add(v, names)
	}
	return rows.String(), nil
}

// value is the value of a function at some elements.
type value struct {
	head  string
	args  []string
	value string
}

// readValues reads the answer to a get-value: ((term value) ...).
func readValues(answer string) (list []value, err error) {
	defer rescue.Caught(&err)
	c := checker{file: "the solver's values"}
	p := &parser{checker: c, tokens: c.lex(answer), loose: true}
	for _, pair := range p.term().List {
		if len(pair.List) != 2 || pair.List[0].List != nil && len(pair.List[0].List) == 0 {
			p.fail(pair.Line, "malformed value %s: the form is (term value)", pair)
		}
		head, args := pair.List[0].split()
		list = append(list, value{head, mapped(args, Term.String), pair.List[1].String()})
	}
	return list, nil
}

// rows collects the values of each function.
type rows struct {
	order   []string
	entries map[string][]string
	null    string // null is the value of the constant none.
}

func (r *rows) add(v value, names map[string]string) {
	if _, ok := r.entries[v.head]; !ok {
		r.order = append(r.order, v.head)
		r.entries[v.head] = nil
	}
	result := names[v.value]
	if v.head == "none" {
		r.null = result
	}
	var args []string
	for _, arg := range v.args {
		args = append(args, names[arg])
	}
	text := strings.Join(args, ",")
	switch {
	case result == "false" || result == r.null && args != nil:
		return
	case args == nil:
		text = result
	case result != "true":
		text += "=" + result
	}
	if !slices.Contains(r.entries[v.head], text) {
		r.entries[v.head] = append(r.entries[v.head], text)
	}
}

// String leaves out empty values, and values that the step did not change.
func (r *rows) String() string {
	var b strings.Builder
	for _, head := range r.order {
		entries := r.entries[head]
		before, isAfter := unprime(head)
		if isAfter && slices.Equal(entries, r.entries[before]) || !isAfter && len(entries) == 0 {
			continue
		}
		fmt.Fprintf(&b, "%-13s %s\n", strings.Trim(head, "|"), strings.Join(entries, " "))
	}
	return strings.ReplaceAll(b.String(), ".", "") // Node.1 reads better as Node1.
}
