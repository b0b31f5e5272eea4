package codeproof

import (
	"fmt"
	"go/types"
	"math/big"
	"slices"
	"strings"
)

// This file maps Go types to sorts:
//
//	integers                  Int. Narrow types wrap around; 64-bit ones are assumed not to overflow
//	strings                   Int, of which only equality is known
//	structs                   datatypes
//	pointers to object_T      Int; each field of T is a function of that number, and nil is 0
//	other pointers            a place, or a datatype with a value that cannot be assigned
//	slices, abstract_T, rest  uninterpreted sorts

func app(f string, args ...string) string {
	if len(args) == 0 {
		return f
	}
	return "(" + f + " " + strings.Join(args, " ") + ")"
}

func connect(op, unit, zero string, terms []string) string {
	terms = slices.DeleteFunc(slices.Clone(terms), func(t string) bool { return t == unit })
	switch {
	case slices.Contains(terms, zero):
		return zero
	case len(terms) == 0:
		return unit
	case len(terms) == 1:
		return terms[0]
	}
	return app(op, terms...)
}

func and(terms ...string) string { return connect("and", "true", "false", terms) }
func or(terms ...string) string  { return connect("or", "false", "true", terms) }
func implies(a, b string) string { return or(not(a), b) }

func not(t string) string {
	switch {
	case t == "true":
		return "false"
	case t == "false":
		return "true"
	case strings.HasPrefix(t, "(not "):
		return t[len("(not ") : len(t)-1]
	}
	return app("not", t)
}

func isNumeral(t string) bool { return t[0] >= '0' && t[0] <= '9' }

func eq(a, b string) string {
	if a == b || isNumeral(a) && isNumeral(b) {
		return fmt.Sprint(a == b)
	}
	return app("=", a, b)
}

func ite(c, a, b string) string {
	switch {
	case a == b || c == "true":
		return a
	case c == "false":
		return b
	}
	return app("ite", c, a, b)
}

// declare adds a declaration, once.
func (x *executor) declare(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !x.declared[line] {
		x.declared[line], x.header = true, append(x.header, line)
	}
}

// emit adds a line to the script, unless that has one with the same key, and returns its index.
func (x *executor) emit(key string, line func(index int) string) int {
	i, ok := x.find(key)
	if !ok {
		i = len(x.script)
		x.lineOf[key], x.script = i, append(x.script, scriptLine{key, line(i)})
	}
	return i
}

func (x *executor) find(key string) (int, bool) {
	i, ok := x.lineOf[key]
	return i, ok && i < len(x.script) && x.script[i].key == key
}

// define names a function. Equal definitions get one name, so an unchanged fact is recognized.
func (x *executor) define(params, sort, body string) string {
	key := fmt.Sprintf("(%s) %s %s", params, sort, body)
	return fmt.Sprint("t!", x.emit(key, func(i int) string {
		if params == "" { // z3 takes exponential time to expand nested macros
			return fmt.Sprintf("(declare-const t!%d %s) (assert (= t!%[1]d %[3]s))", i, sort, body)
		}
		return fmt.Sprintf("(define-fun t!%d %s)", i, key)
	}))
}

// abbreviate names a long term.
func (x *executor) abbreviate(term, sort string) string {
	if len(term) < 40 || x.bound > 0 {
		return term
	}
	return x.define("", sort, term)
}

// unknown declares a new function.
func (x *executor) unknown(hint string, args []string, sort string) string {
	x.require(x.bound == 0, "an arbitrary value under a quantifier")
	name := fmt.Sprintf("%s!%d", hint, len(x.script))
	x.script = append(x.script, scriptLine{text: fmt.Sprintf("(declare-fun %s (%s) %s)", name, strings.Join(args, " "), sort)})
	return name
}

// arbitrary returns any value of a type.
func (x *executor) arbitrary(hint string, t types.Type) value {
	return x.typed(x.unknown(hint, nil, x.sort(t)), t)
}

// typed returns a term as a value, which is in the range of its type.
func (x *executor) typed(term string, t types.Type) value {
	if x.bound == 0 {
		term = x.abbreviate(term, x.sort(t))
		x.fact(x.inRange(term, t)) // on every path
	}
	return value{term: term, typ: t}
}

// uninterpreted applies an unknown function.
func (x *executor) uninterpreted(name string, result types.Type, args ...value) value {
	var sorts, terms []string
	for _, a := range args {
		sorts, terms = append(sorts, x.sort(a.typ)), append(terms, x.termOf(a))
	}
	if len(args) > 0 {
		name += "/" + sorts[0]
	}
	x.declare("(declare-fun %s (%s) %s)", name, strings.Join(sorts, " "), x.sort(result))
	return x.typed(app(name, terms...), result)
}

var sortName = strings.NewReplacer("paxos.", "", "[", "<", "]", ">", " ", "", "{", "<", "}", ">", "(", "<", ")", ">", ",", "_", ";", "_")

func (x *executor) sort(t types.Type) string {
	t = types.Unalias(t)
	if sort, ok := x.sorts[t]; ok {
		return sort
	}
	sort := x.newSort(t)
	x.sorts[t] = sort
	return sort
}

