package codeproof

import (
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/coreproof"
)

// This file describes a failed obligation: the line, the rule, and a counterexample. The executor
// records what the code does on all paths, and z3's model selects one of them.

// An event is an input of a theorem, or a statement or a condition of the code.
type event struct {
	path     []*term
	function *function
	pos      token.Pos
	node     ast.Node // nil for an input, or for the effect of an assignment
	result   *term    // of a condition or a return statement
	values   []shown
	assigned string // the global that was assigned to
	progress bool   // only the rules of progress show this input
}

// A shown is a value with its name or its source.
type shown struct {
	name  string
	node  ast.Node
	value value

	meaning string // the description of a variable of the core
}

// tracing reports whether the running statement is one of the code. A lemma may call the code too.
func (x *executor) tracing() bool {
	inLemma := x.theorem.spec != nil && x.theorem.spec.kind == "lemma" && x.bound == 0
	return (!x.ghost || inLemma) && !x.dry && x.oracle == nil && !x.inProof(x.pos)
}

func (x *executor) addEvent(e event) {
	e.path, e.function, e.pos = x.st.path, x.frame.function, x.pos
	x.events = append(x.events, e)
}

func (x *executor) noteInput(name string, v value) value {
	if !x.dry {
		input := event{path: x.st.path, values: []shown{{name: name, value: v}}, progress: x.progress}
		x.events = append(x.events, input)
	}
	return v
}

func (x *executor) noteOperand(e ast.Expr, v value) value {
	x.noteRuleOperand(e, v)
	if x.tracing() && v.term != nil {
		x.frame.operands = append(x.frame.operands, shown{node: e, value: v})
	}
	return v
}

func (x *executor) noteStatement(s ast.Stmt) {
	if x.tracing() {
		x.addEvent(event{node: s})
	}
}

func (x *executor) noteResult(n ast.Node, v value) {
	if x.tracing() && v.term != nil && (v.term.sort == boolSort || v.term.sort.name == "Int" && !isPointer(v.typ)) {
		operands := slices.DeleteFunc(slices.Clone(x.frame.operands), func(s shown) bool { return s.node == n })
		x.addEvent(event{node: n, result: v.term, values: operands})
	}
}

func (x *executor) noteAssignment(global string) {
	if x.tracing() {
		x.addEvent(event{assigned: global})
	}
}

// An explanation collects the terms whose values it needs, and then formats them.
type explanation struct {
	*program
	*run
	failed *obligation
	wanted []*term
	model  model // nil while the terms are collected
}

// shownElements is the number of elements that are shown of a slice, and smallNumber the bound that
// the solver tries to keep for all numbers.
const (
	shownElements = 7
	smallNumber   = 9
)

func (e *explanation) valueOf(t *term) string {
	if t.kind == literalTerm {
		return t.op
	}
	if e.model == nil && !t.quantified && !slices.Contains(e.wanted, t) {
		e.wanted = append(e.wanted, t)
	}
	return e.model[t]
}

