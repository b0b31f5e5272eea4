package core

import (
	"fmt"
	"slices"

	"multipaxos/checker/proof"
)

// A machine executes a program. Every variable starts at 0. Sorts may grow during a run, so an
// action must leave 0 in place for elements that have not occurred yet.
type machine struct {
	*program
	tables    []table            // indexed by symbol
	functions []func(args) int32 // indexed by symbol; nil if the symbol is stored in its table
	sizes     []func() int32     // indexed like program.domains
	vars      []int32
	memos     []map[args]int32
	pending   []assignment
}

type assignment struct {
	table *table
	at    args
	value int32
}

// newMachine returns a machine in its initial state. constants must have an entry for each constant
// of the program; nil means that the caller fills in its table. sizes returns the current number of
// elements for each of the program's domains.
func newMachine(p *program, constants map[string]func(args) int32, sizes map[string]func() int32) *machine {
	m := &machine{
		program:   p,
		tables:    make([]table, len(p.arities)),
		functions: make([]func(args) int32, len(p.arities)),
		vars:      make([]int32, p.numVars),
		memos:     make([]map[args]int32, p.numMemos),
	}
	for i, arity := range p.arities {
		m.tables[i].arity = arity
	}
	for _, c := range p.source.Constants {
		f, ok := constants[c.Name]
		if !ok && c.Name != p.order {
			panic(fmt.Sprintf("core: constant %s of %s has no interpretation", c.Name, p.source.File))
		}
		m.functions[p.symbols[c.Name]] = f
	}
	for _, sort := range p.domains {
		m.sizes = append(m.sizes, sizes[sort])
	}
	return m
}

// table returns the table of a variable or a stored constant.
func (m *machine) table(name string) *table {
	i, ok := m.symbols[name]
	if !ok {
		panic(fmt.Sprintf("core: %s does not declare %s", m.source.File, name))
	}
	return &m.tables[i]
}

// take takes an action. If a guard is false, it changes nothing and returns that guard.
func (m *machine) take(a *action, params args) *proof.Formula {
	copy(m.vars[a.firstVar:], params[:len(a.Params)])
	for i, guard := range a.guards {
		if guard(m) == 0 {
			return &a.Guards[i]
		}
	}
	// All updates read the state before the action.
	m.pending = m.pending[:0]
	for _, update := range a.updates {
		update(m)
	}
	for _, p := range m.pending {
		p.table.set(p.at, p.value)
	}
	return nil
}

// A program is a transition system compiled to closures, without its history variables. Machines
// share it.
type program struct {
	source  *proof.Source
	order   string   // the constant that compares its arguments by their numbers
	domains []string // the sorts over which an action may quantify

	symbols  map[string]int // the indexes of constants and variables
	arities  []int          // indexed by symbol
	defines  map[string]func(*machine, args) int32
	actions  map[string]*action
	numVars  int
	numMemos int
}

type action struct {
	proof.Action
	firstVar int // the parameters are consecutive variables
	guards   []expr
	updates  []func(*machine)
}

// An expr evaluates a term.
type expr func(*machine) int32

// A scope maps the names of bound variables to indexes in machine.vars.
type scope map[string]int

// compile compiles the actions of s. It panics if they use what a machine cannot execute: that is a
// bug in the embedded source, which every test of this package reveals.
func compile(s *proof.Source, order string, domains ...string) *program {
	p := &program{source: s, order: order, domains: domains, symbols: map[string]int{},
		defines: map[string]func(*machine, args) int32{}, actions: map[string]*action{}}
	for i, f := range slices.Concat(s.Constants, s.States) {
		p.symbols[f.Name], p.arities = i, append(p.arities, len(f.Args))
	}
	for _, a := range s.Actions {
		compiled, vars := &action{Action: a, firstVar: p.numVars}, scope{}
		for _, param := range a.Params {
			vars, _ = p.bind(vars, param.Name)
		}
		for _, g := range a.Guards {
			compiled.guards = append(compiled.guards, p.term(g.Term, vars))
		}
		for _, u := range a.Updates {
			if !slices.Contains(s.History, u.State.Name) {
				compiled.updates = append(compiled.updates, p.update(u, vars))
			}
		}
		p.actions[a.Name] = compiled
	}
	return p
}

