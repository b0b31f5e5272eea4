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
//	integers                     Int; see arithmetic.go
//	strings, functions, error    Int, of which only equality is known. "" and nil are 0
//	structs                      datatypes
//	interfaces of the package    datatypes, with an alternative for each type that implements them
//	pointers to an object type   Int. Each field is a function of that number, and nil is 0
//	other pointers               a place, or else nil or a value that cannot be assigned to
//	slices, abstract types       uninterpreted sorts

// Each interface has these alternatives, and then one for each of its dynamic types.
const (
	nilAlternative     = iota
	foreignAlternative // a type of another package, whose methods are unknown
	firstDynamicType
)

// The alternatives of a pointer that is neither an object nor a place.
const (
	nilPointer = iota
	somePointer
)

type typeSort struct {
	typ  types.Type
	sort *sort
}

func (x *executor) isObjectPointer(t types.Type) bool {
	return isPointer(t) && x.marked("object", pointee(t))
}

func (x *executor) sortOf(t types.Type) *sort {
	if s := x.sorts[t]; s != nil {
		return s
	}
	if slice, ok := t.Underlying().(*types.Slice); ok && t != slice && !x.marked("abstract", t) {
		return x.sortOf(slice)
	}
	i := slices.IndexFunc(x.sortList, func(known typeSort) bool { return types.Identical(known.typ, t) })
	if i < 0 {
		s := x.newSort(types.Unalias(t))
		i, x.sortList = len(x.sortList), append(x.sortList, typeSort{t, s})
	}
	x.sorts[t] = x.sortList[i].sort
	return x.sorts[t]
}

// sortName returns a new name that resembles a type.
func (x *executor) sortName(t types.Type) string {
	name := strings.Map(func(r rune) rune {
		if r < 128 && (r == '*' || r >= '0' && r <= '9' || r|0x20 >= 'a' && r|0x20 <= 'z') {
			return r
		}
		return '_'
	}, x.typeString(t))
	if x.sortNames[name]++; x.sortNames[name] > 1 {
		name += fmt.Sprint("~", x.sortNames[name])
	}
	return "go." + name
}

func (p *program) typeString(t types.Type) string {
	return types.TypeString(t, types.RelativeTo(p.pkg))
}

func (x *executor) newSort(t types.Type) *sort {
	x.require(!x.marked("object", t), "a copy of the object %s; use a pointer", t)
	if x.marked("abstract", t) {
		return &sort{name: x.sortName(t)}
	}
	if kind, ok := x.integerKind(t); ok {
		return kind.sort()
	}
	switch u := t.Underlying().(type) {
	case *types.Basic:
		if u.Info()&types.IsBoolean != 0 {
			return boolSort
		}
		if u.Info()&types.IsString != 0 {
			return intSort
		}
	case *types.Signature:
		return intSort
	case *types.Pointer:
		if x.isObjectPointer(t) {
			return intSort
		}
		s := &sort{name: x.sortName(t)}
		s.addConstructor("nil")
		s.addConstructor("some", x.sortOf(u.Elem()))
		return s
	case *types.Struct:
		s := &sort{name: x.sortName(t), isStruct: true}
		var fields []*sort
		for f := range u.Fields() {
			fields = append(fields, x.sortOf(f.Type()))
		}
		s.addConstructor("new", fields...)
		return s
	case *types.Slice:
		return &sort{name: x.sortName(t), element: x.sortOf(u.Elem())}
	case *types.Interface:
		return x.interfaceSort(t)
	}
	return &sort{name: x.sortName(t)} // such as a map, on which no operation is modeled
}

func (s *sort) addConstructor(name string, fields ...*sort) {
	s.constructors = append(s.constructors, &constructor{name: s.name + "." + name, sort: s, fields: fields})
}

func (x *executor) interfaceSort(t types.Type) *sort {
	if !x.isOwnInterface(t) {
		return intSort
	}
	s := &sort{name: x.sortName(t)}
	s.addConstructor("nil")
	s.addConstructor("foreign", intSort)
	for _, dynamic := range x.dynamicTypes(t) {
		s.addConstructor(typeName(pointee(dynamic)), x.sortOf(dynamic))
	}
	return s
}

// isOwnInterface reports whether t is an interface of the package, or of the protocol.
func (x *executor) isOwnInterface(t types.Type) bool {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || !types.IsInterface(t) {
		return false
	}
	pkg := named.Obj().Pkg()
	return pkg == x.pkg || pkg != nil && strings.HasSuffix(pkg.Path(), Protocol)
}

