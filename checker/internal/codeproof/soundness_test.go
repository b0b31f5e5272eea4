package codeproof

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
)

// The real proof holds, so it cannot show that the prover has dropped a refusal or an obligation.
// These tests give it programs that only one of those rejects.

const withoutRemedy = `does not support [^;]*$`

func TestUnsupportedCodeIsRefused(t *testing.T) {
	const declarations = `
type set uint8
type table []uint8
type opaque struct{ n int }
type twin pair
type crate box
func drop[T any](T) {}
type number uint8
func (number) size() uint8 { return 0 }
var shared, origin = &box{}, pair{}
func f(b *box, s []uint8, sh shape, u uint8, text string, r float64, err error, m set, l table, o opaque) {`
	for body, want := range map[string]string{
		"_ = ^u":                                  "operator ^",
		"_ = b.size":                              "b.size as a value",
		"shape.size(sh)":                          "a method expression",
		"_ = err.Error()":                         "a method of error",
		"type local int":                          "a local type",
		"for u = range u {}":                      "range with =",
		"_ = len(append(s, 1))":                   "except in the form",
		"b.list = append(b.list, text...)":        "text...",
		"b.list = slices.Insert(b.list, 0, 1, 2)": "several elements",
		"copy(b.list, s)":                         "use slices.Clone",
		"_ = make(chan int, 1)":                   "type chan int",
		"_ = make(map[int]int)":                   "type map[int]int",
		"var g func(); g()":                       "fails: Only functions that the proof knows",
		"_ = new(u)":                              "new(u)",
		"_ = [1]int{1}":                           "a literal of type [1]int",
		"_ = []int{3: 1}":                         "3: 1",
		"_ = r + r":                               "+ on float64",
		"_ = text < text":                         "the order of string",
		"_ = text[0]":                             "an element of a string",
		"_ = string(s)":                           "converting a []uint8",
		"_ = (*twin)(&b.p)":                       "converting a *pair",
		"_ = uint8(m)":                            "converting a set",
		"m = 1":                                   "a constant of type set",
		"_ = len(l)":                              "the length of a table",
		"_ = l[0]":                                "an element of a table",
		"_ = o.n":                                 "a field of opaque",
		"sh = number(1)":                          "a number in a shape",
		"var a box; c := a; _ = &c":               "a copy of the object",
		"var list []box; _ = list":                "a copy of the object",
		"_ = shared":                              "an object in the package variable",
		"origin.x = 1":                            "variable origin, which code.go:",
		"p := &pair{}; p.x = 1":                   "an assignment to a shared pair",
		"var a box; _ = crate(a).n":               "a copy of the object",
		"var g func(int) = drop; _ = g":           "the generic drop as a value",

		"p := &u; if u > 0 { p = &b.p.x }; *p = 1": "assign in each branch",

		"_ = struct{ p *uint8 }{&u}":               "storing or comparing this *uint8",
		"b.list, u = b.list[1:], 1":                "assigning several values",
		"_ = *func() *int { x := 1; return &x }()": "after its scope has ended",
	} {
		theorem := theoremOf("f(b, b.kept, sh, arbitrary[uint8](), ``, arbitrary[float64](), nil, 0, nil, opaque{})")
		got := verify(t, declarations+body+"}", "//proof:abstract set table opaque\n"+theorem, "")
		assert.Contains(t, got, want, body)
		assert.NotRegexp(t, withoutRemedy, got)
	}
}