// bind returns outer with one more variable, and the index of that variable.
func (p *program) bind(outer scope, name string) (scope, int) {
	inner := scope{name: p.numVars}
	for name, i := range outer {
		inner[name] = i
	}
	p.numVars++
	return inner, inner[name]
}

// update compiles an update. Only its last argument may range over a sort.
func (p *program) update(u proof.Update, vars scope) func(*machine) {
	last, x := len(u.Args)-1, -1
	if last >= 0 && u.Args[last].List == nil && u.Args[last].Symbol[0] == '?' {
		vars, x = p.bind(vars, u.Args[last].Symbol)
	}
	symbol, where, term := p.symbols[u.State.Name], p.arguments(u.Args, vars), p.term(u.Term, vars)
	assign := func(m *machine) {
		t, at := &m.tables[symbol], where(m)
		if value := term(m); t.get(at) != value {
			m.pending = append(m.pending, assignment{t, at, value})
		}
	}
	if x < 0 {
		return assign
	}
	name, old := u.Args[last].Symbol, proof.Term{List: append([]proof.Term{{Symbol: u.State.Name}}, u.Args...)}
	changes := p.domain(u.State.Args[last], hull(p.bound(old, name, true, vars), p.bound(u.Term, name, true, vars)))
	return func(m *machine) {
		for r := changes(m); r.lo < r.hi; r.lo++ {
			m.vars[x] = r.lo
			assign(m)
		}
	}
}

// split returns the function symbol of a term and its arguments.
func split(t proof.Term) (string, []proof.Term) {
	if t.List == nil {
		return t.Symbol, nil
	}
	return t.List[0].Symbol, t.List[1:]
}

// mentions reports whether a symbol that satisfies match occurs in t.
func mentions(t proof.Term, match func(symbol string) bool) bool {
	return match(t.Symbol) || slices.ContainsFunc(t.List, func(part proof.Term) bool { return mentions(part, match) })
}

func truth(b bool) int32 {
	if b {
		return 1
	}
	return 0
}

func (p *program) term(t proof.Term, vars scope) expr {
	if i, ok := vars[t.Symbol]; ok {
		return func(m *machine) int32 { return m.vars[i] }
	}
	head, list := split(t)
	switch head {
	case "true", "false":
		v := truth(head == "true")
		return func(*machine) int32 { return v }
	case "forall", "exists":
		return p.quantifier(head == "forall", list[0].List, list[1], vars)
	case "and", "or", "=>", "not", "=", "distinct", "ite", p.order:
		return operator(head, p.terms(list, vars))
	}
	arguments := p.arguments(list, vars)
	symbol, ok := p.symbols[head]
	if !ok {
		define := p.define(head)
		return func(m *machine) int32 { return define(m, arguments(m)) }
	}
	return func(m *machine) int32 {
		if f := m.functions[symbol]; f != nil {
			return f(arguments(m))
		}
		return m.tables[symbol].get(arguments(m))
	}
}

func (p *program) terms(list []proof.Term, vars scope) []expr {
	parts := make([]expr, len(list))
	for i, t := range list {
		parts[i] = p.term(t, vars)
	}
	return parts
}

func (p *program) arguments(list []proof.Term, vars scope) func(*machine) args {
	switch e := p.terms(list, vars); len(e) {
	case 0:
		return func(*machine) args { return args{} }
	case 1:
		return func(m *machine) args { return args{e[0](m)} }
	case 2:
		return func(m *machine) args { return args{e[0](m), e[1](m)} }
	case 3:
		return func(m *machine) args { return args{e[0](m), e[1](m), e[2](m)} }
	default:
		return func(m *machine) args { return args{e[0](m), e[1](m), e[2](m), e[3](m)} }
	}
}

