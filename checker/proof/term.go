package proof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/internal/rescue"
)

// Term is an SMT-LIB term: a symbol, or a list of terms.
type Term struct {
	Symbol string // empty for a list
	List   []Term
	Line   int
}

func (t Term) String() string { return t.rename(nil) }

// rename writes the term with some symbols replaced.
func (t Term) rename(names map[string]string) string {
	if t.List == nil {
		return cmp.Or(names[t.Symbol], t.Symbol)
	}
	parts := make([]string, 0, len(t.List))
	for _, part := range t.List {
		parts = append(parts, part.rename(names))
	}
	return "(" + strings.Join(parts, " ") + ")"
}

// mentions says whether a symbol of the set occurs in the term.
func (t Term) mentions(names map[string]string) bool {
	if t.List == nil {
		_, ok := names[t.Symbol]
		return ok
	}
	return slices.ContainsFunc(t.List, func(part Term) bool { return part.mentions(names) })
}

// Bool is the sort of truth values, which needs no declaration.
const Bool = "Bool"

// Symbol is a name with a sort, or a function to one.
type Symbol struct {
	Name   string
	Args   []string // sorts; none for a constant
	Result string   // sort
	Text   string   // its meaning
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

// checker checks the sorts of terms, so that errors name a line of the source and not of a
// generated file.
type checker struct {
	file  string
	sorts map[string]bool
}

// fail ends the reading of a text at its first mistake. Exported functions return the error.
func (c checker) fail(line int, format string, args ...any) {
	rescue.Fail(fmt.Errorf("%s:%d: %s", c.file, line, fmt.Sprintf(format, args...)))
}

// want checks that t is a term of the sort.
func (c checker) want(s scope, t Term, sort string) {
	if found := c.sortOf(s, t); found != sort {
		c.fail(t.Line, "want a term of sort %s, found %s of sort %s", sort, t, found)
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
		c.fail(t.Line, "want (name argument ...), found %s", t)
	}
	head, args := t.List[0].Symbol, t.List[1:]
	switch head {
	case "and", "or", "=>", "not":
		if len(args) < 2 && head != "not" || len(args) != 1 && head == "not" {
			c.fail(t.Line, "want 1 argument of not, at least 2 of and, or and =>, found %d in %s", len(args), t)
		}
		for _, arg := range args {
			c.want(s, arg, Bool)
		}
		return Bool
	case "=", "distinct":
		if len(args) != 2 {
			c.fail(t.Line, "want 2 arguments, found %d in %s", len(args), t)
		}
		c.want(s, args[1], c.sortOf(s, args[0]))
		return Bool
	case "ite":
		if len(args) != 3 {
			c.fail(t.Line, "want 3 arguments of ite, found %d in %s", len(args), t)
		}
		c.want(s, args[0], Bool)
		sort := c.sortOf(s, args[1])
		c.want(s, args[2], sort)
		return sort
	case "forall", "exists":
		c.quantifier(s, t, args)
		return Bool
	}
	return c.apply(s, t, head, args)
}

func (c checker) quantifier(s scope, t Term, args []Term) {
	if len(args) != 2 || len(args[0].List) == 0 {
		c.fail(t.Line, "want ((variable Sort) ...) and a term, found %s", t)
	}
	var vars []Symbol
	for _, v := range args[0].List {
		symbol := c.variable(v)
		if _, ok := s[symbol.Name]; ok {
			c.fail(v.Line, "%s is declared already", symbol.Name)
		}
		vars = append(vars, symbol)
	}
	c.want(s.with(vars), args[1], Bool)
}

// variable reads (name Sort), or (name (Sort ...) Sort) for a function.
func (c checker) variable(t Term) Symbol {
	if len(t.List) < 2 || len(t.List) > 3 || t.List[0].List != nil {
		c.fail(t.Line, "want (name Sort) or (name (Sort ...) Sort), found %s", t)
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
		c.fail(t.Line, "want (Sort ...), found %s", t)
	}
	for _, arg := range t.List {
		names = append(names, c.sortName(arg))
	}
	return names
}

func (c checker) sortName(t Term) string {
	if !c.sorts[t.Symbol] {
		c.fail(t.Line, "want a sort, found %s", t)
	}
	return t.Symbol
}

func (c checker) apply(s scope, t Term, head string, args []Term) string {
	symbol, ok := s[head]
	if !ok {
		c.fail(t.Line, "want a name that was declared, found %s", head)
	}
	if len(args) != len(symbol.Args) {
		c.fail(t.Line, "want %d arguments of %s, found %d in %s", len(symbol.Args), head, len(args), t)
	}
	for i, arg := range args {
		c.want(s, arg, symbol.Args[i])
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