func TestUnsoundProofsAreRefused(t *testing.T) {
	const code = `
func raise(b *box) { b.n++ }
func clip(p *pair) { p.x = 0 }
func next(u uint8) uint8 { return u + 1 }
func wipe(s []uint8) bool { t := s; t[0] = 0; return s[0] == 0 }
func both(p, q *pair) {}
func mixed(b *box, s []uint8) {}
func list(b *box) []uint8 { return b.kept }`
	contract := func(target, rest string) string { return "//proof:contract " + target + "\nfunc spec" + rest }
	quantified := func(statement string) string { return "forall(func(k int) bool { " + statement + "; return true })" }
	for _, c := range []struct{ theorem, untrusted, want string }{
		{"rule := ``; holds(rule, true)", "", "a text that is not constant"},
		{"given(func() { choose(``, func(int) bool { return true }) })", "", "choose in a hypothesis"},
		{"given(func() { induct(0, 1, func(int) {}) })", "", "induct outside by"},
		{"given(func() { core.Take(1) })", "", "core.Take here"},
		{"given(func() { me = 1 })", "", "an assignment to me here"},
		{"induct(0, 1, func(int) { i++ })", "", "an induction must not change"},
		{"check(func() { n := 0; " + quantified("n = 1") + "; _ = n })", "", "a quantifier must not change"},
		{"assume(``, func() bool { me++; return true }())", "", "a condition must not change"},
		{quantified("arbitrary[int]()"), "", "an arbitrary value under a quantifier"},
		{quantified("sh.size()"), "", "an obligation under a quantifier"},
		{"holds(``, !wipe([]uint8{1}))", "", "runs code which modifies a slice"},
		{"old(i)", "", "old outside a loop"},
		{"if i > 0 { split(i > 1, ``, ``) }", "", "a split in a branch"},
		{"splitByType(&i)", "", "a split of a int8"},
		{"proved(`Nothing`)", "", "which the core does not have"},
		{"proveAxioms()", "func inNodeID(n uint8) bool { return n > 1 }", "fails: owner must be a NodeID"},
		{"proveAxioms()", "func inNodeID(n uint8) bool { return n > me }", "depends on the state"},

		{"", "var n int\n//proof:lemma\nfunc l() { n++ }", "a lemma must not change"},
		{"", "//proof:define\nfunc d(ok bool) bool { return !d(ok) }", "this recursion"},
		{"", "func liar(i int) bool { return !liar(i) }\n" + contract("liar", "(i int) { liar(i) }"), "circular"},
		{"", "//proof:opaque next next", "two contracts"},
		{"", "//proof:assign box.gone\nfunc h() {}", "no field box.gone"},
		{"", "//proof:afterwards raise\nfunc h() {}", "is unknown"},
		{"", "//proof:before\nfunc h() {}", "names no function"},
		{"", "//proof:before raise\n\nfunc h() {}", "not in the comment of a function"},
		{"", contract("next", "() {}"), "must be those of next"},
		{"", contract("next", "(u uint8) { next(0) }"), "with its own parameters"},
		{"", contract("clip modifies", "(p *pair) { var q pair; clip(&q) }"), "with its own parameters"},
		{"", contract("raise", "(b *box) { raise(b); raise(b) }"), "in the proof's own code"},
		{"", contract("both", "(p, q *pair) { both(p, q) }"), "may alias its receiver"},
		{"", contract("mixed", "(b *box, s []uint8) { mixed(b, s) }"), "both objects and other references"},
		{"list(b)", contract("list", "(b *box) { list(b) }"), "returns a slice from the heap"},
	} {
		assert.Contains(t, verify(t, code, theoremOf(c.theorem), c.untrusted), c.want, "%v", c)
	}
}

// After each piece of code, the first claim must be proved, and the second must not.
func TestEffectsAreNotLost(t *testing.T) {
	const code = `
type é struct{ a uint8 }
type è struct{ a bool }
func count(list ...uint8) int { return len(list) }
func isSquare(sh shape) bool { _, ok := sh.(square); return ok }
func isNil(b *box) bool { return b == nil }
func choice(first bool) func(*box) { if first { return func(b *box) { b.n = 1 } }; return func(b *box) { b.n = 2 } }
func reset(b *box) { b.n = 0 }
func repeat(b *box) { for range 3 { b.n = 5 } }`
	const trusted = `
func named() (ok bool) { ok = forall(func(k uint8) bool { return int(k) < 256 }); return }
//proof:opaque isSquare isNil

//proof:contract reset everything
func spec(b *box) { reset(b); holds("post", b.n == 0) }
//proof:invariant repeat loop 1
func inv(b *box, next int) { holds("inv", old(b.n) == 1 && (next == 0 || b.n == 5)) }`
	for _, c := range []struct{ statements, right, wrong string }{
		{"if i = 1; u > 0 {}", "i == 1", "i == 0"},
		{"switch i = 1; {}", "i == 1", "i == 0"},
		{"switch i = 1; sh.(type) {}", "i == 1", "i == 0"},
		{"const k = 1; var x uint8; for bump(&x, k) > 0 {}", "x == 1", "x == 0"},
		{"var p pair; for range u { p.y = 1 }", "p.x == 0", "p.y == 0"},
		{"var ok bool; x, y := `x`, `y`", "!ok && x != y", "x == y"},
		{"sh = square{1}; if i > 0 { sh = pair{x: 7} }; n := sh.size()", "(n == 8) == (i > 0)", "n == 8"},
		{"choice(i > 0)(b)", "(b.n == 1) == (i > 0)", "b.n == 1"},
		{"n := 3 * uint8(u%2)", "n == 0 || n == 3", "n == 0"},
		{"one, other := isNil(b), isNil(b)", "one == other", "one"},
		{"n := count(s...)", "n == len(s)", "n == 1"},
		{"sh = square{1}; one, other := isSquare(sh), isSquare(square{1})", "one == other", "one != other"},
		{"given(func() { known(``, &sh, nil) })", "sh == nil", "sh != nil"},
		{"x, y := arbitrary[é](), arbitrary[è]()", "int(x.a) < 256 && (y.a || x.a <= 255)", "y.a || x.a > 0"},
		{"b.n = 1; reset(b)", "b.n == 0", "b.n == 1"},
		{"b.n = 1; repeat(b)", "b.n == 5", "b.n == 1"},
		{"", "named()", "!named()"},
	} {
		theorem := theoremOf(c.statements + "\nholds(`right`, " + c.right + "); holds(`wrong`, " + c.wrong + ")")
		assert.Equal(t, "fails: wrong", verify(t, code, theorem+trusted, ""), c.statements)
	}
}

