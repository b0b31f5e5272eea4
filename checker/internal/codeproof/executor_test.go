package codeproof

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
)

// smallCore is a lock: a node may take it only while it is free.
const smallCore = `
sort NodeID "a node"
sort Ticket "a number"
scope NodeID 2
scope Ticket 2
constant owner () NodeID "the only node that may enter"
state taken () Bool "the lock is taken"
state served (NodeID Ticket) Bool "the ticket was served"
axiom Trivial "It holds." (= owner owner)
init (not taken)
action Take (n NodeID) (t Ticket) "Takes the lock."
  guard Free "The lock must be free." (not taken)
  guard New "The node must have no ticket." (forall ((u Ticket)) (not (served n u)))
  set (taken) true
  set (served n t) true
conjunct Known "It holds." needs goal Safe (or taken (not taken))
goal Safe "It holds." (or taken (not taken))
`

const smallModel = `
//proof:object box
//proof:owned box.list
type (
	sortNodeID = uint8
	sortTicket = int
)
var me uint8
var core struct {
	taken  func() bool
	served func(uint8, int) bool
	Take   func(int)
}
func inTicket(t int) bool { return t >= 1 }
func coreOwner() uint8 { return 1 }
`

const smallTypes = `
type box struct {
	n          int16
	list, kept []uint8
	p          pair
}
type pair struct {
	x uint8
	y int16
}
type shape interface{ size() uint8 }
type square struct{ side uint8 }
func (s square) size() uint8 { return s.side * 2 }
func (p pair) size() uint8   { return p.x + 1 }
func (b *box) size() uint8   { b.n++; return b.p.x }
func bump(p *uint8, by uint8) (before uint8) { before = *p; *p += by; return }
`

// loadSmall loads a package with the given code, trusted proof and untrusted proof.
func loadSmall(t *testing.T, code, trusted, untrusted string) (*program, error) {
	language, err := os.ReadFile(filepath.Join(root, Protocol, languageFile))
	require.NoError(t, err)
	core, err := coreproof.Parse("lock.proof", smallCore)
	require.NoError(t, err)
	const header = "package main\nimport \"slices\"\nvar _ = slices.Max[[]int]\n"
	return load(map[string]string{
		languageFile:                 strings.Replace(string(language), "package paxos", "package main", 1),
		"code.go":                    header + smallTypes + code,
		"proof_trusted_main_test.go": "package main\n" + smallModel + trusted,
		"proof_main_test.go":         "package main\n" + untrusted,
	}, nil, core)
}

// verify returns "proved", the rule that fails, or the error.
func verify(t *testing.T, code, trusted, untrusted string) string {
	p, err := loadSmall(t, code, trusted, untrusted)
	if err != nil {
		return err.Error()
	}
	return verifyProgram(t, p)
}

func verifyProgram(t *testing.T, p *program) string {
	runs, err := executeAll(p)
	if err == nil {
		err = checkAcyclic(runs)
	}
	if err != nil {
		return err.Error()
	}
	c := newChecker(t, p)
	for _, r := range runs {
		for _, part := range parts {
			failed, err := c.solve(t.Context(), r, part)
			require.NoError(t, err)
			if failed != nil {
				return "fails: " + failed.rule
			}
		}
	}
	return "proved"
}

func theoremOf(body string) string {
	return "\n//proof:theorem\nfunc prove(b, c *box, s []uint8, i int8, u uint64, sh shape) {\n" + body + "\n}\n"
}

