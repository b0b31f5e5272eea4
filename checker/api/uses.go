package main

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

// A writer accumulates declarations that compile only while each name keeps its type.
type writer struct {
	uses    []string
	commit  string
	imports map[string]string // local package names by import path
}

// qualifier returns the local name of a package. If the name is taken, as "command" is, it prepends
// the parent directory.
func (w *writer) qualifier(p *types.Package) string {
	if w.imports[p.Path()] == "" {
		name := p.Name()
		if slices.Contains(slices.Collect(maps.Values(w.imports)), name) {
			name = path.Base(path.Dir(p.Path())) + name
		}
		w.imports[p.Path()] = name
	}
	return w.imports[p.Path()]
}

func (w *writer) typeString(t types.Type) string { return types.TypeString(t, w.qualifier) }

func (w *writer) printf(format string, args ...any) {
	w.uses = append(w.uses, fmt.Sprintf(format, args...))
}

func (w *writer) usePackage(p *types.Package) {
	scope := p.Scope()
	for _, name := range scope.Names() {
		o := scope.Lookup(name)
		if !o.Exported() {
			continue
		}
		at := w.qualifier(p) + "." + name
		if slices.Contains(exceptions[w.commit], at) {
			continue
		}
		switch o := o.(type) {
		case *types.Const, *types.Var:
			w.useValue(at, o.Type())
		case *types.Func:
			w.useFunc(at, o.Signature())
		case *types.TypeName:
			w.useType(at, o.Type())
		}
	}
}

// useValue assigns a value to a variable of its type, if other packages can name that type.
func (w *writer) useValue(at string, t types.Type) {
	if b, ok := t.(*types.Basic); ok && b.Info()&types.IsUntyped != 0 || unnameable(t) {
		w.printf("var _ = %s", at)
		return
	}
	w.printf("var _ %s = %s", w.typeString(t), at)
}

// useFunc uses a function, instantiated with int if it is generic.
func (w *writer) useFunc(at string, s *types.Signature) {
	if n := s.TypeParams().Len(); n > 0 {
		instance, err := types.Instantiate(nil, s, slices.Repeat([]types.Type{types.Typ[types.Int]}, n), true)
		if err != nil {
			return // Only its callers in this module check a function that does not accept int.
		}
		at += "[" + strings.TrimSuffix(strings.Repeat("int, ", n), ", ") + "]"
		s = instance.(*types.Signature)
	}
	w.useValue(at, s)
}

// useType uses a type with its fields and methods.
func (w *writer) useType(at string, t types.Type) {
	if n, ok := types.Unalias(t).(*types.Named); ok && n.TypeParams().Len() > n.TypeArgs().Len() {
		count := n.TypeParams().Len()
		instance, err := types.Instantiate(nil, n, slices.Repeat([]types.Type{types.Typ[types.Int]}, count), true)
		if err != nil {
			return
		}
		at += "[" + strings.TrimSuffix(strings.Repeat("int, ", count), ", ") + "]"
		t = instance
	}
	w.printf("var _ %s", at)
	var fields, values, pointers []types.Object
	holder := at
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			fields = append(fields, f)
			if name := f.Type().String(); strings.HasPrefix(name, "sync.") || strings.HasPrefix(name, "sync/atomic.") {
				holder = "*" + at // vet rejects passing a lock by value.
			}
		}
	}
	if i, ok := t.Underlying().(*types.Interface); ok {
		if !unnameable(i) && i.IsMethodSet() {
			// A type with these methods must still implement the interface.
			w.printf("var _ = func(x interface{%s}) %s { return x }", methodList(w, i), at)
		}
		return
	}

	// Method sets also have the methods of an alias's target, and those of embedded fields.
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if f := m.Obj(); ofValue.Lookup(f.Pkg(), f.Name()) != nil {
			values = append(values, f)
		} else {
			pointers = append(pointers, f)
		}
	}
	w.useMembers(holder, fields)
	w.useMembers(holder, values)
	w.useMembers("*"+at, pointers)
}

// useMembers uses fields or methods of a type. Each gets a declaration of its own, so that a
// compile error names the one that changed.
func (w *writer) useMembers(at string, list []types.Object) {
	for _, m := range list {
		name := strings.TrimPrefix(at, "*") + "." + m.Name()
		switch {
		case !m.Exported() || slices.Contains(exceptions[w.commit], name):
		case unnameable(m.Type()):
			w.printf("var _ = func(x %s) any { return x.%s }", at, m.Name())
		default:
			w.printf("var _ = func(x %s) %s { return x.%s }", at, w.typeString(m.Type()), m.Name())
		}
	}
}

func methodList(w *writer, i *types.Interface) string {
	var list []string
	for m := range i.Methods() {
		list = append(list, m.Name()+strings.TrimPrefix(w.typeString(m.Type()), "func"))
	}
	return strings.Join(list, "; ")
}

// unnameable reports whether a type mentions a name that programs outside this module cannot use.
func unnameable(t types.Type) bool {
	text := types.TypeString(t, func(p *types.Package) string { return "§" + p.Path() + "§" })
	parts := strings.Split(text, "§")
	for i := 1; i < len(parts); i += 2 {
		if isInternal(parts[i]) || !token.IsExported(strings.TrimPrefix(parts[i+1], ".")) {
			return true
		}
	}
	if i, ok := t.(*types.Interface); ok {
		for m := range i.Methods() {
			if !m.Exported() {
				return true
			}
		}
	}
	return false
}

func isInternal(importPath string) bool {
	return slices.Contains(strings.Split(importPath, "/"), "internal")
}
