package codeproof

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"multipaxos/internal/rescue"
)

// A value is a term, a pointer to a place, a function or a tuple. In an interface, it keeps its
// dynamic type, so each call is resolved statically.
type value struct {
	term  string
	typ   types.Type
	place *place
	fn    ast.Node
	tuple []value

	depth    int          // of a closure
	typeArgs []types.Type // of a closure
}

// A place is a variable or a part of one.
type place struct {
	typ types.Type
	get func() value
	set func(value)
}

// A state stands for all paths to a statement. pc is their condition within the running function.
type state struct {
	pc   string
	vars map[string]value
}

func (s state) with(cond string) state { return state{and(s.pc, cond), maps.Clone(s.vars)} }

// A global is a field of all objects of a type, a variable of the core, or a ghost variable. Its
// value is the name of a function.
type global struct {
	args   []string
	result string
	typ    types.Type // of a ghost variable
}

const nextObject = "next.object" // is above all objects that exist

type frame struct {
	key      string
	body     *ast.BlockStmt
	typeArgs []types.Type
	results  []string
	returns  []state
	loop     *exits
	breaks   *[]state
}

type scriptLine struct{ key, text string }

// An executor executes one theorem.
type executor struct {
	*Program
	theorem string
	st      state
	outer   string // the condition of the paths to the running function
	frame   *frame
	running []ast.Node
	pos     token.Pos
	site    token.Pos // the last statement outside the proof files
	entries []state   // the states before the enclosing loops
	queue   []func()  // see later

	bound      int    // the number of bound variables
	cuts       int    // the number of paths that have ended
	assuming   bool   // holds states a hypothesis
	ghost      bool   // only the core may change
	inContract bool   // further contracts are not instantiated
	stage      string // describes the obligations of an invariant

	revealed    map[string]bool // functions that are executed although they have a contract
	header      []string
	declared    map[string]bool
	script      []scriptLine
	lineOf      map[string]int
	sorts       map[types.Type]string
	globals     map[string]global
	stores      map[string][2]string // the object and the value by which a function was defined
	quantified  map[string][3]string // the variables, the domain and the body of a quantifier
	texts       map[string]int       // numbers the string constants
	instances   *types.Context
	obligations []Obligation
	executed    map[token.Pos]bool
}

func (x *executor) require(ok bool, format string, args ...any) {
	if !ok {
		rescue.Fail(fmt.Errorf("%s: %s: not supported: %s", x.theorem, where(x.pos), fmt.Sprintf(format, args...)))
	}
}

func (x *executor) dead() bool   { return x.st.pc == "false" }
func (x *executor) path() string { return and(x.outer, x.st.pc) }

func (x *executor) assume(cond string) {
	x.require(x.bound == 0, "a hypothesis under a quantifier")
	x.fact(implies(x.path(), cond))
}

func (x *executor) fact(fact string) {
	if fact != "true" {
		x.emit(fact, func(int) string { return app("assert", fact) })
	}
}

// oblige records that cond must hold here, unless that is a hypothesis, and then assumes it.
func (x *executor) oblige(name, cond string) {
	fact := implies(x.path(), cond)
	if _, known := x.find(fact); !known && fact != "true" {
		x.query(Holds, name+x.stage, not(fact))
	}
	x.assume(cond)
}

func (x *executor) query(kind Kind, name, goal string) {
	x.obligations = append(x.obligations, Obligation{Kind: kind, Theorem: x.theorem, Name: name, Site: where(x.site),
		header: &x.header, script: slices.Clone(x.script), goal: goal})
}

func (x *executor) termOf(v value) string {
	x.require(v.term != "", "storing or comparing a %s", v.typ)
	return v.term
}

// declareGlobal makes load know a global. Its initial value is arbitrary.
func (x *executor) declareGlobal(key string, g global) string {
	x.globals[key] = g
	x.declare("(declare-fun %s (%s) %s)", key, strings.Join(g.args, " "), g.result)
	return key
}

