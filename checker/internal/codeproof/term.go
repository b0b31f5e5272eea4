package codeproof

import (
	"math/big"
	"slices"
	"strconv"
)

// A sort is a set of terms. Integer sorts with different ranges are all named Int.
type sort struct {
	name         string
	min, max     *big.Int       // the range of an integer, where it is bounded
	constructors []*constructor // of a datatype
	isStruct     bool           // a datatype with one constructor, which stands for a struct
	element      *sort          // of a slice
}

// A constructor is one alternative of a datatype.
type constructor struct {
	name   string
	sort   *sort
	fields []*sort
}

var (
	boolSort    = &sort{name: "Bool"}
	intSort     = &sort{name: "Int"}
	naturalSort = &sort{name: "Int", min: new(big.Int)}
)

type termKind uint8

const (
	literalTerm     termKind = iota // true, false or a number
	operatorTerm                    // a function that SMT-LIB defines
	symbolTerm                      // an unknown function, applied to its arguments
	constructorTerm                 // a value of a datatype
	selectorTerm                    // a field of such a value
	testerTerm                      // whether such a value has a given constructor
	variableTerm                    // a bound variable
	quantifierTerm                  // its arguments are the variables, and then the body
)

// A term is a formula or a value. Equal terms are the same pointer, so a fact that the code has not
// affected is recognized without the solver.
type term struct {
	id          int
	kind        termKind
	op          string
	args        []*term
	sort        *sort
	number      *big.Int
	constructor *constructor
	field       int

	free       uint64 // the levels of its free variables, as a set
	newest     int    // the number of the latest fresh symbol in it
	quantified bool   // it contains a quantifier
}

// terms builds terms. Its methods simplify, and never change the meaning.
type terms struct {
	table       map[string]*term
	selected    map[selection]*term
	key         []byte
	symbols     int // the number of fresh symbols
	true, false *term
}

type selection struct {
	from        *term
	constructor *constructor
	field       int // -1 for the tester
}

func newTerms() *terms {
	b := &terms{table: map[string]*term{}, selected: map[selection]*term{}}
	b.true = b.intern(term{op: "true", sort: boolSort})
	b.false = b.intern(term{op: "false", sort: boolSort})
	return b
}

func (b *terms) intern(t term) *term {
	b.key = append(append(b.key[:0], byte(t.kind)), t.op...)
	for _, a := range t.args {
		b.key = strconv.AppendInt(append(b.key, ' '), int64(a.id), 36)
	}
	if known := b.table[string(b.key)]; known != nil {
		return known
	}
	stored := t
	stored.id = len(b.table)
	for _, a := range t.args {
		stored.free |= a.free
		stored.newest = max(stored.newest, a.newest)
		stored.quantified = stored.quantified || a.quantified
	}
	if t.kind == quantifierTerm {
		stored.quantified = true
		for _, v := range t.args[:len(t.args)-1] {
			stored.free &^= v.free
		}
	}
	b.table[string(b.key)] = &stored
	return &stored
}

func (b *terms) operator(op string, s *sort, args ...*term) *term {
	return b.intern(term{kind: operatorTerm, op: op, sort: s, args: args})
}

func (t *term) is(op string) bool { return t.kind == operatorTerm && t.op == op }

// symbol applies an unknown function. The name must determine its signature.
func (b *terms) symbol(name string, s *sort, args ...*term) *term {
	return b.intern(term{kind: symbolTerm, op: name, sort: s, args: args})
}

// fresh returns a constant about which nothing is known.
func (b *terms) fresh(hint string, s *sort) *term {
	b.symbols++
	return b.intern(term{kind: symbolTerm, op: hint + "!" + strconv.Itoa(b.symbols), sort: s, newest: b.symbols})
}

// variable returns the variable that a quantifier at the given level of nesting binds.
func (b *terms) variable(level int, s *sort) *term {
	return b.intern(term{kind: variableTerm, op: "q" + strconv.Itoa(level) + "." + s.name, sort: s, free: 1 << level})
}

func (b *terms) quantifier(op string, variables []*term, body *term) *term {
	if body.kind == literalTerm {
		return body // no sort is empty
	}
	return b.intern(term{kind: quantifierTerm, op: op, sort: boolSort, args: append(slices.Clip(variables), body)})
}

func (b *terms) bool(v bool) *term {
	if v {
		return b.true
	}
	return b.false
}

func (b *terms) bigInt(n *big.Int) *term {
	return b.intern(term{op: n.String(), sort: intSort, number: n})
}