func (x *executor) newSort(t types.Type) string {
	name := "go." + sortName.Replace(t.String())
	x.require(!x.marked("object", t), "a copy of the object %s", t)
	if !x.marked("abstract", t) {
		switch u := t.Underlying().(type) {
		case *types.Basic:
			if u.Info()&types.IsBoolean != 0 {
				return "Bool"
			}
			x.require(u.Info()&(types.IsInteger|types.IsString) != 0, "type %s", t)
			return "Int"
		case *types.Pointer:
			if x.marked("object", u.Elem()) {
				return "Int"
			}
			x.declare("(declare-datatypes ((%s 0)) (((new.%[1]s (%[1]s.ok Bool) (%[1]s.value %s)))))", name, x.sort(u.Elem()))
			return name
		case *types.Struct:
			fields := ""
			for f := range u.Fields() {
				fields += fmt.Sprintf(" (%s.%s %s)", name, f.Name(), x.sort(f.Type()))
			}
			x.declare("(declare-datatypes ((%s 0)) (((new.%[1]s%s))))", name, fields)
			return name
		case *types.Slice:
			name = "go." + sortName.Replace(u.String())
		}
	}
	x.declare("(declare-sort %s 0)", name)
	return name
}

// structOf returns the fields of t, unless it is abstract or no struct.
func (x *executor) structOf(t types.Type) *types.Struct {
	if s, ok := t.Underlying().(*types.Struct); ok && !x.marked("abstract", t) {
		return s
	}
	return nil
}

// integer returns the modulus of an integer type, or nil.
func (x *executor) integer(t types.Type) (modulus *big.Int, unsigned bool) {
	b, ok := t.Underlying().(*types.Basic)
	if !ok || b.Info()&types.IsInteger == 0 || x.marked("abstract", t) {
		return nil, false
	}
	size := types.SizesFor("gc", "amd64").Sizeof(types.Default(b))
	return new(big.Int).Lsh(big.NewInt(1), uint(8*size)), b.Info()&types.IsUnsigned != 0
}

func isNarrow(modulus *big.Int) bool { return modulus.BitLen() <= 64 }

func (x *executor) inRange(term string, t types.Type) string {
	if modulus, unsigned := x.integer(t); unsigned && isNarrow(modulus) {
		return and(app("<=", "0", term), app("<", term, modulus.String()))
	} else if unsigned {
		return app("<=", "0", term)
	}
	if isPointer(t) && x.marked("object", pointee(t)) {
		return app("<", term, x.load(nextObject).term)
	}
	var parts []string
	if s := x.structOf(t); s != nil {
		for f := range s.Fields() {
			parts = append(parts, x.inRange(app(x.sort(t)+"."+f.Name(), term), f.Type()))
		}
	}
	return and(parts...)
}

func (x *executor) zero(t types.Type) value {
	sort := x.sort(t)
	if s := x.structOf(t); s != nil {
		return x.construct(t, func(i int) value { return x.zero(s.Field(i).Type()) })
	}
	switch {
	case sort == "Bool":
		return value{term: "false", typ: t}
	case sort == "Int":
		return value{term: "0", typ: t}
	case isPointer(t):
		return value{term: app("new."+sort, "false", x.zero(pointee(t)).term), typ: t}
	}
	v := x.uninterpreted("zero."+sort, t)
	if _, ok := t.Underlying().(*types.Slice); ok && x.bound == 0 {
		x.assume(eq(x.length(v).term, "0"))
	}
	x.contract(x.funcs["post_"+typeName(t)+"_zero"], typeArgs(t), []value{v})
	return v
}

func (x *executor) construct(t types.Type, field func(int) value) value {
	var terms []string
	for i := range x.structOf(t).NumFields() {
		terms = append(terms, x.termOf(x.assignable(field(i), x.structOf(t).Field(i).Type())))
	}
	return value{term: app("new."+x.sort(t), terms...), typ: t}
}

func (x *executor) length(v value) value {
	n := x.uninterpreted("len", types.Typ[types.Uint], v)
	return value{term: n.term, typ: types.Typ[types.Int]}
}

func typeArgs(t types.Type) []types.Type {
	if named, ok := types.Unalias(pointee(t)).(*types.Named); ok {
		return slices.Collect(named.TypeArgs().Types())
	}
	return nil
}

// concrete replaces the type parameters of the running function.
func (x *executor) concrete(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.TypeParam:
		x.require(t.Index() < len(x.frame.typeArgs), "type parameter %s", t)
		return x.frame.typeArgs[t.Index()]
	case *types.Pointer:
		return types.NewPointer(x.concrete(t.Elem()))
	case *types.Slice:
		return types.NewSlice(x.concrete(t.Elem()))
	case *types.Named:
		if args := typeArgs(t); len(args) > 0 {
			for i := range args {
				args[i] = x.concrete(args[i])
			}
			instance, _ := types.Instantiate(x.instances, t.Origin(), args, false)
			return instance
		}
	}
	return t
}