func (x *executor) lookup(s state, key string) (value, bool) {
	if v, ok := s.vars[key]; ok {
		return v, true
	}
	g, ok := x.globals[key]
	return value{term: key, typ: g.typ}, ok
}

func (x *executor) load(key string) value {
	v, ok := x.lookup(x.st, key)
	x.require(ok, "variable %s is out of scope", key)
	return v
}

func (x *executor) store(key string, v value) {
	if v.term != "" && v.typ != nil && !x.marked("object", v.typ) {
		v.term = x.abbreviate(v.term, x.sort(v.typ))
	}
	x.st.vars[key] = v
}

// redefine returns a function with the signature of a global.
func (x *executor) redefine(key string, body func(args []string) string) value {
	g := x.globals[key]
	var params, args []string
	for i, sort := range g.args {
		args = append(args, fmt.Sprint("a!", i))
		params = append(params, app(args[i], sort))
	}
	x.require(x.bound == 0, "an assignment under a quantifier")
	return value{term: x.define(strings.Join(params, " "), g.result, body(args)), typ: g.typ}
}

// join returns a state that is a where cond holds, and otherwise b.
func (x *executor) join(cond string, a, b state) state {
	if a.pc == "false" {
		return b
	} else if b.pc == "false" {
		return a
	}
	keys := maps.Clone(a.vars)
	maps.Copy(keys, b.vars)
	var differ []string
	for key := range keys {
		u, inA := x.lookup(a, key)
		v, inB := x.lookup(b, key)
		if !inA || !inB {
			delete(keys, key) // its scope has ended
		} else if u.term != v.term || u.place != v.place || u.fn != v.fn || u.typ != v.typ && !types.Identical(u.typ, v.typ) {
			differ = append(differ, key)
		}
	}
	slices.Sort(differ)
	for _, key := range differ {
		u, _ := x.lookup(a, key)
		v, _ := x.lookup(b, key)
		if _, ok := x.globals[key]; ok {
			keys[key] = x.redefine(key, func(args []string) string { return ite(cond, app(u.term, args...), app(v.term, args...)) })
			continue
		}
		x.require(types.Identical(u.typ, v.typ), "%s is a %s or a %s", key, u.typ, v.typ)
		keys[key] = value{term: x.abbreviate(ite(cond, x.termOf(u), x.termOf(v)), x.sort(u.typ)), typ: u.typ}
	}
	return state{x.abbreviate(or(a.pc, b.pc), "Bool"), keys}
}

// rejoin adds other paths, which exclude each other, to the current ones.
func (x *executor) rejoin(others []state) {
	for _, s := range slices.Backward(others) {
		x.st = x.join(s.pc, s, x.st)
	}
}

// leave ends the current paths here, and adds them to a list.
func (x *executor) leave(list *[]state) {
	*list = append(*list, x.st)
	x.st = x.st.with("false")
}

// branch executes both arms, and joins them.
func (x *executor) branch(cond string, then, otherwise func()) {
	cond = x.abbreviate(cond, "Bool")
	before, whole := x.st, true
	arm := func(cond string, f func()) state {
		x.st = before.with(cond)
		pc := x.st.pc
		if !x.dead() && f != nil {
			f()
		}
		whole = whole && x.st.pc == pc
		return x.st
	}
	a, b := arm(cond, then), arm(not(cond), otherwise)
	if x.st = x.join(cond, a, b); whole {
		x.st.pc = before.pc
	}
}

// depth counts the running functions whose source contains pos.
func (x *executor) depth(pos token.Pos) (n int) {
	for _, f := range x.running {
		if f.Pos() <= pos && pos < f.End() {
			n++
		}
	}
	return n
}

func (x *executor) key(o types.Object) string {
	return fmt.Sprintf("%s@%d.%d", o.Name(), o.Pos(), x.depth(o.Pos()))
}

