package codeproof

import (
	"go/ast"
	"go/types"
)

const inPlaceRule = "append, slices.Insert or slices.Delete, except in the form s = f(s, ...)"

// builtinName returns the name of the function that a call names, if it is built into Go or is one
// of package slices.
func (x *executor) builtinName(e *ast.CallExpr) string {
	switch o := x.info.Uses[nameIn(ast.Unparen(e.Fun))].(type) {
	case *types.Builtin:
		return o.Name()
	case *types.Func:
		if o.Pkg() != nil && o.Pkg().Path() == "slices" {
			return "slices." + o.Name()
		}
	}
	return ""
}

// builtin executes a built-in function, or one that modifies or copies a slice.
func (x *executor) builtin(e *ast.CallExpr) (v value, ok bool) {
	switch name := x.builtinName(e); name {
	case "len":
		v = x.lengthOf(x.eval(e.Args[0]))
	case "min", "max":
		args := x.evalAll(e.Args)
		v = x.assignable(args[0], x.typeOf(e))
		for _, a := range args[1:] {
			if name == "min" {
				v.term = x.ite(x.lessValue(a, v), a.term, v.term)
			} else {
				v.term = x.ite(x.lessValue(v, a), a.term, v.term)
			}
		}
	case "panic":
		x.eval(e.Args[0])
		x.endPath()
	case "slices.Clone":
		v = x.eval(e.Args[0])
		v.array = array{kind: freshArray}
	case "clear", "slices.Sort":
		p, op := x.lvalue(e.Args[0]), "sort"
		if name == "clear" {
			op = "clear"
		}
		x.require(isSlice(p.typ), "%s", x.source(e))
		changed := x.sliceOp(op, x.termOf(p.get()))
		p.set(value{typ: p.typ, term: changed, array: x.modify(p)})
	case "append", "slices.Insert", "slices.Delete":
		x.require(x.ghost, inPlaceRule)
		v = x.editInPlace(e, x.lvalue(e.Args[0]))
	default:
		_, isBuiltin := x.info.Uses[nameIn(ast.Unparen(e.Fun))].(*types.Builtin)
		x.require(!isBuiltin, "the built-in function %s", name)
		return value{}, false
	}
	return v, true
}

func (x *executor) editsInPlace(e *ast.CallExpr) bool {
	name := x.builtinName(e)
	return name == "append" || name == "slices.Insert" || name == "slices.Delete"
}

// editInPlace executes a call that may reuse the array of its first argument, which is in p.
func (x *executor) editInPlace(e *ast.CallExpr, p place) value {
	slice, args := x.termOf(x.operand(p)), x.evalAll(e.Args[1:])
	element := func(v value) *term { return x.share(x.assignable(v, p.typ.Underlying().(*types.Slice).Elem())) }
	switch name := x.builtinName(e); {
	case name == "append" && e.Ellipsis.IsValid():
		x.require(isSlice(args[0].typ), "%s", x.source(e))
		slice = x.sliceOp("concat", slice, x.termOf(args[0]))
	case name == "append":
		for _, a := range args {
			slice = x.sliceOp("append", slice, element(a))
		}
	case name == "slices.Insert":
		x.require(len(args) == 2 && !e.Ellipsis.IsValid(), "inserting several elements")
		x.checkAscending("An index must be in range.", args[0].term, x.length(slice))
		slice = x.sliceOp("insert", slice, args[0].term, element(args[1]))
	default:
		x.checkAscending("The bounds of a slice must be in range.", args[0].term, args[1].term, x.length(slice))
		slice = x.sliceOp("delete", slice, args[0].term, args[1].term)
	}
	return value{typ: p.typ, term: slice, array: x.modify(p)}
}
