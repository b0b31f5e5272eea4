package codeproof

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

func (x *executor) block(list []ast.Stmt) {
	for _, s := range list {
		x.exec(s)
	}
}

func (x *executor) exec(s ast.Stmt) {
	if s == nil || x.dead() {
		return
	}
	if x.pos = s.Pos(); !inProof(x.pos) && !x.ghost {
		x.site, x.executed[x.pos] = x.pos, true
	}
	switch s := s.(type) {
	case *ast.BlockStmt:
		x.block(s.List)
	case *ast.ExprStmt:
		x.eval(s.X)
	case *ast.DeclStmt:
		x.declaration(s.Decl.(*ast.GenDecl))
	case *ast.AssignStmt:
		x.assign(s)
	case *ast.IncDecStmt:
		p := x.lvalue(s.X)
		p.set(x.arithmetic(map[token.Token]token.Token{token.INC: token.ADD, token.DEC: token.SUB}[s.Tok], p.get(), value{term: "1"}))
	case *ast.IfStmt:
		x.exec(s.Init)
		x.branch(x.eval(s.Cond).term, func() { x.exec(s.Body) }, func() { x.exec(s.Else) })
	case *ast.SwitchStmt:
		x.exec(s.Init)
		tag := value{term: "true", typ: types.Typ[types.Bool]}
		if s.Tag != nil {
			tag = x.eval(s.Tag)
		}
		x.breakable(func() { x.cases(tag, s.Body.List, nil) })
	case *ast.TypeSwitchStmt:
		x.exec(s.Init)
		x.breakable(func() { x.typeSwitch(s) })
	case *ast.ForStmt:
		x.exec(s.Init)
		x.require(s.Cond != nil, "a loop without a condition")
		x.loop(s, s.Body, func() string { return x.eval(s.Cond).term }, func() { x.exec(s.Post) })
	case *ast.RangeStmt:
		x.rangeLoop(s)
	case *ast.ReturnStmt:
		for i, v := range x.evalAll(s.Results) {
			x.store(x.frame.results[i], x.assignable(v, x.load(x.frame.results[i]).typ))
		}
		x.leave(&x.frame.returns)
	case *ast.BranchStmt:
		x.require(s.Label == nil && s.Tok != token.FALLTHROUGH, "%s", s.Tok)
		if s.Tok == token.BREAK {
			x.leave(x.frame.breaks)
		} else {
			x.leave(&x.frame.loop.continues)
		}
	default:
		x.require(false, "%T", s)
	}
}

func (x *executor) declaration(d *ast.GenDecl) {
	x.require(d.Tok == token.VAR || d.Tok == token.CONST, "%s", d.Tok)
	for _, spec := range d.Specs {
		if spec := spec.(*ast.ValueSpec); d.Tok == token.VAR {
			x.require(spec.Values == nil, "var with a value")
			for _, name := range spec.Names {
				if p := x.lvalue(name); x.marked("object", p.typ) {
					p.set(x.allocate(p.typ, func(i int) value { return x.zero(x.structOf(p.typ).Field(i).Type()) }))
				} else {
					p.set(x.zero(p.typ))
				}
			}
		}
	}
}

func (x *executor) assign(s *ast.AssignStmt) {
	var places []place
	for _, e := range s.Lhs {
		places = append(places, x.lvalue(e))
	}
	for i, v := range x.evalAll(s.Rhs) {
		x.require(!x.marked("object", v.typ), "a copy of the object %s", v.typ)
		if s.Tok != token.ASSIGN && s.Tok != token.DEFINE {
			v = x.arithmetic(s.Tok-token.ADD_ASSIGN+token.ADD, places[i].get(), v)
		}
		places[i].set(v)
	}
}

func (x *executor) breakable(f func()) {
	var breaks []state
	outer := x.frame.breaks
	x.frame.breaks = &breaks
	f()
	x.frame.breaks = outer
	x.rejoin(breaks)
}