// dynamicTypes returns the structs and objects of an interface's package that implement it. It
// leaves out wrappers that embed an interface; storing one in an interface is an error.
func (x *executor) dynamicTypes(iface types.Type) []types.Type {
	if list, ok := x.implementers.Load(iface); ok {
		return list.([]types.Type)
	}
	var list []types.Type
	scope := types.Unalias(iface).(*types.Named).Obj().Pkg().Scope()
	for _, name := range scope.Names() {
		o, isType := scope.Lookup(name).(*types.TypeName)
		if !isType || o.IsAlias() || o.Type().(*types.Named).TypeParams() != nil {
			continue
		}
		t := o.Type()
		s, isStruct := t.Underlying().(*types.Struct)
		wraps := func(f *types.Var) bool { return f.Embedded() && types.IsInterface(f.Type()) }
		if !isStruct || slices.ContainsFunc(slices.Collect(s.Fields()), wraps) {
			continue
		}
		if x.marked("object", t) {
			t = types.NewPointer(t)
		}
		if types.Implements(t, iface.Underlying().(*types.Interface)) {
			list = append(list, t)
		}
	}
	x.implementers.Store(iface, list)
	return list
}

// alternative returns the constructor of an interface for a dynamic type.
func (x *executor) alternative(iface, dynamic types.Type) *constructor {
	i := -1
	if x.isOwnInterface(iface) {
		i = slices.IndexFunc(x.dynamicTypes(iface), func(t types.Type) bool { return types.Identical(t, dynamic) })
	}
	x.require(i >= 0, "a %s in a %s; use a struct and an interface of this package", dynamic, iface)
	return x.sortOf(iface).constructors[firstDynamicType+i]
}

// structOf returns the fields of t, unless it is abstract or no struct.
func (x *executor) structOf(t types.Type) *types.Struct {
	if s, ok := t.Underlying().(*types.Struct); ok && !x.marked("abstract", t) {
		return s
	}
	return nil
}

func (x *executor) zero(t types.Type) value {
	v := value{typ: t}
	switch s := x.sortOf(t); {
	case s.isStruct:
		return x.newStruct(t, func(i int) value { return x.zero(x.structOf(t).Field(i).Type()) })
	case s == boolSort:
		v.term = x.false
	case s.name == "Int":
		v.term = x.bigInt(new(big.Int))
	case s.constructors != nil:
		v.term = x.construct(s.constructors[nilAlternative])
	case s.element != nil:
		v.term, v.array = x.emptySlice(s), array{kind: noArray}
	default:
		x.require(x.marked("abstract", t), "type %s; use integers, structs and slices, or Slots for a map", t)
		v.term = x.symbol("zero/"+s.name, s)
		x.runHooks(hookKey{kind: "model", target: typeName(t) + ".zero"}, typeArgs(t), []value{v})
	}
	return v
}

func (x *executor) newStruct(t types.Type, field func(int) value) value {
	s := x.structOf(t)
	fields := make([]*term, s.NumFields())
	for i := range fields {
		fields[i] = x.share(x.assignable(field(i), s.Field(i).Type()))
	}
	return value{typ: t, term: x.construct(x.sortOf(t).constructors[0], fields...)}
}

// arbitrary returns any value of a type.
func (x *executor) arbitrary(hint string, t types.Type) value {
	x.require(x.bound == 0, "an arbitrary value under a quantifier")
	return value{typ: t, term: x.fresh(strings.Trim(hint, "_")+"_", x.sortOf(t))}
}

// uninterpreted applies an unknown function.
func (x *executor) uninterpreted(name string, result types.Type, args ...value) value {
	list := make([]*term, len(args))
	for i, a := range args {
		list[i] = x.termOf(a)
		name += "/" + list[i].sort.name
	}
	return value{typ: result, term: x.symbol("f."+name, x.sortOf(result), list...)}
}

func typeArgs(t types.Type) []types.Type {
	if named, ok := types.Unalias(pointee(t)).(*types.Named); ok {
		return slices.Collect(named.TypeArgs().Types())
	}
	return nil
}

// instantiate replaces the type parameters in t.
func (x *executor) instantiate(t types.Type, args []types.Type) types.Type {
	if len(args) == 0 {
		return t
	}
	switch t := t.(type) {
	case *types.TypeParam:
		x.require(t.Index() < len(args), "type parameter %s", t)
		return args[t.Index()]
	case *types.Pointer:
		return types.NewPointer(x.instantiate(t.Elem(), args))
	case *types.Slice:
		return types.NewSlice(x.instantiate(t.Elem(), args))
	case *types.Named:
		if own := typeArgs(t); len(own) > 0 {
			for i := range own {
				own[i] = x.instantiate(own[i], args)
			}
			instance, _ := types.Instantiate(x.instances, t.Origin(), own, false) // no error without validation
			return instance
		}
	}
	return t
}

// concrete replaces the type parameters of the running function.
func (x *executor) concrete(t types.Type) types.Type { return x.instantiate(t, x.frame.typeArgs) }
