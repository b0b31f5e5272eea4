package coreproof

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/system/bounded"
)

// maxSource limits the size of a source, so that an endless file cannot exhaust memory.
const maxSource = 1 << 20

// ReadFile reads and parses a proof. Syntax errors include the file and line.
func ReadFile(path string) (*Source, error) {
	text, err := bounded.ReadFile(path, maxSource)
	if err != nil {
		return nil, err
	}
	if len(text) > maxSource {
		return nil, fmt.Errorf("%s:1: file is larger than %d bytes", path, maxSource)
	}
	return Parse(path, string(text))
}

// Parse parses a proof. file is used in error messages.
func Parse(file, text string) (s *Source, err error) {
	defer rescue.Caught(&err)
	c := checker{file: file, sorts: map[string]bool{Bool: true}}
	p := &parser{
		checker: c,
		tokens:  c.lex(text),
		source:  &Source{File: file, Scopes: map[string]int{}, Orders: map[string]string{}},
		names:   scope{},
		taken:   map[string]int{},
	}
	for !p.peek().isEnd() {
		p.statement()
	}
	p.validate()
	return p.source, nil
}

// A parser reads a source statement by statement. It stops at the first error; see fail.
type parser struct {
	checker
	tokens []token
	source *Source
	names  scope
	taken  map[string]int // taken maps each name to the line of its declaration.
	loose  bool           // loose accepts any symbol as a name, for the solver's output.
}

func (p *parser) peek() token { return p.tokens[0] }

func (p *parser) next() token {
	t := p.tokens[0]
	if len(p.tokens) > 1 {
		p.tokens = p.tokens[1:]
	}
	return t
}

// accept consumes the next token if it is word.
func (p *parser) accept(word string) bool {
	if p.peek().quoted || p.peek().text != word {
		return false
	}
	p.next()
	return true
}

func (p *parser) expect(word string) {
	if t := p.peek(); !p.accept(word) {
		p.fail(t.line, "expected %s before %v", word, t)
	}
}

// reserved lists the keywords of SMT-LIB that look like names.
var reserved = []string{"and", "or", "not", "ite", "distinct", "forall", "exists", "true", "false", "let",
	"match", "par", "xor", Bool}

func (p *parser) word() token {
	t := p.next()
	if t.quoted || !name.MatchString(t.text) || t.text[0] == '?' || slices.Contains(reserved, t.text) {
		p.fail(t.line, "%v is not a valid name", t)
	}
	return t
}

// declare reads a name that must be new.
func (p *parser) declare() string {
	t := p.word()
	if line, ok := p.taken[t.text]; ok {
		p.fail(t.line, "%s was already declared on line %d", t.text, line)
	}
	p.taken[t.text] = t.line
	return t.text
}

func (p *parser) text() string {
	t := p.next()
	if !t.quoted || t.text == "" {
		p.fail(t.line, "missing quoted description before %v", t)
	}
	return t.text
}

func (p *parser) term() Term {
	t := p.next()
	switch {
	case t.quoted || t.text == "" || t.text == ")":
		p.fail(t.line, "missing term before %v", t)
	case t.text != "(":
		if !p.loose && !name.MatchString(t.text) && t.text != "=" && t.text != "=>" {
			p.fail(t.line, "%v is not a valid name", t)
		}
		return Term{Symbol: t.text, Line: t.line}
	}
	list := Term{List: []Term{}, Line: t.line}
	for !p.accept(")") {
		if p.peek().isEnd() {
			p.fail(t.line, "missing closing parenthesis before %v", p.peek())
		}
		list.List = append(list.List, p.term())
	}
	return list
}

// formula reads a Boolean term.
func (p *parser) formula(s scope) Term {
	t := p.term()
	p.checkSort(s, t, Bool)
	return t
}