// What the executor does not model must be an error, or an obligation that fails.
func TestFailsClosed(t *testing.T) {
	const other = "\nfunc other(b *box) int16 { b.n++; return 0 }\nvar count int\nvar table = []uint8{1}"
	for body, want := range map[string]string{
		"go other(b)":                                  "does not support go",
		"defer other(b)":                               "does not support defer",
		"m := map[int]int{}; m[1] = 2":                 "type map",
		"var a [2]int; a[0] = 1":                       `type \[2\]int`,
		"f := 1.5; _ = f":                              "constant of type float64",
		"goto end; end:":                               "goto end",
		"switch {case true: fallthrough; case false:}": "fallthrough",
		"_ = sh.(square)":                              "assertion that may panic",
		"_ = cap(s)":                                   "built-in function cap",
		"_ = s == nil":                                 "slice with nil",
		"_ = s[:1:1]":                                  `s\[:1:1\]`,
		"for range \"text\" {}":                        "range over a string",
		"count++":                                      "package variable count",
		"table[0] = 2":                                 "may be shared",
		"copied := *b; _ = copied":                     "copy of the object",
		"_ = slices.Index(s, 1)":                       "slices.Index, which has no model",
		"f(b, s, sh)":                                  "recursion of f",
		"x, y := 1, 1; _ = &x == &y":                   "comparing two values",
		"_ = b.n + other(b)":                           "order of evaluation",
		"b.n += other(b)":                              "order of evaluation",
		"var p *int; for range 2 { x := 1; p = &x }; _ = p": "loop that assigns to p",
		"g := func() *int { x := 1; return &x }; *g() = 2":  "after its scope has ended",
		"sh.size()": "fails: A method must be called only",
		"_ = s[:3]": "fails: A slice must not be extended",

		"s[0] = 1":                      "may be shared",
		"s = append(s, 1)":              "may be shared",
		"clear(s)":                      "may be shared",
		"b.kept[0] = 1":                 "may be shared",
		"t := b.list; t[0] = 1":         "may be shared",
		"t := append(b.list, 1); _ = t": "use slices.Clone",
		"var t []uint8; t = append(b.list, 1); _ = t": "except in the form",
		"b.kept = b.list":                                               "storing a slice of box.list",
		"b.list = s":                                                    "storing a shared slice in box.list",
		"t := b.list[1:]; b.list[0] = 1; _ = t":                         "may have been modified",
		"t := slices.Clone(s); b.kept = t; t[0] = 1":                    "may be shared",
		"t := slices.Clone(s); b.list = t; t[0] = 1":                    "may be shared",
		"for range b.list { b.list[0] = 1 }":                            "may have been modified",
		"p := &b.list[0]; b.list = nil; *p = 1":                         "slice that has changed since",
		"t := slices.Clone(s); if b.n > 0 { t = s }; t[0] = 1":          "may have been modified",
		"t := slices.Clone(s); for range 2 { t[0] = 1; b.kept = t }":    "may have been modified",
		"t := slices.Clone(s); t[0] = 1; b.list = t; b.kept = s; _ = t": "^proved",
	} {
		code := "func f(b *box, s []uint8, sh shape) {\n" + body + "\n}" + other
		got := verify(t, code, theoremOf("f(b, b.kept, sh)"), "")
		assert.Regexp(t, want, got, body)
		assert.NotRegexp(t, withoutRemedy, got)
	}
}

// A caller may keep a result, so no later call may modify its array.
func TestResultsAreNotModified(t *testing.T) {
	for body, want := range map[string]string{
		"":                               "result of f that is a slice of box.list",
		"b.list = s[:0]":                 "result of f that is a slice of box.list",
		"b.list = nil; b.list = s":       "storing a shared slice",
		"c.list = nil":                   "may have been modified",
		"if b.n > 0 { b.list = nil }":    "may have been modified",
		"for range b.n { b.list = nil }": "may have been modified",
		"b.list = nil":                   "^proved",
		"s = slices.Clone(s)":            "^proved",
	} {
		code := "func f(b, c *box) []uint8 {\ns := b.list\n" + body + "\nreturn s\n}"
		assert.Regexp(t, want, verify(t, code, theoremOf("f(b, c)"), ""), body)
	}
}

