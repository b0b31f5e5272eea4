package coreproof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"multipaxos/checker/internal/rescue"
)

// Term is an SMT-LIB term: a symbol, or a list of terms.
type Term struct {
	Symbol string // Symbol is empty for a list.
	List   []Term
	Line   int
}

func (t Term) String() string { return t.rename(nil) }

// rename formats t with some symbols replaced.
func (t Term) rename(names map[string]string) string { return string(t.appendRenamed(nil, names)) }

func (t Term) appendRenamed(b []byte, names map[string]string) []byte {
	if t.List == nil {
		return append(b, cmp.Or(names[t.Symbol], t.Symbol)...)
	}
	b = append(b, '(')
	for i, part := range t.List {
		if i > 0 {
			b = append(b, ' ')
		}
		b = part.appendRenamed(b, names)
	}
	return append(b, ')')
}

// mentions reports whether t contains a key of names.
func (t Term) mentions(names map[string]string) bool {
	if t.List == nil {
		_, ok := names[t.Symbol]
		return ok
	}
	return slices.ContainsFunc(t.List, func(part Term) bool { return part.mentions(names) })
}

// Bool is the sort of truth values, which needs no declaration.
const Bool = "Bool"

// A Symbol is a declared constant, variable or function.
type Symbol struct {
	Name   string
	Args   []string // Args are the sorts of the arguments, if any.
	Result string   // Result is the sort of the value.
	Text   string   // Text is the description.
}

// scope maps names to their declarations.
type scope map[string]Symbol

func (s scope) with(vars []Symbol) scope {
	inner := maps.Clone(s)
	for _, v := range vars {
		inner[v.Name] = v
	}
	return inner
}

// A checker type-checks terms, so that errors refer to the source and not to a generated file.
type checker struct {
	file  string
	sorts map[string]bool
}

// fail aborts parsing. The exported function that started it returns the error.
func (c checker) fail(line int, format string, args ...any) {
	rescue.Fail(fmt.Errorf("%s:%d: %s", c.file, line, fmt.Sprintf(format, args...)))
}

// checkSort fails unless t has the given sort.
func (c checker) checkSort(s scope, t Term, sort string) {
	if found := c.sortOf(s, t); found != sort {
		c.fail(t.Line, "%s has sort %s, want %s", t, found, sort)
	}
}

func (c checker) sortOf(s scope, t Term) string {
	if t.List == nil {
		if t.Symbol == "true" || t.Symbol == "false" {
			return Bool
		}
		return c.apply(s, t, t.Symbol, nil)
	}
	if len(t.List) < 2 || t.List[0].List != nil {
		c.fail(t.Line, "malformed application %s: the form is (name argument ...)", t)
	}
	head, args := t.List[0].Symbol, t.List[1:]
	switch head {
	case "and", "or", "=>", "not":
		if len(args) < 2 && head != "not" || len(args) != 1 && head == "not" {
			c.fail(t.Line, "wrong number of arguments in %s: not takes 1; and, or and => take at least 2", t)
		}
		for _, arg := range args {
			c.checkSort(s, arg, Bool)
		}
		return Bool
	case "=", "distinct":
		if len(args) != 2 {
			c.fail(t.Line, "%s takes 2 arguments, not %d, in %s", head, len(args), t)
		}
		c.checkSort(s, args[1], c.sortOf(s, args[0]))
		return Bool
	case "ite":
		if len(args) != 3 {
			c.fail(t.Line, "ite takes 3 arguments, not %d, in %s", len(args), t)
		}
		c.checkSort(s, args[0], Bool)
		sort := c.sortOf(s, args[1])
		c.checkSort(s, args[2], sort)
		return sort
	case "forall", "exists":
		c.quantifier(s, t, args)
		return Bool
	}
	return c.apply(s, t, head, args)
}

func (c checker) quantifier(s scope, t Term, args []Term) {
	if len(args) != 2 || len(args[0].List) == 0 {
		c.fail(t.Line, "malformed quantifier %s: it takes ((variable Sort) ...) and a term", t)
	}
	var vars []Symbol
	for _, v := range args[0].List {
		symbol := c.variable(v)
		if _, ok := s[symbol.Name]; ok {
			c.fail(v.Line, "%s is already declared", symbol.Name)
		}
		vars = append(vars, symbol)
	}
	c.checkSort(s.with(vars), args[1], Bool)
}

// variable reads (name Sort), or (name (Sort ...) Sort) for a function.
func (c checker) variable(t Term) Symbol {
	if len(t.List) < 2 || len(t.List) > 3 || t.List[0].List != nil {
		c.fail(t.Line, "malformed variable %s: the form is (name Sort) or (name (Sort ...) Sort)", t)
	}
	v := Symbol{Name: t.List[0].Symbol}
	if len(t.List) == 3 {
		v.Args = c.sortNames(t.List[1])
	}
	v.Result = c.sortName(t.List[len(t.List)-1])
	return v
}

func (c checker) sortNames(t Term) (names []string) {
	if t.List == nil {
		c.fail(t.Line, "%s is not a list of sorts", t)
	}
	for _, arg := range t.List {
		names = append(names, c.sortName(arg))
	}
	return names
}

func (c checker) sortName(t Term) string {
	if !c.sorts[t.Symbol] {
		c.fail(t.Line, "unknown sort %s", t)
	}
	return t.Symbol
}

func (c checker) apply(s scope, t Term, head string, args []Term) string {
	symbol, ok := s[head]
	if !ok {
		c.fail(t.Line, "undeclared name %s", head)
	}
	if len(args) != len(symbol.Args) {
		c.fail(t.Line, "%s takes %d arguments, not %d, in %s", head, len(symbol.Args), len(args), t)
	}
	for i, arg := range args {
		c.checkSort(s, arg, symbol.Args[i])
	}
	return symbol.Result
}

// split returns the function symbol of a term and its arguments.
func (t Term) split() (string, []Term) {
	if t.List == nil {
		return t.Symbol, nil
	}
	return t.List[0].Symbol, t.List[1:]
}