func (p *parser) statement() {
	t, s := p.next(), p.source
	statements := map[string]func(line int){
		"sort": p.sort, "scope": p.scopeSize, "define": p.define, "axiom": p.axiom, "init": p.init,
		"action": p.action, "conjunct": p.conjunct, "goal": p.goal, "variant": p.variant, "history": p.history,
		"constant":   func(int) { s.Constants = append(s.Constants, p.function()) },
		"state":      func(int) { s.States = append(s.States, p.function()) },
		"abstracted": func(int) { s.Abstracted = append(s.Abstracted, Symbol{Name: p.declare(), Text: p.text()}) },
	}
	read, ok := statements[t.text]
	if !ok || t.quoted {
		words := slices.Sorted(maps.Keys(statements))
		p.fail(t.line, "unknown statement %[2]v: valid statements are %[1]s", strings.Join(words, ", "), t)
	}
	read(t.line)
}

func (p *parser) sort(int) {
	s := Symbol{Name: p.declare(), Text: p.text()}
	p.sorts[s.Name] = true
	p.source.Sorts = append(p.source.Sorts, s)
}

func (p *parser) scopeSize(int) {
	sort, size := p.next(), p.next()
	if !p.sorts[sort.text] || sort.text == Bool || p.source.Scopes[sort.text] != 0 {
		p.fail(sort.line, "%v is not a declared sort, or already has a scope", sort)
	}
	n, err := strconv.Atoi(size.text)
	if err != nil || n < 1 || n > 9 {
		p.fail(size.line, "scope must be a number from 1 to 9, not %v", size)
	}
	p.source.Scopes[sort.text] = n
	if !p.accept("by") {
		return
	}
	order := p.next()
	if s := p.names[order.text]; !slices.Equal(s.Args, []string{sort.text, sort.text}) || s.Result != Bool {
		p.fail(order.line, "%[2]v is not a binary relation on %[1]s", sort.text, order)
	}
	p.source.Orders[sort.text] = order.text
}

// function reads NAME (SORT ...) SORT "text".
func (p *parser) function() Symbol {
	s := Symbol{Name: p.declare()}
	args, result := p.term(), p.term()
	s.Args, s.Result, s.Text = p.sortNames(args), p.sortName(result), p.text()
	p.names[s.Name] = s
	return s
}

// params reads a sequence of (name Sort).
func (p *parser) params() []Symbol {
	var list []Symbol
	for p.peek().text == "(" && !p.peek().quoted {
		t := p.term()
		v := p.variable(t)
		if _, ok := p.names[v.Name]; ok || slices.ContainsFunc(list, func(o Symbol) bool { return o.Name == v.Name }) {
			p.fail(t.Line, "%s is already declared", v.Name)
		}
		list = append(list, v)
	}
	return list
}

func (p *parser) define(line int) {
	d := Define{Name: p.declare(), Params: p.params()}
	for _, v := range d.Params {
		if v.Args != nil {
			p.fail(line, "parameter %s of a definition must not be a function", v.Name)
		}
		d.Args = append(d.Args, v.Result)
	}
	d.Result, d.Text, d.Term = p.sortName(p.term()), p.text(), p.term()
	p.checkSort(p.names.with(d.Params), d.Term, d.Result)
	p.names[d.Name] = d.Symbol
	p.source.Defines = append(p.source.Defines, d)
}

func (p *parser) axiom(line int) {
	f := Formula{Name: p.declare(), Text: p.text(), Line: line}
	if p.peek().text == "needs" {
		f.Needs = p.place("needs")
	}
	f.Term = p.formula(p.names)
	p.source.Axioms = append(p.source.Axioms, f)
}

func (p *parser) init(line int) {
	if p.source.Init.Line != 0 {
		p.fail(line, "init is already defined on line %d", p.source.Init.Line)
	}
	p.source.Init = p.formula(p.names)
}