// A wrong proof must fail, and the corresponding right one must succeed.
func TestProofLanguage(t *testing.T) {
	const code = `
func sum(n int8) (total int16) { for i := int8(0); i < n; i++ { total += 2 }; return total }
func find(s []uint8) int { for i, e := range s { if e == 0 { return i } }; return len(s) }
func raise(b *box) { b.n = 5; b.p.x = 1 }
func all(b *box) { for range 3 { b.p.y++ } }
func next(u uint64) uint64 { return u + 1 }
func clip(p *pair) { p.x = min(p.x, 9) }`
	const sumLoop = "//proof:invariant sum loop 1\nfunc inv(n, i int8, total int16) { holds(\"inv\", %s) }\n"
	const sumHolds = `total := sum(i); holds("sum", i < 0 || total == 2*int16(i))`
	const findLoop = "//proof:invariant find loop 1\nfunc inv(s []uint8, next int) {\n" +
		"holds(\"inv\", forall(func(k int) bool { return k < 0 || k >= next || s[k] != 0 })) }\n"
	const raiseContract = "//proof:contract raise\n" +
		"func spec(b *box) { holds(\"pre\", b.n > 0); raise(b); holds(\"post\", %s) }\n"
	const clipContract = "//proof:contract clip%s\nfunc spec(p *pair) { clip(p); holds(\"post\", p.x <= 9) }\n"
	const twice = "//proof:define\nfunc twice(n int) int { if n <= 0 { return 0 }; return twice(n%s) + 2 }\n" +
		"//proof:lemma\nfunc even(n int) { p := func(k int) { holds(\"even\", k < 0 || twice(k) == %s) }\n" +
		"by(func() { induct(0, n, p) }); p(n) }\n"
	const idle = `given(func() { holds("h", !core.taken() &&
		forall(func(t int) bool { return !core.served(me, t) })) }); `
	with := func(format string, args ...string) string {
		for _, a := range args {
			format = strings.Replace(format, "%s", a, 1)
		}
		return format
	}
	for _, c := range []struct{ theorem, untrusted, want string }{
		{sumHolds, with(sumLoop, "i >= 0 && (n < 0 || i <= n) && total == 2*int16(i)"), "^proved"},
		{sumHolds, "", "fails: sum"},
		{sumHolds, with(sumLoop, "total == 0"), "fails: inv"},
		{sumHolds, with(sumLoop, "i > 0"), "fails: inv"},
		{sumHolds, "//proof:invariant sum loop 2\nfunc inv() {}", "sum has 1 loops"},
		{sumHolds, "//proof:invariant sum loop 1\nfunc inv(k int8) {}", `no variable k of type int8.*\(. or .\)`},
		{`k := find(s); holds("first", k <= len(s) && (k == 0 || s[0] != 0) && (k == len(s) || s[k] == 0))`, findLoop,
			"^proved"},
		{`k := find(s); holds("found", k < len(s))`, findLoop, "fails: found"},
		{`x, n := b.p.x, c.p.y; all(b); holds("frame", b.p.x == x && (b == c || c.p.y == n))`, "", "^proved"},
		{`y := c.p.y; all(b); holds("frame", c.p.y == y)`, "", "fails: frame"},
		{`v := next(u); holds("overflow", v > u)`, "", "fails: overflow"},
		{`old := allocated(b); d := &box{}; holds("new", allocated(d) && (!old || d != b))`, "", "^proved"},
		{`d := &box{}; holds("new", d != b)`, "", "fails: new"},

		{`b.n = 1; y := b.p.y; raise(b); holds("use", b.n == 5 && b.p.y == y)`, with(raiseContract, "b.n == 5"),
			"^proved"},
		{`b.n = 1; x := b.p.x; raise(b); holds("use", b.p.x == x)`, with(raiseContract, "b.n == 5"), "fails: use"},
		{`raise(b)`, with(raiseContract, "b.n == 5"), "fails: pre"},
		{``, with(raiseContract, "b.n == 6"), "fails: post"},
		{``, "//proof:contract raise\nfunc spec(b *box) { if b.n > 0 { raise(b) } }", "must always call"},
		{``, "//proof:contract raise\nfunc spec(b *box) {}", "does not call"},
		{``, "//proof:opaque raise", "must depend only on its arguments"},
		{`clip(&b.p); holds("use", b.p.x < 10)`, with(clipContract, " modifies"), "^proved"},
		{`x := b.p.x; clip(&b.p); holds("use", b.p.x == x)`, with(clipContract, " modifies"), "fails: use"},
		{``, with(clipContract, ""), "may change its receiver"},

		{`even(4); holds("use", twice(4) == 8)`, with(twice, "-1", "2*k"), "^proved"},
		{``, with(twice, "-1", "2*k+1"), "fails: even"},
		{``, with(twice, "-1", "k"), "fails: even"},
		{``, with(twice, "", "twice(k)"), "fails: A recursive definition"},
		{``, "//proof:lemma\nfunc p() { q(); holds(\"p\", false) }\n" +
			"//proof:lemma\nfunc q() { p(); holds(\"q\", false) }", "circular"},
		{`holds("all", forall(func(k uint8) bool { return k < 255 }))`, "", "fails: all"},
		{`holds("all", forall(func(k uint8) bool { return int(k) < 256 }) &&
			exists(func(k uint8) bool { return k > 254 }))`, "", "^proved"},
		{`holds("not", !forall(func(k uint8) bool { return int(k) < 256 }))`, "", "fails: not"},
		{`e := exists(func(k int) bool { return k > 300 }); holds("own", !exists(func(uint8) bool { return e }))`, "",
			"fails: own"},
		{`choose("none", func(k uint8) bool { return int(k) > 255 })`, "", "fails: none"},
		{`check(func() { induct(1, 0, func(int) {}) }); holds("empty range", false)`, "", "fails: empty range"},
		{`given(func() { known("known", &b.n, 1) }); holds("use", b.n == 1)`, "", "^proved"},
		{`split(i > 0, "yes", "no"); holds("case", i > 0)`, "", "fails: case"},
		{`splitByType(&sh); _, ok := sh.(square); holds("case", !ok)`, "", "fails: case"},
		{`check(func() { known("known", &b.n, 1) })`, "", "fails: known"},
		{`n := b.n; forgetNode(); holds("kept", b.n == n)`, "", "fails: kept"},

		{idle + `core.Take(1); holds("taken", core.taken() && core.served(me, 1) && !core.served(me, 2))`, "",
			"^proved"},
		{idle + `core.Take(0)`, "", "fails: A Ticket must be valid"},
		{idle + `core.Take(1); core.Take(2)`, "", "fails: The lock must be free"},
		{`initially(); core.Take(1)`, "", "fails: The node must have no ticket"},
		{idle + `anotherNodeSteps(); holds("mine", !core.served(me, 1))`, "", "^proved"},
		{idle + `anotherNodeSteps(); holds("free", !core.taken())`, "", "fails: free"},

		{`raise(b)`, "//proof:before raise\nfunc h(b *box) { b.n = 1 }", "assignment of the proof to box.n"},
		{`raise(b)`, "//proof:before raise\nfunc h() { me = 1 }", "assignment to me here"},
		{`raise(b)`, "//proof:before raise\nfunc h() { assume(\"\", false) }", "outside the trusted files"},
		{`raise(b)`, "//proof:before raise\nfunc h() { for {} }", "loop in the proof's own code"},
		{`raise(b)`, "//proof:before raise\nfunc h() { panic(1) }", "fails: The proof's own code must not panic"},
		{`raise(b)`, "//proof:before raise\nfunc h(n int) {}", "parameters of h must be those of raise"},
		{`next(u)`, "//proof:after next\nfunc h(u uint64) uint64 { return u }", "fails: The proof must know the form"},
		{`var p pair; clip(&p)`, "//proof:before clip\nfunc h(p *pair) { p.x = 1 }", "assignment of the proof to p"},
		{`h()`, "func h() { for {} }", "loop in the proof's own code"},
		{`h(b)`, "func h(b *box) { b.n = 1 }", "assignment of the proof to box.n"},
		{`h()`, `func h() { ok := false; by(func() { ok = true }); holds("h", ok) }`, "a hint must not change"},
		{`h()`, `func h() { n := 0; holds("h", func() bool { n++; return n > 1 }()) }`, "a condition must not change"},
		{``, "//proof:trusted raise\nfunc h(b *box) { raise(b) }", "allowed in proof_trusted"},
		{``, "//proof:before lower\nfunc h() {}", "no function lower"},
	} {
		assert.Regexp(t, c.want, verify(t, code, theoremOf(c.theorem), c.untrusted), "%s\n%s", c.theorem, c.untrusted)
	}
}

