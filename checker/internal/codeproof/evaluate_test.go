package codeproof

import (
	"maps"
	"math/big"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
)

// An evaluator computes the values of terms: a bool, a *big.Int, a record, a []any for a slice, a
// slotMap or a paxos.Addresses. It gives the trusted functions their intended meaning.
type evaluator struct {
	x      *executor
	values map[*term]any
}

type record struct {
	constructor *constructor
	fields      []any
}

type slotMap map[int64]any

func small(v any) int64 { return v.(*big.Int).Int64() }

// zeroOf is the value of whatever is unspecified.
func zeroOf(s *sort) any {
	switch {
	case s == boolSort:
		return false
	case s.name == "Int":
		return new(big.Int)
	case s.element != nil:
		return []any{}
	case s.name == "go.Addresses":
		return paxos.Addresses(0)
	case s.constructors == nil:
		return slotMap{}
	}
	r := record{constructor: s.constructors[0]}
	for _, f := range r.constructor.fields {
		r.fields = append(r.fields, zeroOf(f))
	}
	return r
}

func equalValues(a, b any) bool {
	switch a := a.(type) {
	case *big.Int:
		return a.Cmp(b.(*big.Int)) == 0
	case record:
		return a.constructor == b.(record).constructor && equalValues(a.fields, b.(record).fields)
	case []any:
		return slices.EqualFunc(a, b.([]any), equalValues)
	case slotMap:
		return maps.EqualFunc(a, b.(slotMap), equalValues)
	}
	return a == b
}

func (e *evaluator) holds(t *term) bool { return e.eval(t).(bool) }

func (e *evaluator) eval(t *term) any {
	v, ok := e.values[t]
	if !ok {
		if v = e.compute(t); t.free == 0 {
			e.values[t] = v
		}
	}
	return v
}

func (e *evaluator) compute(t *term) any {
	switch {
	case t.number != nil:
		return t.number
	case t.kind == literalTerm:
		return t.op == "true"
	case t.is("and"):
		return all(t.args, e.holds)
	case t.is("or"):
		return slices.ContainsFunc(t.args, e.holds)
	case t.is("ite") && e.holds(t.args[0]):
		return e.eval(t.args[1])
	case t.is("ite"):
		return e.eval(t.args[2])
	case t.kind == quantifierTerm: // the code has only exists, over the indexes of a short slice
		for i := range int64(64) {
			if e.values[t.args[0]] = big.NewInt(i); e.holds(t.args[1]) {
				return true
			}
		}
		return false
	}
	args := make([]any, len(t.args))
	for i, a := range t.args {
		args[i] = e.eval(a)
	}
	switch t.kind {
	case constructorTerm:
		return record{t.constructor, args}
	case testerTerm:
		return args[0].(record).constructor == t.constructor
	case selectorTerm:
		if r := args[0].(record); r.constructor == t.constructor {
			return r.fields[t.field]
		}
		return zeroOf(t.sort)
	case operatorTerm:
		return operate(t.op, args)
	}
	name, _, _ := strings.Cut(t.op, "/")
	if len(args) > 0 {
		switch first := args[0].(type) {
		case []any:
			return onSlice(name, t.sort, first, args[1:])
		case slotMap:
			return onSlots(name, t.sort, first, args[1:])
		case paxos.Addresses:
			return onAddresses(name, first, args[1:])
		}
	}
	return e.onNumbers(name, t.sort, args)
}

func operate(op string, args []any) any {
	switch op {
	case "not":
		return !args[0].(bool)
	case "=":
		return equalValues(args[0], args[1])
	}
	a, b := args[0].(*big.Int), args[1].(*big.Int)
	if op == "<" {
		return a.Cmp(b) < 0
	}
	result := new(big.Int)
	return map[string]func(a, b *big.Int) *big.Int{
		"+": result.Add, "-": result.Sub, "*": result.Mul, "div": result.Div, "mod": result.Mod,
	}[op](a, b)
}

func (e *evaluator) onNumbers(name string, s *sort, args []any) any {
	text := func(i int) string { return e.x.strings[small(args[i])] }
	switch name {
	case "len":
		return big.NewInt(int64(len(text(0))))
	case "f.uint64%":
		return operate("mod", args)
	case "f.transition.0", "f.transition.1":
		m := &checksumMachine{text(0)}
		if output := m.Apply(text(1)); name == "f.transition.1" {
			return e.x.text(output).number
		}
		return e.x.text(m.state).number
	}
	return zeroOf(s)
}

func onSlice(name string, s *sort, list, args []any) any {
	list = slices.Clone(list)
	index := func(i int) int { return int(small(args[i])) }
	switch name {
	case "len":
		return big.NewInt(int64(len(list)))
	case "at":
		if i := index(0); i >= 0 && i < len(list) {
			return list[i]
		}
		return zeroOf(s)
	case "append":
		return append(list, args[0])
	case "insert":
		return slices.Insert(list, index(0), args[1])
	case "delete":
		return slices.Delete(list, index(0), index(1))
	case "part":
		return list[index(0):index(1)]
	case "set":
		list[index(0)] = args[1]
	case "sort":
		slices.SortFunc(list, func(a, b any) int { return a.(*big.Int).Cmp(b.(*big.Int)) })
	case "f.isElement.0":
		return slices.ContainsFunc(list, func(v any) bool { return equalValues(v, args[0]) })
	}
	return list
}

func onSlots(name string, s *sort, table slotMap, args []any) any {
	keys := slices.Sorted(maps.Keys(table))
	slot := int64(0)
	for _, a := range args {
		if slot = max(slot, small(a)); !strings.HasPrefix(name, "f.nextEntry") {
			break
		}
	}
	if i, _ := slices.BinarySearch(keys, slot); strings.HasPrefix(name, "f.nextEntry") && i < len(keys) {
		slot = keys[i]
	}
	value, found := table[slot]
	keep := func(kept func(int64) bool) slotMap {
		result := maps.Clone(table)
		maps.DeleteFunc(result, func(k int64, _ any) bool { return !kept(k) })
		return result
	}
	switch name {
	case "f.Slots.Len.0":
		return big.NewInt(int64(len(keys)))
	case "f.Slots.Last.0":
		return big.NewInt(slices.Max(append(keys, 0)))
	case "f.Slots.From.0", "f.Slots.TrimBelow.after":
		return keep(func(k int64) bool { return k >= slot })
	case "f.Slots.Below.0":
		return keep(func(k int64) bool { return k < slot })
	case "f.Slots.Take.after":
		return keep(func(k int64) bool { return k != slot })
	case "f.Slots.Put.after":
		result := maps.Clone(table)
		result[slot] = args[1]
		return result
	case "f.Slots.Take.1", "f.nextEntry.2", "f.nextEntrySince.2":
		return found
	case "f.nextEntry.0", "f.nextEntrySince.0":
		return big.NewInt(slot)
	case "f.Slots.find.0", "f.nextEntrySince.1":
		if found {
			return record{s.constructors[somePointer], []any{value}}
		}
	case "f.Slots.Take.0", "f.nextEntry.1":
		if found {
			return value
		}
	}
	return zeroOf(s)
}

func onAddresses(name string, set paxos.Addresses, args []any) any {
	switch name {
	case "f.Addresses.Has.0":
		return set.Has(paxos.Address(small(args[0])))
	case "f.Addresses.With.0":
		return set.With(paxos.Address(small(args[0])))
	case "f.Addresses.List.0":
		list := []any{}
		for _, a := range set.List() {
			list = append(list, big.NewInt(int64(a)))
		}
		return list
	}
	return set | args[0].(paxos.Addresses)
}