func (b *terms) int(n int) *term { return b.bigInt(big.NewInt(int64(n))) }

func (b *terms) not(t *term) *term {
	switch {
	case t.kind == literalTerm:
		return b.bool(t == b.false)
	case t.is("not"):
		return t.args[0]
	}
	return b.operator("not", boolSort, t)
}

func (b *terms) and(list ...*term) *term { return b.connect("and", b.true, list) }
func (b *terms) or(list ...*term) *term  { return b.connect("or", b.false, list) }

func (b *terms) implies(p, q *term) *term { return b.or(b.not(p), q) }

// connect returns a conjunction or a disjunction. unit is the operand that has no effect.
func (b *terms) connect(op string, unit *term, list []*term) *term {
	var kept []*term
	for _, t := range list {
		opposite := func(u *term) bool { return t.is("not") && t.args[0] == u || u.is("not") && u.args[0] == t }
		switch {
		case t == unit || slices.Contains(kept, t):
		case t.kind == literalTerm || slices.ContainsFunc(kept, opposite):
			return b.not(unit)
		default:
			kept = append(kept, t)
		}
	}
	switch len(kept) {
	case 0:
		return unit
	case 1:
		return kept[0]
	}
	return b.operator(op, boolSort, kept...)
}

func (b *terms) ite(cond, yes, no *term) *term {
	switch {
	case cond == b.true || yes == no:
		return yes
	case cond == b.false:
		return no
	case cond.is("not"):
		return b.ite(cond.args[0], no, yes)
	case yes.is("ite") && yes.args[0] == cond:
		return b.ite(cond, yes.args[1], no)
	case no.is("ite") && no.args[0] == cond:
		return b.ite(cond, yes, no.args[2])
	case cond.is("=") && slices.Contains(cond.args, yes) && slices.Contains(cond.args, no):
		return no
	case yes == b.true:
		return b.or(cond, no)
	case yes == b.false:
		return b.and(b.not(cond), no)
	case no == b.true:
		return b.implies(cond, yes)
	case no == b.false:
		return b.and(cond, yes)
	case yes.sort.isStruct && (yes.kind == constructorTerm || no.kind == constructorTerm):
		// Joining each field separately keeps the terms of those that did not change.
		c := yes.sort.constructors[0]
		fields := make([]*term, len(c.fields))
		for i := range fields {
			fields[i] = b.ite(cond, b.field(c, i, yes), b.field(c, i, no))
		}
		return b.construct(c, fields...)
	}
	return b.operator("ite", yes.sort, cond, yes, no)
}

// offset splits an integer into a term, which may be nil, and a constant that is added to it.
func offset(t *term) (*term, *big.Int) {
	switch {
	case t.number != nil:
		return nil, t.number
	case t.is("+") && t.args[1].number != nil:
		return t.args[0], t.args[1].number
	}
	return t, new(big.Int)
}

func (b *terms) equal(p, q *term) *term {
	if p == q {
		return b.true
	}
	if p.id > q.id {
		p, q = q, p
	}
	pBase, pOffset := offset(p)
	qBase, qOffset := offset(q)
	switch {
	case pBase == qBase:
		return b.bool(pOffset.Cmp(qOffset) == 0)
	case p.kind == literalTerm && p.sort == boolSort:
		return b.ite(q, p, b.not(p))
	case p.number != nil && q.choosesNumber():
		return b.ite(q.args[0], b.equal(p, q.args[1]), b.equal(p, q.args[2]))
	case q.number != nil && p.choosesNumber():
		return b.ite(p.args[0], b.equal(q, p.args[1]), b.equal(q, p.args[2]))
	case p.kind == constructorTerm && q.kind == constructorTerm:
		if p.constructor != q.constructor {
			return b.false
		}
		parts := make([]*term, len(p.args))
		for i := range parts {
			parts[i] = b.equal(p.args[i], q.args[i])
		}
		return b.and(parts...)
	case p.kind == constructorTerm && len(p.args) == 0:
		return b.test(p.constructor, q)
	case q.kind == constructorTerm && len(q.args) == 0:
		return b.test(q.constructor, p)
	}
	return b.operator("=", boolSort, p, q)
}

// choosesNumber reports whether t is a choice of which one alternative is a constant.
func (t *term) choosesNumber() bool {
	return t.is("ite") && (t.args[1].number != nil || t.args[2].number != nil)
}