// Nothing but a trusted file may assume anything, and the prover must read what the compiler reads.
func TestBoundaries(t *testing.T) {
	const assumes = `func lie() { assume("", false) }` + "\n"
	for _, c := range []struct{ code, trusted, untrusted, want string }{
		{"", assumes, "func h() { lie() }", "lie makes an assumption"},
		{"", assumes + "func relay() { lie() }", "func h() { f := relay; f() }", "relay makes an assumption"},
		{"", "//proof:axiom lie\n" + assumes, "func h() { lie() }", "^proved"},
		{"", `func g() { assume("", relay()) }; func relay() bool { return h() }`, "func h() bool { return false }",
			"an assumption depends on h"},
		{"", "func become() { me = 1 }", "func h() { become() }", "assignment to me here"},
		{"", "//proof:input Take\nfunc take() { core.Take(1) }", "func h() { take() }", "core.Take outside"},
		{"", "", "func h() { check(func() {}) }", "outside the trusted files"},
		{"", "", "const true = false\nfunc h() {}", "the name true is taken"},
		{"func h() {}", "", "func h() {}", "the name h is taken"},
		{"func h() { g() }", "", "func g() {}", "the proof declares its own g"},
		{"var Fast = false\nfunc h() { _ = Fast }", "", "", "the exported variable Fast"},
		{"var n uint8 = 1\nvar _ = bump(&n, 1)\nfunc h() {}", "", "", "variable n in an initializer"},
		{"func top() int { return 1<<63 - 1 }\nvar n = top() + 1", "", "func h() { holds(`sign`, n > 0) }",
			"fails: sign"},
		{"//go:build debug\nfunc h() {}", "", "", "only some builds contain"},
	} {
		assert.Regexp(t, c.want, verify(t, c.code, c.trusted+theoremOf("h()"), c.untrusted), "%v", c)
	}
}