func (p *parser) action(line int) {
	a := Action{Name: p.declare(), Params: p.params(), Text: p.text(), Line: line}
	for {
		switch t := p.peek(); {
		case p.accept("guard"):
			p.guard(&a, t.line)
		case p.accept("set"):
			u := p.update(a, t.line)
			if slices.ContainsFunc(a.Updates, func(o Update) bool { return o.State.Name == u.State.Name }) {
				p.fail(t.line, "action %s sets %s twice", a.Name, u.State.Name)
			}
			a.Updates = append(a.Updates, u)
		case len(a.Updates) == 0:
			p.fail(t.line, "action %s needs at least one set statement before %v", a.Name, t)
		default:
			p.source.Actions = append(p.source.Actions, a)
			return
		}
	}
}

func (p *parser) guard(a *Action, line int) {
	t := p.word()
	if has(a.Guards, t.text) {
		p.fail(t.line, "action %s has two guards named %s", a.Name, t.text)
	}
	g := Formula{Name: t.text, Line: line}
	if p.peek().quoted {
		g.Text = p.text()
	}
	if p.accept("needs") {
		conjunct := p.word()
		g.Needs = Place{a.Name, conjunct.text, conjunct.line}
	}
	g.Term = p.formula(p.names.with(a.Params))
	a.Guards = append(a.Guards, g)
}

// update reads (STATE ARGUMENT ...) TERM.
func (p *parser) update(a Action, line int) Update {
	left, i := p.term(), -1
	if len(left.List) > 0 {
		i = slices.IndexFunc(p.source.States, func(s Symbol) bool { return s.Name == left.List[0].Symbol })
	}
	if i < 0 {
		p.fail(left.Line, "cannot set %s: the target must be (variable argument ...)", left)
	}
	u := Update{State: p.source.States[i], Args: left.List[1:], Line: line}
	if len(u.Args) != len(u.State.Args) {
		p.fail(left.Line, "%[2]s takes %[1]d arguments, not %[3]d", len(u.State.Args), u.State.Name, len(u.Args))
	}
	inner := p.names.with(a.Params)
	for i, arg := range u.Args {
		if isVariable(arg) {
			inner[arg.Symbol] = Symbol{Name: arg.Symbol, Result: u.State.Args[i]}
		}
	}
	if len(u.Args) > 0 {
		p.checkSort(inner, left, u.State.Result)
	}
	u.Term = p.term()
	p.checkSort(inner, u.Term, u.State.Result)
	return u
}

func isVariable(t Term) bool { return t.List == nil && t.Symbol[0] == '?' }

func (p *parser) place(word string) Place {
	line := p.peek().line
	p.expect(word)
	return Place{p.word().text, p.word().text, line}
}

func (p *parser) conjunct(line int) {
	c := Formula{Name: p.declare(), Text: p.text(), Needs: p.place("needs"), Term: p.formula(p.names), Line: line}
	p.source.Conjuncts = append(p.source.Conjuncts, c)
}

func (p *parser) goal(line int) {
	s := p.source
	g := Formula{Name: p.declare(), Text: p.text(), Line: line}
	if p.accept("uses") {
		for ok := true; ok; ok = p.peek().text != "(" {
			t := p.word()
			if !has(s.Conjuncts, t.text) && !has(s.Goals, t.text) {
				p.fail(t.line, "%v is not an earlier conjunct or goal", t)
			}
			g.Uses = append(g.Uses, t.text)
		}
	}
	g.Term = p.formula(p.names)
	s.Goals = append(s.Goals, g)
	s.Goal = s.Goals[0]
}

func (p *parser) history(int) {
	v := p.function()
	p.source.States, p.source.History = append(p.source.States, v), append(p.source.History, v.Name)
}