func (x *executor) cases(tag value, clauses, otherwise []ast.Stmt) {
	if len(clauses) == 0 {
		x.block(otherwise)
		return
	}
	c := clauses[0].(*ast.CaseClause)
	if c.List == nil {
		x.cases(tag, clauses[1:], c.Body)
		return
	}
	match := "false"
	for _, e := range c.List {
		match = or(match, x.guarded(not(match), func() string {
			if tag.term == "true" {
				return x.eval(e).term
			}
			return x.equal(tag, x.eval(e))
		}))
	}
	x.branch(match, func() { x.block(c.Body) }, func() { x.cases(tag, clauses[1:], otherwise) })
}

func (x *executor) typeSwitch(s *ast.TypeSwitchStmt) {
	var subject value
	switch a := s.Assign.(type) {
	case *ast.AssignStmt:
		subject = x.eval(a.Rhs[0].(*ast.TypeAssertExpr).X)
	case *ast.ExprStmt:
		subject = x.eval(a.X.(*ast.TypeAssertExpr).X)
	}
	var chosen *ast.CaseClause
	for _, c := range s.Body.List {
		c := c.(*ast.CaseClause)
		if c.List == nil {
			chosen = c
		} else if slices.ContainsFunc(c.List, func(e ast.Expr) bool { return x.hasType(subject, x.typeOf(e)) }) {
			chosen = c
			break
		}
	}
	if chosen != nil {
		if o := x.info.Implicits[chosen]; o != nil {
			x.variable(o).set(subject)
		}
		x.block(chosen.Body)
	}
}

func (x *executor) hasType(v value, t types.Type) bool {
	x.require(!types.IsInterface(v.typ) && !types.IsInterface(t), "a test whether a %s is a %s", v.typ, t)
	return types.Identical(v.typ, t)
}

// rangeLoop visits keys in ascending order. Its invariant may name the variable next: all keys
// below it have been visited. An iterator F is described by a function next_F.
func (x *executor) rangeLoop(s *ast.RangeStmt) {
	cursor := x.variable(types.NewVar(s.Pos(), x.pkg, "next", types.Typ[types.Uint64]))
	cursor.set(value{term: "0"})
	var step func() []value // the key, the value, and whether there is one
	unchanged := func() {}
	if call, ok := s.X.(*ast.CallExpr); ok && isIterator(x.typeOf(s.X)) {
		f, args, targs := x.callee(call)
		table := x.deref(args[0])
		args[0] = table.get()
		step = func() []value { return x.invoke("next_"+f, targs, append(slices.Clip(args), cursor.get())).tuple }
		unchanged = func() { x.require(table.get().term == args[0].term, "a loop that may change its table") }
	} else {
		slice := x.eval(s.X)
		step = func() []value {
			i := cursor.get()
			return []value{i, x.element(slice, i), {term: app("<", i.term, x.length(slice).term)}}
		}
	}
	var item []value
	x.loop(s, s.Body, func() string {
		item = step()
		for i, e := range []ast.Expr{s.Key, s.Value} {
			if e != nil {
				x.require(s.Tok == token.DEFINE, "range with =")
				x.lvalue(e).set(item[i])
			}
		}
		return item[2].term
	}, func() {
		unchanged()
		cursor.set(value{term: app("+", item[0].term, "1")})
	})
}

func isIterator(t types.Type) bool { return strings.HasPrefix(t.String(), "iter.") }

type exits struct{ continues []state }