// operator compiles a built-in operator, or the program's order.
func operator(name string, e []expr) expr {
	switch name {
	case "not":
		return func(m *machine) int32 { return 1 - e[0](m) }
	case "and":
		return func(m *machine) int32 { return truth(!anyIs(m, e, 0)) }
	case "or":
		return func(m *machine) int32 { return truth(anyIs(m, e, 1)) }
	case "=>":
		premises, conclusion := e[:len(e)-1], e[len(e)-1]
		return func(m *machine) int32 { return truth(anyIs(m, premises, 0) || conclusion(m) == 1) }
	case "=":
		return func(m *machine) int32 { return truth(e[0](m) == e[1](m)) }
	case "distinct":
		return func(m *machine) int32 { return truth(e[0](m) != e[1](m)) }
	case "ite":
		return func(m *machine) int32 { return e[2-e[0](m)](m) }
	}
	return func(m *machine) int32 { return truth(e[0](m) < e[1](m)) }
}

func anyIs(m *machine, parts []expr, value int32) bool {
	for _, part := range parts {
		if part(m) == value {
			return true
		}
	}
	return false
}

// quantifier searches for a counterexample to a forall, or a witness of an exists.
func (p *program) quantifier(forall bool, bound []proof.Term, body proof.Term, outer scope) expr {
	name, sort := bound[0].List[0].Symbol, bound[0].List[1].Symbol
	vars, x := p.bind(outer, name)
	var inner expr
	candidates := everywhere
	if len(bound) > 1 {
		inner = p.quantifier(forall, bound[1:], body, vars)
	} else {
		inner, candidates = p.term(body, vars), p.bound(body, name, !forall, vars)
	}
	candidates, decisive := p.domain(sort, candidates), truth(!forall)
	return func(m *machine) int32 {
		for r := candidates(m); r.lo < r.hi; r.lo++ {
			if m.vars[x] = r.lo; inner(m) == decisive {
				return decisive
			}
		}
		return 1 - decisive
	}
}

// define compiles a definition on its first use. One that quantifies over constants alone is
// memoized, because every Replica evaluates it with the same arguments.
func (p *program) define(name string) func(*machine, args) int32 {
	if f, ok := p.defines[name]; ok {
		return f
	}
	i := slices.IndexFunc(p.source.Defines, func(d proof.Define) bool { return d.Name == name })
	if i < 0 {
		panic(fmt.Sprintf("core: %s: cannot evaluate %s", p.source.File, name))
	}
	d, vars, firstVar := p.source.Defines[i], scope{}, p.numVars
	for _, param := range d.Params {
		vars, _ = p.bind(vars, param.Name)
	}
	body := p.term(d.Term, vars)
	f := func(m *machine, a args) int32 {
		copy(m.vars[firstVar:], a[:len(d.Params)])
		return body(m)
	}
	if head, _ := split(d.Term); head == "forall" && !mentions(d.Term, p.isVariable) {
		f = p.memoize(f)
	}
	p.defines[name] = f
	return f
}

// isVariable reports whether the meaning of a symbol depends on the state.
func (p *program) isVariable(name string) bool {
	if i, ok := p.symbols[name]; ok {
		return i >= len(p.source.Constants)
	}
	return slices.ContainsFunc(p.source.Defines, func(d proof.Define) bool {
		return d.Name == name && mentions(d.Term, p.isVariable)
	})
}

func (p *program) memoize(f func(*machine, args) int32) func(*machine, args) int32 {
	i := p.numMemos
	p.numMemos++
	return func(m *machine, a args) int32 {
		v, ok := m.memos[i][a]
		if !ok {
			if m.memos[i] == nil {
				m.memos[i] = map[args]int32{}
			}
			v = f(m, a)
			m.memos[i][a] = v
		}
		return v
	}
}
