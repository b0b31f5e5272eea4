package codeproof

import (
	"go/ast"
	"go/token"
	"slices"
)

// This file has what the rules of progress need of the prover.
//
// A file with the directive "progress" is about progress, and so is whatever its functions call.
// The facts that it adds are left out of the queries for safety, which therefore stay fast and have
// small counterexamples. Leaving out a fact can only make a proof fail. The queries for progress
// have all facts.

// A part is the obligations of safety, or those of progress.
type part bool

const (
	safety   part = false
	progress part = true
)

func (p part) heading() string {
	if p == progress {
		return "theorem, rules of progress"
	}
	return "theorem"
}

func (p *program) isProgress(pos token.Pos) bool { return p.progressFiles[p.fset.File(pos)] }

// part returns the obligations of one part.
func (r *run) part(p part) []*obligation {
	return slices.DeleteFunc(slices.Clone(r.obligations), func(o *obligation) bool { return part(o.progress) != p })
}

// usable returns the facts that belong in the query for o.
func (o *obligation) usable(facts []*fact) []*fact {
	if o.progress {
		return facts
	}
	return slices.DeleteFunc(slices.Clone(facts), func(f *fact) bool { return f.progress })
}

// Loops end. A range loop always does, because its operand is finite and does not change. With the
// directive "terminates", any other loop must have a distance to its end, which is not negative
// when an iteration starts, and is less after it. Any function of the state will do as a distance,
// so a wrong one can only make the proof fail.

const loopRule = "A loop must end, so each iteration must bring its counter closer to its bound."

// checksEnd reports whether the running loop must be proved to end.
func (x *executor) checksEnd(loop ast.Stmt) bool {
	_, isFor := loop.(*ast.ForStmt)
	return isFor && x.marks["terminates"] && !x.dry && !x.st.dead && x.oracle == nil
}

// distanceToEnd returns the distance that a hook "ends" gives, or else the one that the loop's
// condition suggests. It returns nil if there is none.
func (x *executor) distanceToEnd(loop ast.Stmt) (distance *term) {
	if !x.checksEnd(loop) {
		return nil
	}
	defer set(&x.progress, true)()
	defer set(&x.ghost, true)()
	s := loop.(*ast.ForStmt)
	x.checkUnchanged("the distance to the end of a loop", func() {
		switch pair := x.loopHook("ends", s, s.Body, nil, false, "").tuple; {
		case len(pair) == 0:
			distance = x.distanceIn(s.Cond)
		case len(pair) == 2 && x.isInteger(pair[0]) && x.isInteger(pair[1]):
			distance = x.subtract(pair[1].term, pair[0].term)
		default:
			x.require(false, "a function with //proof:ends that does not return two integers")
		}
	})
	return distance
}

func (x *executor) isInteger(v value) bool {
	_, ok := x.integerKind(v.typ)
	return ok
}

// distanceIn returns the distance between the operands of a comparison, or nil. A conjunction is
// false once its first comparison is, and a disjunction once all are.
func (x *executor) distanceIn(cond ast.Expr) *term {
	e, ok := ast.Unparen(cond).(*ast.BinaryExpr)
	if !ok {
		return nil
	}
	switch e.Op {
	case token.LSS, token.LEQ:
		return x.subtract(x.eval(e.Y).term, x.eval(e.X).term)
	case token.GTR, token.GEQ:
		return x.subtract(x.eval(e.X).term, x.eval(e.Y).term)
	case token.LAND:
		if first := x.distanceIn(e.X); first != nil {
			return first
		}
		return x.distanceIn(e.Y)
	case token.LOR:
		if a, b := x.distanceIn(e.X), x.distanceIn(e.Y); a != nil && b != nil {
			return x.ite(x.less(a, b), b, a)
		}
	}
	return nil
}

// checkAdvance runs after an iteration that started at the given distance from the end.
func (x *executor) checkAdvance(loop ast.Stmt, before *term) {
	if !x.checksEnd(loop) {
		return
	}
	advances := x.false
	if after := x.distanceToEnd(loop); before != nil && after != nil {
		advances = x.and(x.atMost(x.int(0), before), x.less(after, before))
	}
	defer set(&x.progress, true)()
	x.begin(loop)
	x.record(loopRule, advances)
}

// A flag is a variable of type bool in a file about progress, such as "the message was sent". Most
// loops only raise flags, and then need no invariant for them. So a loop that sends to all peers
// may move to another function without a change of the proof.

// summarizeFlags adds what is known of the flags at the head of a loop, after any number of
// iterations. One iteration leads from head to end.
//
// If no iteration lowers a flag, it is still raised if it was on entry. If the loop visits each
// index in turn, and whether it raises the flag depends on nothing else that the loop changes, then
// each index so far has had its effect.
func (x *executor) summarizeFlags(entry, head, end state, cursor *place) {
	if x.dry || end.dead {
		return
	}
	defer set(&x.progress, true)()
	defer set(&x.st, entry)()
	for i, b := range head.cells[:len(x.packageCells)] {
		flag, declared := b.value.term, x.pkg.Scope().Lookup(b.cell.name)
		isFlag := declared != nil && x.isProgress(declared.Pos()) && flag.sort == boolSort
		if !isFlag || flag == end.cells[i].value.term {
			continue
		}
		cause := x.raises(end.cells[i].value.term, flag)
		if cause == nil {
			continue
		}
		x.assume(x.implies(entry.cells[i].value.term, flag))
		if cursor == nil {
			continue
		}

		// The cursor is the first symbol that the loop has introduced.
		next, after := head.lookup(cursor.owner.cell).value.term, end.lookup(cursor.owner.cell).value.term
		if after == x.add(next, x.int(1)) && cause.newest <= next.newest && !cause.quantified {
			k := x.terms.variable(0, intSort)
			visited := x.and(x.atMost(x.int(0), k), x.less(k, next), x.replace(cause, next, map[*term]*term{next: k}))
			x.assume(x.or(flag, x.quantifier("forall", []*term{k}, x.not(visited))))
			x.summarized[flag] = true
		}
	}
}

// raises returns a condition that implies t, if flag evidently implies t too, and otherwise nil.
func (x *executor) raises(t, flag *term) *term {
	switch {
	case t == flag:
		return x.false
	case t.is("ite"):
		if yes, no := x.raises(t.args[1], flag), x.raises(t.args[2], flag); yes != nil && no != nil {
			return x.ite(t.args[0], yes, no)
		}
	case t.is("or"):
		for i, operand := range t.args {
			if cause := x.raises(operand, flag); cause != nil {
				return x.or(slices.Concat(t.args[:i], []*term{cause}, t.args[i+1:])...)
			}
		}
	}
	return nil
}

// replace replaces a symbol in t, in which no symbol is newer. done maps it to its replacement, and
// collects the other results.
func (b *terms) replace(t, symbol *term, done map[*term]*term) *term {
	if t.newest < symbol.newest {
		return t
	}
	if done[t] == nil {
		changed := *t
		changed.args = nil
		for _, a := range t.args {
			changed.args = append(changed.args, b.replace(a, symbol, done))
		}
		done[t] = b.intern(changed)
	}
	return done[t]
}
