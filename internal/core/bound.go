package core

import (
	"fmt"
	"math"
	"slices"

	"multipaxos/checker/proof"
)

// Trying every slot for each quantifier would make the cost of a step grow with the log. This file
// derives from the syntax of a term an interval of elements that are worth trying.

// An interval holds the elements from lo up to, but excluding, hi.
type interval struct{ lo, hi int32 }

// A bound computes an interval in the current state.
type bound func(*machine) interval

var everywhere bound = func(*machine) interval { return interval{0, math.MaxInt32} }

// hull returns a bound that contains all the given ones.
func hull(parts ...bound) bound {
	return func(m *machine) interval {
		all := interval{math.MaxInt32, 0}
		for _, part := range parts {
			if r := part(m); r.lo < r.hi {
				all = interval{min(all.lo, r.lo), max(all.hi, r.hi)}
			}
		}
		return all
	}
}

// intersection returns the bound that all the given ones contain.
func intersection(parts ...bound) bound {
	return func(m *machine) interval {
		all := everywhere(m)
		for _, part := range parts {
			r := part(m)
			all = interval{max(all.lo, r.lo), min(all.hi, r.hi)}
		}
		return all
	}
}

// domain restricts a bound to the existing elements of a sort.
func (p *program) domain(sort string, b bound) bound {
	i := slices.Index(p.domains, sort)
	if i < 0 {
		panic(fmt.Sprintf("core: %s: an action quantifies over %s, which cannot be enumerated", p.source.File, sort))
	}
	return intersection(b, func(m *machine) interval { return interval{0, m.sizes[i]()} })
}

// bound returns a bound on the values of variable x for which t is not 0, or, if nonzero is false,
// for which it is 0.
func (p *program) bound(t proof.Term, x string, nonzero bool, vars scope) bound {
	hasX := func(t proof.Term) bool { return mentions(t, func(symbol string) bool { return symbol == x }) }
	if !hasX(t) {
		value := p.term(t, vars)
		return func(m *machine) interval {
			if (value(m) != 0) != nonzero {
				return interval{}
			}
			return everywhere(m)
		}
	}
	head, list := split(t)
	each := func(list []proof.Term, nonzero bool) (parts []bound) {
		for _, t := range list {
			parts = append(parts, p.bound(t, x, nonzero, vars))
		}
		return parts
	}
	last := len(list) - 1
	switch head {
	case "not":
		return p.bound(list[0], x, !nonzero, vars)
	case "and", "or", "=>":
		parts := each(list, nonzero)
		if head == "=>" {
			copy(parts, each(list[:last], !nonzero))
		}
		if nonzero == (head == "and") {
			return intersection(parts...)
		}
		return hull(parts...)
	case "=", "distinct":
		if nonzero == (head == "distinct") { // two values differ only where one is not 0
			return hull(each(list, true)...)
		}
	case "ite":
		return hull(each(list[1:], nonzero)...)
	case p.order:
		if list[0].Symbol == x && !hasX(list[1]) {
			return cut(p.term(list[1], vars), 0, nonzero)
		}
		if list[1].Symbol == x && !hasX(list[0]) {
			return cut(p.term(list[0], vars), 1, !nonzero)
		}
	default:
		symbol, ok := p.symbols[head]
		if ok && nonzero && list[last].Symbol == x && !slices.ContainsFunc(list[:last], hasX) {
			return extent(symbol, p.arguments(list[:last], vars))
		}
	}
	return everywhere
}

// cut returns the elements below at + offset, or the others.
func cut(at expr, offset int32, below bool) bound {
	return func(m *machine) interval {
		if below {
			return interval{0, at(m) + offset}
		}
		return interval{at(m) + offset, math.MaxInt32}
	}
}

// extent bounds the last arguments for which a symbol is not 0.
func extent(symbol int, prefix func(*machine) args) bound {
	return func(m *machine) interval {
		if m.functions[symbol] != nil {
			return everywhere(m)
		}
		return m.tables[symbol].extent(prefix(m))
	}
}