func (b *terms) less(p, q *term) *term {
	pBase, pOffset := offset(p)
	qBase, qOffset := offset(q)
	if pBase == qBase {
		return b.bool(pOffset.Cmp(qOffset) < 0)
	}
	return b.operator("<", boolSort, p, q)
}

func (b *terms) atMost(p, q *term) *term { return b.not(b.less(q, p)) }

func (b *terms) add(p, q *term) *term {
	if q.number == nil {
		return b.operator("+", intSort, p, q)
	}
	base, n := offset(p)
	sum := b.bigInt(new(big.Int).Add(n, q.number))
	switch {
	case base == nil:
		return sum
	case sum.number.Sign() == 0:
		return base
	}
	return b.operator("+", intSort, base, sum)
}

func (b *terms) subtract(p, q *term) *term {
	if q.number != nil {
		return b.add(p, b.bigInt(new(big.Int).Neg(q.number)))
	}
	return b.operator("-", intSort, p, q)
}

func (b *terms) construct(c *constructor, fields ...*term) *term {
	if c.sort.isStruct && len(fields) > 0 && fields[0].kind == selectorTerm {
		whole := fields[0].args[0]
		unchanged := true
		for i, f := range fields {
			unchanged = unchanged && f.kind == selectorTerm && f.constructor == c && f.field == i && f.args[0] == whole
		}
		if unchanged {
			return whole
		}
	}
	return b.intern(term{kind: constructorTerm, op: c.name, sort: c.sort, constructor: c, args: fields})
}

// field returns the i-th field of t. It is unspecified unless t has the constructor c.
func (b *terms) field(c *constructor, i int, t *term) *term {
	if t.kind == constructorTerm && t.constructor == c {
		return t.args[i]
	}
	if !t.is("ite") {
		return b.intern(term{kind: selectorTerm, op: selectorName(c, i), sort: c.fields[i], constructor: c, field: i,
			args: []*term{t}})
	}
	key := selection{t, c, i}
	if b.selected[key] == nil {
		switch cond, yes, no := t.args[0], t.args[1], t.args[2]; {
		case b.test(c, yes) == b.false:
			b.selected[key] = b.field(c, i, no)
		case b.test(c, no) == b.false:
			b.selected[key] = b.field(c, i, yes)
		default:
			b.selected[key] = b.ite(cond, b.field(c, i, yes), b.field(c, i, no))
		}
	}
	return b.selected[key]
}

func selectorName(c *constructor, i int) string { return c.name + "." + strconv.Itoa(i) }

// test returns the condition that t has the constructor c.
func (b *terms) test(c *constructor, t *term) *term {
	switch {
	case c.sort.isStruct:
		return b.true
	case t.kind == constructorTerm:
		return b.bool(t.constructor == c)
	case !t.is("ite"):
		return b.intern(term{kind: testerTerm, op: c.name, sort: boolSort, constructor: c, args: []*term{t}})
	}
	key := selection{t, c, -1}
	if b.selected[key] == nil {
		b.selected[key] = b.ite(t.args[0], b.test(c, t.args[1]), b.test(c, t.args[2]))
	}
	return b.selected[key]
}

// inRange returns the condition that t, or each field of it, is in the range of the sort s.
func (b *terms) inRange(t *term, s *sort) *term {
	var parts []*term
	if s.min != nil {
		parts = append(parts, b.atMost(b.bigInt(s.min), t))
	}
	if s.max != nil {
		parts = append(parts, b.atMost(t, b.bigInt(s.max)))
	}
	if s.isStruct {
		for i, f := range s.constructors[0].fields {
			parts = append(parts, b.inRange(b.field(s.constructors[0], i, t), f))
		}
	}
	return b.and(parts...)
}

// substitute replaces the free variables of a term without quantifiers. done maps each variable to
// its replacement, and collects the other results.
func (b *terms) substitute(t *term, done map[*term]*term) *term {
	if t.free == 0 {
		return t
	}
	if result := done[t]; result != nil {
		return result
	}
	args := make([]*term, len(t.args))
	for i, a := range t.args {
		args[i] = b.substitute(a, done)
	}
	switch {
	case t.kind == constructorTerm:
		done[t] = b.construct(t.constructor, args...)
	case t.kind == selectorTerm:
		done[t] = b.field(t.constructor, t.field, args[0])
	case t.is("ite"):
		done[t] = b.ite(args[0], args[1], args[2])
	case t.is("="):
		done[t] = b.equal(args[0], args[1])
	case t.is("not"):
		done[t] = b.not(args[0])
	case t.is("and"):
		done[t] = b.and(args...)
	case t.is("or"):
		done[t] = b.or(args...)
	default:
		done[t] = b.intern(term{kind: t.kind, op: t.op, sort: t.sort, constructor: t.constructor, args: args})
	}
	return done[t]
}