func (x *executor) variable(o types.Object) place {
	key, t := x.key(o), x.concrete(o.Type())
	if o.Parent() != o.Pkg().Scope() {
		return place{t, func() value { return x.load(key) }, func(v value) { x.store(key, x.assignable(v, t)) }}
	}
	if init := x.inits[o]; init != nil {
		return x.readOnly(x.eval(init))
	}
	x.require(inProof(o.Pos()), "package variable %s", o.Name())
	key = x.declareGlobal("ghost."+o.Name(), global{result: x.sort(t), typ: t})
	return place{t, func() value { return x.typed(x.load(key).term, t) }, func(v value) {
		x.require(!x.ghost, "ghost code assigns to %s", o.Name())
		x.store(key, x.assignable(v, t))
	}}
}

func (x *executor) readOnly(v value) place {
	return place{v.typ, func() value { return v }, func(value) { x.require(false, "an assignment to a shared %s", v.typ) }}
}

func (x *executor) deref(p value) place {
	if p.place != nil {
		return *p.place
	}
	return x.readOnly(x.typed(app(x.sort(p.typ)+".value", p.term), pointee(p.typ)))
}

// field returns the i-th field of a struct, or of what a pointer points to.
func (x *executor) field(p place, i int) place {
	s := x.structOf(pointee(p.typ))
	x.require(s != nil, "a field of %s", p.typ)
	f := s.Field(i)
	if owner := pointee(p.typ); x.marked("object", owner) {
		object := value{term: p.get().term, typ: types.NewPointer(owner)}
		field := x.objectField(object.term, owner, f)
		return place{field.typ, field.get, func(v value) {
			if guard := "guard_" + typeName(owner); x.funcs[guard] != nil {
				x.invoke(guard, nil, []value{object, {term: x.literal(constant.MakeString(f.Name())), typ: types.Typ[types.String]}})
			}
			field.set(v)
		}}
	} else if isPointer(p.typ) {
		p = x.deref(p.get())
	}
	part := func(whole value, i int) value {
		return value{term: app(x.sort(p.typ)+"."+s.Field(i).Name(), whole.term), typ: s.Field(i).Type()}
	}
	return place{f.Type(), func() value { return part(p.get(), i) }, func(v value) {
		whole := p.get()
		p.set(x.construct(p.typ, func(j int) value {
			if j == i {
				return v
			}
			return part(whole, j)
		}))
	}}
}

func (x *executor) objectField(object string, owner types.Type, f *types.Var) place {
	key := x.declareGlobal(typeName(owner)+"."+f.Name(), global{args: []string{"Int"}, result: x.sort(f.Type())})
	get := func() value {
		function := x.load(key).term
		if last := x.stores[function]; last[0] == object {
			return value{term: last[1], typ: f.Type()}
		}
		return x.typed(app(function, object), f.Type())
	}
	return place{f.Type(), get, func(v value) {
		x.require(!x.ghost, "ghost code assigns to %s", key)
		v = x.assignable(v, f.Type())
		x.require(x.sort(v.typ) == x.sort(f.Type()), "storing a %s in %s", v.typ, key)
		term, old := x.abbreviate(x.termOf(v), x.sort(f.Type())), x.load(key).term
		function := x.redefine(key, func(a []string) string { return ite(eq(a[0], object), term, app(old, a[0])) })
		x.st.vars[key], x.stores[function.term] = function, [2]string{object, term}
	}}
}

// allocate returns a new object with the given fields.
func (x *executor) allocate(t types.Type, field func(int) value) value {
	object := x.load(nextObject)
	x.store(nextObject, value{term: app("+", object.term, "1"), typ: object.typ})
	for i := range x.structOf(t).NumFields() {
		x.objectField(object.term, t, x.structOf(t).Field(i)).set(field(i))
	}
	return value{term: object.term, typ: t}
}

// assignable gives nil its type.
func (x *executor) assignable(v value, t types.Type) value {
	if v.typ == types.Typ[types.UntypedNil] {
		return x.zero(t)
	}
	if !types.IsInterface(t) {
		v.typ = t
	}
	return v
}