// checkHistory rejects an action whose guards or ordinary updates depend on a history variable.
func (p *parser) checkHistory() {
	history := map[string]string{}
	for _, name := range p.source.History {
		history[name] = ""
	}
	for _, d := range p.source.Defines {
		if d.Term.mentions(history) {
			history[d.Name] = ""
		}
	}
	for _, a := range p.source.Actions {
		for _, g := range a.Guards {
			if g.Term.mentions(history) {
				p.fail(g.Line, "guard %s depends on a history variable", g.Name)
			}
		}
		for _, u := range a.Updates {
			_, isHistory := history[u.State.Name]
			if !isHistory && (Term{List: append([]Term{u.Term}, u.Args...)}).mentions(history) {
				p.fail(u.Line, "the update of %s depends on a history variable", u.State.Name)
			}
		}
	}
}

func (p *parser) variant(line int) {
	v := Variant{Name: p.declare(), Text: p.text(), Breaks: p.place("breaks"), Line: line}
	for {
		switch t := p.peek(); {
		case p.accept("without"):
			p.without(&v)
		case p.accept("in"):
			a := p.findAction(p.word())
			at := p.peek()
			p.expect("set")
			v.Updates = append(v.Updates, ActionUpdate{a.Name, p.update(a, at.line)})
		case len(v.Axioms)+len(v.Guards)+len(v.Updates) == 0:
			p.fail(t.line, "a variant needs at least one without or in clause before %v", t)
		default:
			p.source.Variants = append(p.source.Variants, v)
			return
		}
	}
}

func (p *parser) without(v *Variant) {
	kind, first := p.word(), p.word()
	switch kind.text {
	case "axiom":
		if !has(p.source.Axioms, first.text) {
			p.fail(first.line, "unknown axiom %v", first)
		}
		v.Axioms = append(v.Axioms, first.text)
	case "guard":
		guard, a := p.word(), p.findAction(first)
		if !has(a.Guards, guard.text) {
			p.fail(guard.line, "action %s has no guard %v", a.Name, guard)
		}
		v.Guards = append(v.Guards, [2]string{a.Name, guard.text})
	default:
		p.fail(kind.line, "without must be followed by axiom or guard, not %v", kind)
	}
}

func (p *parser) findAction(t token) Action {
	i := p.source.actionIndex(t.text)
	if i < 0 {
		p.fail(t.line, "unknown action %v", t)
	}
	return p.source.Actions[i]
}

// validate makes the checks that need the whole source.
func (p *parser) validate() {
	s, end := p.source, p.peek().line
	switch {
	case s.Init.Line == 0:
		p.fail(end, "missing init statement")
	case len(s.Actions) == 0:
		p.fail(end, "the proof has no action")
	case len(s.Conjuncts) == 0:
		p.fail(end, "the proof has no conjunct")
	case s.Goal.Name == "":
		p.fail(end, "the proof has no goal")
	}
	for _, sort := range s.Sorts {
		if s.Scopes[sort.Name] == 0 {
			p.fail(end, "missing scope for sort %s", sort.Name)
		}
	}
	p.checkHistory()
	for _, c := range s.Conjuncts {
		p.checkPlace(c.Needs, c.Name)
	}
	for _, v := range s.Variants {
		p.checkPlace(v.Breaks, "")
	}
	optional := slices.Clone(s.Axioms) // These formulas need not name an obligation.
	for _, a := range s.Actions {
		optional = append(optional, a.Guards...)
	}
	for _, f := range optional {
		if f.Needs != (Place{}) {
			p.checkPlace(f.Needs, "")
		}
	}
}

// checkPlace checks that an obligation exists, and is not about the omitted conjunct.
func (p *parser) checkPlace(at Place, without string) {
	s := p.source
	switch {
	case at.Action == goalStep && has(s.Goals, at.Conjunct):
	case s.actionIndex(at.Action) < 0:
		p.fail(at.Line, "unknown obligation %v: name an action and a conjunct, or %s %s", at, goalStep, s.Goal.Name)
	case at.Conjunct == without:
		p.fail(at.Line, "conjunct %s cannot need itself", without)
	case !has(s.Conjuncts, at.Conjunct):
		p.fail(at.Line, "unknown conjunct %s", at.Conjunct)
	}
}