// Each operation fails its obligation, unless the condition guards it.
func TestPanicsAndOverflows(t *testing.T) {
	const directives = "//proof:total\n//proof:unbounded int uint64\n"
	for _, c := range []struct{ operation, guard, want string }{
		{"_ = s[i]", "0 <= i && i < len(s)", "index must be in range"},
		{"_ = s[i:]", "0 <= i && i <= len(s)", "bounds of a slice"},
		{"b.n = 1", "b != nil", "must not be nil"},
		{"_ = 1 / i", "i != 0", "divisor"},
		{"_ = 1 << i", "i >= 0", "shift count"},
		{"_ = make([]int, i)", "0 <= i && i < 100", "new slice"},
		{"_ = make([]int, 0, max(i, 0))", "i < 100", "new slice"},
		{"t := slices.Clone(s); t = slices.Insert(t, i, 0)", "0 <= i && i <= len(s)", "index must be in range"},
		{"t := slices.Clone(s); t = slices.Delete(t, 0, i)", "0 <= i && i <= len(s)", "bounds of a slice"},
		{"_ = *p", "p != nil", "pointer must not be nil"},
		{"u--", "u > 0", "fall below 0"},
		{"if i == 1<<62 && u == 1<<63 { _ = 2 * i }", "i < 100", "product must not overflow"},
		{"panic(i)", "i > 1 && i < 0", "must not panic"},
		{"_ = i + i", "0 <= i && i < 100", "sum must not overflow"},
		{"_ = 2 * i", "0 <= i && i < 100", "product must not overflow"},
		{"if i == 0 { i = 1<<63 - 1 }; i++", "i != 0", "sum must not overflow"},
	} {
		for guard, want := range map[string]string{"true": "fails: .*" + c.want, c.guard: "^proved"} {
			code := "func f(b *box, s []uint8, i int, u uint64, p *int) { if " + guard + " { " + c.operation + " } }"
			theorem := theoremOf("f(b, s, arbitrary[int](), u, arbitrary[*int]())")
			assert.Regexp(t, want, verify(t, code, directives+theorem, ""), code)
		}
	}
}

