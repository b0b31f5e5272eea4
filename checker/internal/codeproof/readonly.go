package codeproof

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// This file recognizes the functions that need no theorem, because they evidently change nothing.
// It must see all code that such a function may run, including what the library calls back.

// readOnlyCalls are the functions of Go and of its library that change no argument. They may
// call a function that they are given, or one of formatMethods. slices.Compact is not among them.
var readOnlyCalls = []string{"len", "min", "max", "panic", "fmt.Sprint", "fmt.Sprintf", "fmt.Errorf", "strconv.Itoa",
	"strconv.FormatUint", "slices.Clone", "slices.Contains", "slices.IsSorted", "slices.BinarySearchFunc",
	"sort.Search", "cmp.Compare"}

// formatMethods are the methods that package fmt calls. Neither its models nor isReadOnly follow
// those calls, so classify requires these methods to be read-only even if a theorem executes them.
var formatMethods = []string{"String", "GoString", "Error", "Format"}

func isFormatMethod(f *function) bool {
	return f.decl.Recv != nil && slices.Contains(formatMethods, f.decl.Name.Name)
}

// isReadOnly reports whether a function evidently assigns only to its own variables. running lists
// the functions that are being examined.
func (p *program) isReadOnly(f *function, running []*function) bool {
	if slices.Contains(running, f) {
		return true
	}
	running = append(slices.Clip(running), f)
	if s := p.specs[f.name]; s != nil && s.kind == "trusted" {
		return !s.modifies
	}
	for n := range ast.Preorder(f.decl.Body) {
		ok := true
		switch n := n.(type) {
		case *ast.AssignStmt:
			ok = all(n.Lhs, p.isLocal)
		case *ast.IncDecStmt:
			ok = p.isLocal(n.X)
		case *ast.RangeStmt:
			ok = n.Tok != token.ASSIGN && !mayBeFunction(p.info.TypeOf(n.X))
		case *ast.GoStmt, *ast.SendStmt:
			ok = false
		case *ast.CallExpr:
			ok = p.isReadOnlyCall(n, f)
		}
		if !ok {
			return false
		}
	}
	return all(p.callees(f), func(callee *function) bool { return p.isReadOnly(callee, running) })
}

// isLocal reports whether e is a local variable, or a field of one that is not a pointer.
func (p *program) isLocal(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		o := p.info.ObjectOf(e)
		return o == nil || o.Parent() != p.pkg.Scope()
	case *ast.SelectorExpr:
		sel := p.info.Selections[e]
		return sel != nil && !sel.Indirect() && p.isLocal(e.X)
	}
	return false
}

func (p *program) isReadOnlyCall(e *ast.CallExpr, in *function) bool {
	if p.info.Types[e.Fun].IsType() {
		return true
	}
	switch o := p.info.Uses[nameIn(ast.Unparen(e.Fun))].(type) {
	case *types.Builtin:
		return slices.Contains(readOnlyCalls, o.Name()) || o.Name() == "append" && p.onlyGrows(e.Args[0], in)
	case *types.Func:
		return (p.declarationOf(o) != nil || slices.Contains(readOnlyCalls, p.nameOf(o))) &&
			all(e.Args, func(arg ast.Expr) bool { return !mayBeFunction(p.info.TypeOf(arg)) || p.isExamined(arg) })
	}
	return false
}

// mayBeFunction reports whether a value of type t may be called, or consists of several results.
func mayBeFunction(t types.Type) bool {
	switch t := t.Underlying().(type) {
	case *types.Signature, *types.Tuple, *types.Union:
		return true
	case *types.Interface: // the constraint of a type parameter
		return slices.ContainsFunc(slices.Collect(t.EmbeddedTypes()), mayBeFunction)
	}
	return false
}

// isExamined reports whether the callback e is a function whose body isReadOnly sees, or one of
// the library that changes nothing.
func (p *program) isExamined(e ast.Expr) bool {
	e = ast.Unparen(e)
	if o, ok := p.info.Uses[nameIn(e)].(*types.Func); ok {
		return p.declarationOf(o) != nil || p.nameOf(o) == "cmp.Compare" || p.nameOf(o) == "strings.Compare"
	}
	_, isLiteral := e.(*ast.FuncLit)
	return isLiteral
}

// onlyGrows reports whether e is a variable that starts as nil and is only appended to, so that its
// array is the function's own.
func (p *program) onlyGrows(e ast.Expr, in *function) bool {
	id, ok := e.(*ast.Ident)
	if !ok {
		return false
	}
	isVariable := func(e ast.Expr) bool {
		other, ok := ast.Unparen(e).(*ast.Ident)
		return ok && p.info.ObjectOf(other) == p.info.ObjectOf(id)
	}
	declared := false
	for n := range ast.Preorder(in.decl.Body) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			declared = declared || n.Values == nil &&
				slices.ContainsFunc(n.Names, func(id *ast.Ident) bool { return isVariable(id) })
		case *ast.AssignStmt:
			call, _ := n.Rhs[0].(*ast.CallExpr)
			grows := len(n.Lhs) == 1 && call != nil && p.source(call.Fun) == "append" && isVariable(call.Args[0])
			if slices.ContainsFunc(n.Lhs, isVariable) && !grows {
				return false
			}
		}
	}
	return declared
}