// loop proves the invariant by induction, and continues from any state that satisfies it. Without
// an invariant, nothing is known of what the loop changes.
func (x *executor) loop(s ast.Stmt, body *ast.BlockStmt, cond func() string, post func()) {
	name := fmt.Sprintf("%s_%d", x.frame.key, loopNumber(x.frame.body, s))
	x.ghostAt("before_"+name, s, body, false, "")
	entry, f, queued := x.st.with("true"), *x.frame, len(x.queue)
	x.entries = append(x.entries, entry)
	x.ghostAt("loop_"+name, s, body, false, " on entry to loop "+name)
	for changed := map[string]bool{}; ; {
		lines, obligations, known := len(x.script), len(x.obligations), len(changed)
		x.st = entry.with("true")
		x.havoc(slices.Sorted(maps.Keys(changed)))
		head := x.st.with("true")
		x.ghostAt("loop_"+name, s, body, true, "")
		more := x.abbreviate(cond(), "Bool")
		done, start := x.st.with(not(more)), len(x.script)
		var breaks []state
		x.st, x.frame.loop, x.frame.breaks = x.st.with(more), &exits{}, &breaks
		x.exec(body)
		if x.rejoin(x.frame.loop.continues); !x.dead() {
			post()
			for key, v := range x.st.vars {
				if old, ok := x.lookup(head, key); ok && (old.term != v.term || old.place != v.place || old.fn != v.fn) {
					changed[key] = true
				}
			}
			x.ghostAt("loop_"+name, s, body, false, " in loop "+name)
		}
		x.require(len(x.queue) == queued, "a local message from a loop")
		if len(changed) > known { // try again, and forget more
			x.truncate(lines)
			x.obligations, x.frame.returns = x.obligations[:obligations], f.returns
			continue
		}
		if len(breaks) == 0 && len(x.frame.returns) == len(f.returns) {
			x.truncate(start) // nothing depends on the body
		}
		x.st, x.frame.loop, x.frame.breaks, x.entries = done, f.loop, f.breaks, x.entries[:len(x.entries)-1]
		x.rejoin(breaks)
		x.cuts++
		x.ghostAt("after_"+name, s, body, false, "")
		return
	}
}

func (x *executor) truncate(lines int) {
	for i := lines; i < len(x.script); i++ {
		delete(x.stores, fmt.Sprint("t!", i))
	}
	x.script = x.script[:lines]
}

func (x *executor) havoc(keys []string) {
	if old := x.load(nextObject); slices.Contains(keys, nextObject) {
		x.st.vars[nextObject] = x.arbitrary(nextObject, old.typ)
		x.assume(app("<=", old.term, x.load(nextObject).term))
	}
	for _, key := range keys {
		if g, ok := x.globals[key]; !ok {
			x.termOf(x.load(key))
			x.st.vars[key] = x.arbitrary(key[:strings.Index(key, "@")], x.load(key).typ)
		} else if key != nextObject {
			x.st.vars[key] = value{term: x.unknown(key, g.args, g.result), typ: g.typ}
		}
	}
}

func loopNumber(body *ast.BlockStmt, loop ast.Stmt) (number int) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			if n.Pos() <= loop.Pos() {
				number++
			}
		}
		return true
	})
	return number
}

// ghostAt calls a ghost function, if it exists, with the variables that its parameters name.
func (x *executor) ghostAt(name string, loop ast.Stmt, body *ast.BlockStmt, assuming bool, stage string) {
	d := x.funcs[name]
	if d == nil {
		return
	}
	var args []value
	for p := range x.info.Defs[d.Name].(*types.Func).Signature().Params().Variables() {
		_, o := x.pkg.Scope().Innermost(body.Pos()).LookupParent(p.Name(), body.Pos())
		if p.Name() == "next" {
			o = types.NewVar(loop.Pos(), x.pkg, "next", p.Type())
		}
		x.require(o != nil, "%s names %s, which is not in scope", name, p.Name())
		args = append(args, x.variable(o).get())
	}
	defer set(&x.ghost, true)()
	defer set(&x.assuming, assuming)()
	defer set(&x.stage, stage)()
	if !inProof(loop.Pos()) {
		x.site = loop.Pos()
	}
	x.inline(name, d, x.frame.typeArgs, args)
}

// set assigns to a variable, and returns a function that undoes it.
func set[T any](p *T, v T) func() {
	old := *p
	*p = v
	return func() { *p = old }
}