// format returns a value as the tools print it, or "" if the model does not describe it.
func (e *explanation) format(t *term, typ types.Type) string {
	switch u := typ.Underlying().(type) {
	case *types.Basic:
		if t.sort != boolSort && t.sort.name != "Int" {
			return ""
		}
		text := e.valueOf(t)
		if isString(typ) { // only equality is known
			return strings.Replace(`"text`+text+`"`, "text0", "", 1)
		}
		if typeName(typ) == "Address" {
			return "N" + text
		}
		return text
	case *types.Slice:
		length, _ := strconv.Atoi(e.valueOf(e.builder.length(t)))
		var parts []string
		for i := range shownElements {
			if text := e.format(e.builder.at(t, e.builder.int(i)), u.Elem()); i < length && text != "" {
				parts = append(parts, text)
			}
		}
		if length > len(parts) {
			parts = append(parts, fmt.Sprintf("... %d in all", length))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case *types.Struct:
		if !t.sort.isStruct {
			return ""
		}
		var parts, texts []string
		for i := range u.NumFields() {
			if text := e.format(e.builder.field(t.sort.constructors[0], i, t), u.Field(i).Type()); text != "" {
				parts, texts = append(parts, u.Field(i).Name()+":"+text), append(texts, text)
			}
		}
		if typeName(typ) == "Ballot" {
			return "(" + strings.Join(texts, ",") + ")"
		}
		return "{" + strings.Join(parts, " ") + "}"
	}
	return ""
}

// formatAll returns "name = value" for the values that can be shown.
func (e *explanation) formatAll(list []shown) (lines []string) {
	for _, s := range list {
		if s.node != nil {
			if isSlice(s.value.typ) {
				continue
			}
			s.name = e.source(s.node)
		}
		if s.value.term == nil {
			continue
		}
		text := e.format(s.value.term, s.value.typ)
		line := s.name + " = " + text
		if s.meaning != "" {
			line += " (" + s.meaning + ")"
		}
		if text != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// taken returns the events on the path of the model.
func (e *explanation) taken() (list []event) {
	for _, ev := range e.failed.events {
		if ev.progress && !e.failed.progress {
			continue
		}
		if e.isTaken(ev.path) {
			list = append(list, ev)
		}
	}
	return list
}

// isTaken reports whether the model may take a path. It asks for the value of every condition.
func (e *explanation) isTaken(path []*term) bool {
	isTaken := true
	for _, cond := range path {
		isTaken = e.valueOf(cond) != "false" && isTaken
	}
	return isTaken
}

// isPlumbing reports whether a function only passes messages and effects on.
func (e *explanation) isPlumbing(f *function) bool {
	return slices.Contains([]string{"out.go", "dispatch.go", "deliver.go"}, path.Base(e.fileOf(f.decl.Pos()))) ||
		f.name == "DefaultRoles" || f.name == "panicf"
}

// blame returns the statement that most likely broke the rule. For an invariant, that is the last
// assignment to what it mentions, or else the last statement of a handler.
func (e *explanation) blame(events []event) call {
	o := e.failed
	if o.stage != "" {
		for _, ev := range slices.Backward(events) {
			if slices.Contains(o.reads, ev.assigned) && !e.isPlumbing(ev.function) {
				return call{ev.function, ev.pos}
			}
		}
	}
	// A precondition is checked at a call that follows the mistake.
	i := slices.IndexFunc(o.stack, func(c call) bool { return !e.isPlumbing(c.function) })
	if i >= 0 && !strings.HasPrefix(o.stage, "before") {
		return o.stack[i]
	}
	for _, ev := range slices.Backward(events) {
		if ev.node != nil && strings.Contains(ev.function.name, ".Handle") {
			return call{ev.function, ev.pos}
		}
	}
	if len(o.stack) > 0 {
		return o.stack[0]
	}
	if last := len(events) - 1; last >= 0 && events[last].node != nil {
		return call{events[last].function, events[last].pos}
	}
	if s := e.theorem.spec; s != nil {
		return call{s.target, s.target.decl.Pos()}
	}
	return call{e.theorem.text, o.rulePos}
}

// shownSteps is the number of statements that are shown of a path.
const shownSteps = 14

func (e *explanation) describe(verdict string) string {
	var b strings.Builder
	o, events := e.failed, e.taken()
	site := e.blame(events)
	fmt.Fprintf(&b, "FAIL %s: in %s\n\n  %s\n\n", e.where(site.pos), site.function.name, o.rule)
	fmt.Fprintf(&b, "  theorem %s; the rule is checked at %s\n", e.name(),
		strings.TrimSpace(e.where(o.rulePos)+" "+o.stage))
	fmt.Fprintf(&b, "  %s\n", verdict)
	var steps []string
	latest := map[string]string{}
	for _, ev := range events {
		if ev.function == nil {
			for _, line := range e.formatAll(ev.values) {
				// An invariant shows its values each time that it is checked.
				switch name := ev.values[0].name; {
				case latest[name] == "":
					fmt.Fprintf(&b, "    %s\n", line)
				case latest[name] != line:
					fmt.Fprintf(&b, "    later, %s\n", line)
				}
				latest[ev.values[0].name] = line
			}
			continue
		}
		relevant := ev.function == site.function || strings.Contains(ev.function.name, ".Handle") ||
			e.theorem.spec != nil && ev.function == e.theorem.spec.target
		if ev.node == nil || !relevant && e.model != nil {
			continue
		}
		step := fmt.Sprintf("    %-18s %s", path.Base(e.where(ev.pos)), e.source(ev.node))
		if ev.result != nil {
			step += ": " + e.valueOf(ev.result)
			if values := e.formatAll(ev.values); len(values) > 0 {
				step += fmt.Sprintf("\n    %-18s   with %s", "", strings.Join(values, ", "))
			}
		}
		steps = append(steps, step)
	}
	if len(steps) > 0 {
		fmt.Fprintf(&b, "  the path to it ends with:\n%s\n", strings.Join(steps[max(0, len(steps)-shownSteps):], "\n"))
	}
	return b.String() + e.describeOperands() + e.describeLoops()
}

// explain describes an obligation that was not proved, and reports whether z3 has refuted it.
func (p *program) explain(ctx context.Context, z3 *solver, r *run, o *obligation) (string, bool, error) {
	e := &explanation{program: p, run: r, failed: o}
	e.describe("") // collects the terms
	var candidate model
	for _, search := range searches {
		answer, values, err := e.search(ctx, z3, search)
		if err != nil {
			return "", false, err
		}
		if answer == coreproof.Sat {
			e.model = values
			return e.describe("counterexample, from a state that satisfies the invariants:"), true, nil
		}
		if candidate = values; values != nil && !search.complete {
			break
		}
	}
	if e.model = candidate; candidate == nil {
		return fmt.Sprintf("FAIL %s: theorem %s\n\n  %s\n\n  z3 found neither a proof nor a counterexample.\n%s",
			e.where(e.blame(nil).pos), r.name(), o.rule, e.describeLoops()), false, nil
	}
	return e.describe("z3 found no proof. It suggests this counterexample, but cannot confirm it:"), false, nil
}

// A search says how z3 looks for a counterexample.
type search struct {
	small    bool // it bounds as many numbers as it can
	complete bool // otherwise it applies quantifiers only by their triggers, so a model may violate one
}

var searches = []search{{small: true, complete: true}, {complete: true}, {small: true}, {}}

// A model has the values of terms, as z3 prints them.
type model map[*term]string

// punctuation turns z3's output into a list of words.
var punctuation = strings.NewReplacer("(- ", "-", "(", " ", ")", " ")

func (e *explanation) search(ctx context.Context, z3 *solver, how search) (coreproof.Answer, model, error) {
	b := e.builder
	var bounded []int // indexes in wanted
	for i, t := range e.wanted {
		if how.small && t.sort.name == "Int" && (t.kind == symbolTerm || t.kind == selectorTerm) {
			bounded = append(bounded, i)
		}
	}
	for range 8 {
		s := newScript(b)
		fmt.Fprintf(&s.header, "(set-option :produce-unsat-cores true)\n(set-option :smt.mbqi %t)\n", how.complete)
		s.assume(e.failed.usable(e.failed.facts))
		s.assert(e.failed.query)
		for i, t := range e.wanted {
			s.printf("(declare-const v%d %s) (assert (= v%[1]d %[3]s))", i, t.sort.name, s.text(t))
		}
		for _, i := range bounded {
			s.printf("(assert (! (<= 0 v%d %d) :named b%[1]d))", i, smallNumber)
		}
		s.checkSat(resourceLimit)
		lines, err := z3.run(ctx, s.String()+e.queries(), func(string) bool { return false })
		if err != nil || len(lines) == 0 {
			return coreproof.Unknown, nil, err
		}
		words := strings.Fields(punctuation.Replace(strings.Join(lines[1:], " ")))
		if answer := coreproof.Answer(lines[0]); answer != coreproof.Unsat {
			return answer, e.parseModel(words), nil
		}
		// The bug needs a large number. Give up the bounds that exclude it.
		before := len(bounded)
		bounded = slices.DeleteFunc(bounded, func(i int) bool { return slices.Contains(words, fmt.Sprint("b", i)) })
		if len(bounded) == before {
			break
		}
	}
	return coreproof.Unknown, nil, nil
}

// queries asks for a core and for the values. z3 has only one of them, and complains of the other.
func (e *explanation) queries() string {
	names := "true"
	for i := range e.wanted {
		names += fmt.Sprint(" v", i)
	}
	return "(get-unsat-core)\n(get-value (" + names + "))\n"
}

func (e *explanation) parseModel(words []string) model {
	if !slices.Contains(words, "true") {
		return nil
	}
	values := model{}
	for k, word := range words[:len(words)-1] {
		if i, err := strconv.Atoi(strings.TrimPrefix(word, "v")); err == nil && word[0] == 'v' && i < len(e.wanted) {
			values[e.wanted[i]] = words[k+1]
		}
	}
	return values
}
