package codeproof

import (
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file finds the loops behind a failed obligation. The executor gives arbitrary values to all
// that a loop changes, and then knows only the loop's invariant. So a rule that reads such a value
// fails for correct code too, if the invariant says too little. Nothing here changes an obligation.

// A pastLoop is a loop that the executor has entered.
type pastLoop struct {
	pos        token.Pos
	path       []*term        // the conditions under which the loop is reached
	forgotten  map[int]string // the variable or field that each fresh symbol stands for, by number
	invariants []*function
	rules      []string // those that the invariants state
}

// forget is havoc. It returns the name of what each new symbol stands for.
func (x *executor) forget(list changes) map[int]string {
	names := map[int]string{}
	for i, c := range list {
		first := x.symbols + 1
		x.havoc(list[i : i+1])
		for number := first; number <= x.symbols; number++ {
			if c.cell != nil {
				names[number] = c.cell.name
			} else {
				names[number] = c.global.name
			}
		}
	}
	return names
}

// rulesOf returns the rules that an invariant states.
func (x *executor) rulesOf(invariant func()) (rules []string) {
	defer set(&x.rules, &rules)()
	invariant()
	return rules
}

func (x *executor) noteRule(rule string) {
	if x.rules != nil {
		*x.rules = append(*x.rules, rule)
	}
}

func (x *executor) noteLoop(loop ast.Stmt, path []*term, forgotten map[int]string, rules []string) {
	if len(forgotten) > 0 {
		x.loops = append(x.loops, pastLoop{loop.Pos(), path, forgotten, x.loopHooks("invariant", loop), rules})
	}
}

// invariantsFor returns the invariants of a loop that o may use.
func (p *program) invariantsFor(loop pastLoop, o *obligation) []*function {
	return slices.DeleteFunc(slices.Clone(loop.invariants),
		func(f *function) bool { return !o.progress && p.isProgress(f.decl.Pos()) })
}

// namesIn returns the sorted names of what the loop has made arbitrary, and t reads. It skips the
// known terms.
func (l pastLoop) namesIn(t *term, known map[*term]bool) (names []string) {
	visited := maps.Clone(known)
	var visit func(t *term)
	visit = func(t *term) {
		if t.newest == 0 || visited[t] {
			return
		}
		visited[t] = true
		if name, ok := l.forgotten[t.freshNumber()]; ok {
			names = append(names, name)
		}
		for _, a := range t.args {
			visit(a)
		}
	}
	visit(t)
	slices.Sort(names)
	return slices.Compact(names)
}

// freshNumber returns the number of a fresh symbol, or 0 for any other term. That may be below
// t.newest, because the symbol of a table has arguments.
func (t *term) freshNumber() (number int) {
	if _, digits, ok := strings.CutLast(t.op, "!"); ok && t.kind == symbolTerm {
		number, _ = strconv.Atoi(digits)
	}
	return number
}

// describeLoops names the loops on the failing path whose invariants may be too weak. It omits a
// loop whose invariant states the failed rule. A loop without an invariant is one of the gaps.
func (e *explanation) describeLoops() string {
	var notes []string
	for _, loop := range e.failed.loops {
		invariants, names := e.invariantsFor(loop, e.failed), loop.namesIn(e.failed.query, e.summarized)
		if len(invariants) == 0 || len(names) == 0 || slices.Contains(loop.rules, e.failed.rule) ||
			!e.isTaken(loop.path) {
			continue
		}
		var places []string
		for _, f := range invariants {
			places = append(places, fmt.Sprintf("%s (%s)", f.name, e.where(f.decl.Pos())))
		}
		note := fmt.Sprintf("\n%s: this loop changes %s, on which the failure depends.\n"+
			"The proof knows only what the loop's invariant says about that: %s.\n"+
			"If the code is right, add what the rule needs to the invariant.\n",
			e.where(loop.pos), strings.Join(names, ", "), strings.Join(places, ", "))
		if !slices.Contains(notes, note) { // a function with a loop may be called twice
			notes = append(notes, note)
		}
	}
	return strings.Join(notes, "")
}