// A slice is a length with an infinite array. Its operations are symbols, whose meaning length and
// at supply, except that the elements of insert and of a part that starts after 0 need an axiom.

func (b *terms) sliceOp(op string, slice *term, args ...*term) *term {
	return b.symbol(op+"/"+slice.sort.name, slice.sort, append([]*term{slice}, args...)...)
}

func (b *terms) emptySlice(s *sort) *term { return b.symbol("empty/"+s.name, s) }

func (t *term) isSliceOp(op string) bool { return t.kind == symbolTerm && t.op == op+"/"+t.sort.name }

func (b *terms) length(s *term) *term {
	switch {
	case s.is("ite"):
		key := selection{from: s}
		if b.selected[key] == nil {
			b.selected[key] = b.ite(s.args[0], b.length(s.args[1]), b.length(s.args[2]))
		}
		return b.selected[key]
	case s.isSliceOp("empty"):
		return b.int(0)
	case s.isSliceOp("append"), s.isSliceOp("insert"):
		return b.add(b.length(s.args[0]), b.int(1))
	case s.isSliceOp("set"), s.isSliceOp("sort"), s.isSliceOp("overwrite"):
		return b.length(s.args[0])
	case s.isSliceOp("repeat"):
		return b.ite(b.less(s.args[2], b.int(0)), b.int(0), s.args[2])
	case s.isSliceOp("concat"):
		return b.add(b.length(s.args[0]), b.length(s.args[1]))
	case s.isSliceOp("delete"):
		rest := b.subtract(b.length(s.args[0]), b.subtract(s.args[2], s.args[1]))
		return b.ite(b.less(rest, b.int(0)), b.int(0), rest)
	case s.isSliceOp("part"):
		return b.ite(b.less(s.args[2], s.args[1]), b.int(0), b.subtract(s.args[2], s.args[1]))
	}
	return b.symbol("len/"+s.sort.name, naturalSort, s)
}

func (b *terms) at(s, i *term) *term {
	switch {
	case s.is("ite"):
		key := selection{from: s, field: 1 + i.id}
		if b.selected[key] == nil {
			b.selected[key] = b.ite(s.args[0], b.at(s.args[1], i), b.at(s.args[2], i))
		}
		return b.selected[key]
	case s.isSliceOp("append"):
		return b.ite(b.equal(i, b.length(s.args[0])), s.args[1], b.at(s.args[0], i))
	case s.isSliceOp("repeat"):
		return s.args[1]
	case s.isSliceOp("concat"):
		n := b.length(s.args[0])
		return b.ite(b.less(i, n), b.at(s.args[0], i), b.at(s.args[1], b.subtract(i, n)))
	case s.isSliceOp("overwrite"):
		k := b.subtract(i, s.args[2])
		return b.ite(b.and(b.atMost(b.int(0), k), b.less(k, s.args[3])), b.at(s.args[1], k), b.at(s.args[0], i))
	case s.isSliceOp("set"):
		return b.ite(b.equal(i, s.args[1]), s.args[2], b.at(s.args[0], i))
	case s.isSliceOp("part") && s.args[1] == b.int(0):
		return b.at(s.args[0], i)
	}
	return b.symbol("at/"+s.sort.name, s.sort.element, s, i)
}

// elements returns the axiom for the elements of a slice, as an element and its value, or nil.
func (b *terms) elements(s *term) (element, value *term) {
	i := b.variable(0, intSort)
	switch {
	case s.isSliceOp("insert"):
		from, place := s.args[0], s.args[1]
		later := b.ite(b.equal(i, place), s.args[2], b.at(from, b.add(i, b.int(-1))))
		return b.at(s, i), b.ite(b.less(i, place), b.at(from, i), later)
	case s.isSliceOp("delete"):
		later := b.at(s.args[0], b.add(i, b.subtract(s.args[2], s.args[1])))
		return b.at(s, i), b.ite(b.less(i, s.args[1]), b.at(s.args[0], i), later)
	case s.isSliceOp("part") && s.args[1] != b.int(0):
		return b.at(s, i), b.at(s.args[0], b.add(s.args[1], i))
	}
	return nil, nil
}