func TestContractOfAGenericMethodIsProved(t *testing.T) {
	const code = "type cell[T any] struct{ v T }\nfunc (cell[T]) one() int { return 1 }\nvar _ cell[int]"
	const contract = "//proof:contract cell.one\nfunc spec[T any](c cell[T]) { n := c.one(); holds(`two`, n == 2) }"
	require.Equal(t, "fails: two", verify(t, code, "", contract))
}

// A caller in another file learns nothing from a local contract, but must satisfy it.
func TestLocalContractBindsAllCallers(t *testing.T) {
	const code = "func invert(n uint8) uint8 { return 1 / n }\nfunc f(n uint8) uint8 { return invert(n) }"
	const contract = "//proof:contract invert local\n" +
		"func spec(n uint8) { holds(`pre`, n > 0); m := invert(n); holds(`post`, m == invert(n)) }"
	for theorem, want := range map[string]string{
		"f(1)":                            "proved",
		"f(0)":                            "fails: pre",
		"n := f(1); holds(`use`, n == 0)": "fails: use",
	} {
		p, err := loadSmall(t, code, "//proof:total\n"+theoremOf(theorem), "")
		require.NoError(t, err)
		p.texts["proof_other_test.go"] = "package main\n" + contract
		p, err = load(p.texts, nil, p.core)
		require.NoError(t, err)
		assert.Equal(t, want, verifyProgram(t, p), theorem)
	}
}

// The directive "unbounded" excuses only small steps.
func TestLargeStepsWrapAround(t *testing.T) {
	for _, sum := range []string{"n + 1<<62", "1<<62 + n", "n * 8"} {
		theorem := theoremOf("n := arbitrary[int](); m := f(n); holds(`grows`, n < 0 || m >= n)")
		assert.Equal(t, "fails: grows",
			verify(t, "func f(n int) int { return "+sum+" }", "//proof:unbounded int\n"+theorem, ""), sum)
	}
}

// A file that ships is code, whatever its name begins with.
func TestOnlyTestFilesAreProofFiles(t *testing.T) {
	assert.True(t, isProofFile("a/proof_steps_test.go"))
	assert.False(t, isProofFile("a/proof_steps.go"))
	assert.False(t, isProofFile("a/steps_test.go"))
}

// No int8 is above 127, so this hypothesis would prove every rule of progress. The queries for
// safety leave it out. Those of TestLongNotVacuous must include it, or they would find a model.
func TestVacuityCoversProgress(t *testing.T) {
	const rules = "//proof:progress\nfunc above(i, k int8) { holds(``, i > k) }"
	p, err := loadSmall(t, "", theoremOf("given(func() { above(i, 127) }); above(i, 0)"), rules)
	require.NoError(t, err)
	r, err := p.execute(p.theorems[0], nil)
	require.NoError(t, err)
	for _, o := range []*obligation{r.hypotheses, r.end} {
		assert.Equal(t, coreproof.Unsat, findModel(t, newChecker(t, p), r, o, resourceLimit, 0), o.rule)
	}
}