// Arithmetic on a length does not wrap around, even if other ints may.
func TestLengthsAreBounded(t *testing.T) {
	for body, want := range map[string]string{
		"if n := len(s); n > 0 { _ = s[n-1] }":     "^proved",
		"if i >= 0 && i < len(s)-1 { _ = s[i+1] }": "^proved",
		"if i >= 0 && i+1 < len(s) { _ = s[i+1] }": "fails: An index must be in range",
		"if n := len(s); n >= 0 { _ = s[n-1] }":    "fails: An index must be in range",
	} {
		code := "func f(s []uint8, i int) { " + body + " }"
		assert.Regexp(t, want, verify(t, code, "//proof:total\n"+theoremOf("f(s, arbitrary[int]())"), ""), body)
	}
}

func TestRemainderByAVariableIsOnlyBounded(t *testing.T) {
	for condition, want := range map[string]string{
		"a%b >= b":                        "^proved",
		"b > 1 && a%b == b-1":             "fails",
		"b > 1 && a%b == 0":               "fails",
		"b < 9 && int(a)%int(b) < 0":      "fails",
		"b < 9 && int(a)%int(b) == -7":    "fails",
		"b < 9 && int(a)%int(b) < -7":     "^proved",
		"b < 9 && int(a)%int(b) > 7":      "^proved",
		"b < 9 && int(a)%(0-int(b)) == 7": "fails",
	} {
		code := "func f(a, b uint64) { if b > 0 && " + condition + " { panic(0) } }"
		theorem := theoremOf("f(arbitrary[uint64](), arbitrary[uint64]())")
		assert.Regexp(t, want, verify(t, code, "//proof:total\n"+theorem, ""), condition)
	}
}

// A counterexample is a verdict on the code only if no part of the proof is missing.
func TestOutcomeOfCounterexample(t *testing.T) {
	const count = "n := 0; for range s { n *= 2 }; "
	for _, c := range []struct {
		body, untrusted string
		want            coreproof.Outcome
	}{
		{count + "_ = n; return len(s)", "", coreproof.Violation},
		{count + "return n", "//proof:invariant f loop 1\nfunc h(gone bool) {}", coreproof.BadInput},
		{count + "return n", "", coreproof.BadInput},
		{count + "return n", "//proof:invariant f loop 1\nfunc h(n int) { holds(``, n > 0) }", coreproof.BadInput},
		{"return len(s)", "//proof:before bump\nfunc h() {}", coreproof.BadInput},
	} {
		p, err := loadSmall(t, "func f(s []uint8) int { "+c.body+" }", theoremOf(`n := f(s); holds("zero", n == 0)`),
			c.untrusted)
		require.NoError(t, err)
		_, outcome, err := newChecker(t, p).proveAll(t.Context(), p.theorems)
		require.NoError(t, err)
		assert.Equal(t, c.want, outcome, "%v", c)
	}
}

// A counterexample keeps all numbers small that the bug does not need to be large.
func TestCounterexampleIsSmall(t *testing.T) {
	const code = "func fits(size, limit int) bool {\nif limit < 0 {\nreturn false\n}\n" +
		"return size <= limit || size == 70000\n}"
	const contract = "//proof:contract fits\n" +
		`func spec(size, limit int) { ok := fits(size, limit); holds("It must fit.", !ok || size <= limit) }`
	p, err := loadSmall(t, code, "", contract)
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)
	text, refuted, err := p.explain(t.Context(), newChecker(t, p).z3, runs[0], runs[0].obligations[0])
	require.NoError(t, err)
	require.True(t, refuted)
	require.Regexp(t, `(?s)^FAIL code.go:\d+: in fits\s+It must fit.*size = 70000\s+limit = \d\n`, text)
	require.Regexp(t, `(?s)limit < 0: false.*return size <= limit \|\| size == 70000: true`, text)
	require.NotContains(t, text, "return false")
}
