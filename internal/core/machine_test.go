package core

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/proof"
)

// toy returns a source with the given action A, over tables f and g and a variable at.
func toy(t *testing.T, action string) *proof.Source {
	s, err := proof.Parse("toy", `sort S "s" scope S 1 sort T "t" scope T 1
		constant before (S S) Bool "order"
		state f (S) S "f" state g (S) Bool "g" state at () S "at" state done () Bool "done"
		init true
		action A "a" `+action+`
		conjunct C "c" needs goal G true
		goal G "g" true`)
	require.NoError(t, err)
	return s
}

// randomFormula returns a formula over x, and a reference implementation of it.
func randomFormula(r *rand.Rand, depth int, m **machine) (string, func(x int32) bool) {
	get := func(name string, x int32) int32 { return (*m).table(name).get(args{x}) }
	if depth == 0 {
		switch r.IntN(6) {
		case 0:
			return "(g x)", func(x int32) bool { return get("g", x) != 0 }
		case 1:
			return "(before x at)", func(x int32) bool { return x < get("at", 0) }
		case 2:
			return "(before at x)", func(x int32) bool { return get("at", 0) < x }
		case 3:
			return "(= (f x) at)", func(x int32) bool { return get("f", x) == get("at", 0) }
		case 4:
			return "(distinct (f x) x)", func(x int32) bool { return get("f", x) != x }
		}
		return "(g at)", func(int32) bool { return get("g", get("at", 0)) != 0 }
	}
	a, p := randomFormula(r, depth-1, m)
	b, q := randomFormula(r, r.IntN(depth), m)
	switch r.IntN(6) {
	case 0:
		return fmt.Sprintf("(not %s)", a), func(x int32) bool { return !p(x) }
	case 1:
		return fmt.Sprintf("(and %s %s)", a, b), func(x int32) bool { return p(x) && q(x) }
	case 2:
		return fmt.Sprintf("(or %s %s)", a, b), func(x int32) bool { return p(x) || q(x) }
	case 3:
		return fmt.Sprintf("(=> %s %s)", a, b), func(x int32) bool { return !p(x) || q(x) }
	case 4:
		return fmt.Sprintf("(= %s %s)", a, b), func(x int32) bool { return p(x) == q(x) }
	}
	return fmt.Sprintf("(ite (g x) %s %s)", a, b), func(x int32) bool {
		return get("g", x) != 0 && p(x) || get("g", x) == 0 && q(x)
	}
}

// Quantifiers and updates skip elements, but have the result of trying all.
func TestBoundsSkipNothingRelevant(t *testing.T) {
	const size = 6
	r := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		var m *machine
		formula, holds := randomFormula(r, r.IntN(4), &m)
		s := toy(t, fmt.Sprintf(`set (done) (forall ((x S)) %s) set (g ?x) %s
			set (at) (ite (exists ((x S)) %[1]s) at (f at))`, formula, variableX.ReplaceAllString(formula, "?x")))
		p := compile(s, "before", "S")
		for range 20 {
			m = newMachine(p, nil, map[string]func() int32{"S": func() int32 { return size }})
			for range r.IntN(5) {
				m.table("f").set(args{r.Int32N(size)}, r.Int32N(size))
				m.table("g").set(args{r.Int32N(size)}, r.Int32N(2))
			}
			at := r.Int32N(size)
			m.table("at").set(args{}, at)
			var want [size]bool
			all, some := true, false
			for x := range int32(size) {
				want[x] = holds(x)
				all, some = all && want[x], some || want[x]
			}
			if !some {
				at = m.table("f").get(args{at})
			}
			require.Nil(t, m.take(p.actions["A"], args{}))
			require.Equal(t, truth(all), m.table("done").get(args{}), formula)
			require.Equal(t, at, m.table("at").get(args{}), formula)
			for x := range int32(size) {
				require.Equal(t, truth(want[x]), m.table("g").get(args{x}), formula)
			}
		}
	}
}

var variableX = regexp.MustCompile(`\bx\b`)

func TestFalseGuardChangesNothing(t *testing.T) {
	p := compile(toy(t, "guard First true guard Second done set (done) true"), "before")
	m := newMachine(p, nil, nil)
	require.Equal(t, "Second", m.take(p.actions["A"], args{}).Name)
	require.Zero(t, m.table("done").get(args{}))
}

// A quantifier over a sort whose elements are not all known would pass without evidence.
func TestRejectsQuantifierOverUnknownSort(t *testing.T) {
	s := toy(t, "guard All (forall ((y T)) (= y y)) set (done) true")
	require.PanicsWithValue(t, "core: toy: an action quantifies over T, which cannot be enumerated",
		func() { compile(s, "before", "S") })
}
