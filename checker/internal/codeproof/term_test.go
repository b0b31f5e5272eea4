package codeproof

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// A termPool holds random terms by sort. It is small, so that their operands often coincide, as the
// rules of simplification require.
type termPool struct {
	*terms
	evaluator
	*rand.Rand
	bySort       map[*sort][]*term
	pair, option *sort
}

func newTermPool(seed uint64) *termPool {
	p := &termPool{terms: newTerms(), values: map[*term]any{},
		Rand: rand.New(rand.NewPCG(seed, 0)), pair: &sort{name: "pair", isStruct: true}, option: &sort{name: "option"}}
	p.pair.addConstructor("new", intSort, intSort)
	p.option.addConstructor("none")
	p.option.addConstructor("some", intSort)
	p.bySort = map[*sort][]*term{boolSort: {p.true, p.false}, intSort: {p.int(0), p.int(1)}}

	number := func() any { return big.NewInt(p.Int64N(3)) }
	unknown := func(s *sort, value any) {
		t := p.fresh("v", s)
		p.values[t], p.bySort[s] = value, append(p.bySort[s], t)
	}
	for range 2 {
		c := p.IntN(2)
		unknown(boolSort, p.IntN(2) == 0)
		unknown(intSort, number())
		unknown(p.pair, record{p.pair.constructors[0], []any{number(), number()}})
		unknown(p.option, record{p.option.constructors[c], []any{number()}[:c]})
	}
	return p
}

func (p *termPool) pick(s *sort) *term { return p.bySort[s][p.IntN(len(p.bySort[s]))] }

// combine returns a new term, and the value that follows from those of its operands.
func (p *termPool) combine() (*term, any) {
	s := []*sort{boolSort, intSort, p.pair, p.option}[p.IntN(4)]
	u, v, a, b, i, j := p.pick(s), p.pick(s), p.pick(boolSort), p.pick(boolSort), p.pick(intSort), p.pick(intSort)
	numbers := []any{p.eval(i), p.eval(j)}
	data := p.pick([]*sort{p.pair, p.option}[p.IntN(2)])
	c, content := data.sort.constructors[p.IntN(len(data.sort.constructors))], p.eval(data).(record)
	switch p.IntN(14) {
	case 0:
		return p.not(a), !p.holds(a)
	case 1:
		return p.and(a, b), p.holds(a) && p.holds(b)
	case 2:
		return p.or(a, b), p.holds(a) || p.holds(b)
	case 3, 4:
		return p.equal(u, v), equalValues(p.eval(u), p.eval(v))
	case 5:
		return p.less(i, j), operate("<", numbers)
	case 6:
		return p.add(i, j), operate("+", numbers)
	case 7:
		return p.subtract(i, j), operate("-", numbers)
	case 8:
		return p.construct(c, []*term{i, j}[:len(c.fields)]...), record{c, numbers[:len(c.fields)]}
	case 9:
		return p.test(c, data), content.constructor == c
	case 10, 11:
		if len(content.fields) > 0 {
			k := p.IntN(len(content.fields))
			return p.field(content.constructor, k, data), content.fields[k]
		}
	}
	if p.holds(a) {
		return p.ite(a, u, v), p.eval(u)
	}
	return p.ite(a, u, v), p.eval(v)
}

// z3 never sees what the builder of terms simplifies away.
func TestSimplificationKeepsTheValue(t *testing.T) {
	for seed := range uint64(1000) {
		p := newTermPool(seed)
		for range 60 {
			made, want := p.combine()
			if got := p.eval(made); !equalValues(want, got) {
				t.Fatalf("seed %d: %s is %v, want %v", seed, newScript(p.terms).text(made), got, want)
			}
			p.bySort[made.sort] = append(p.bySort[made.sort], made)
		}
	}
}
