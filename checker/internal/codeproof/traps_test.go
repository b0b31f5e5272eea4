package codeproof

import (
	"strings"
	"testing"
)

// Each of these programs has a false theorem if the prover lacks one refusal. The grammar can
// derive their like, but a small sample need not contain it. The notation is the grammar's.
var traps = []string{
	// A clone has the same elements, but another array.
	"p = &s[0]; s = slices.Clone(s); *p = 2; b = s[0]",
	"p = &o.list[0]; o.list = slices.Clone(o.list); *p = 2",
	"s, t = slices.Clone(s), s; p = &s[0]; s = t; *p = 2; b = s[0]",
	`p = &s[0]; g@(&s); *p = 2; b = s[0] <code> func g@(q *[]uint8) { *q = slices.Clone(*q) }
	<proof> //proof:opaque g@`,

	// An array gets a second user.
	"s, h = s[:0], holder{s, 1}; s = append(s, 2)",
	"func(r []uint8, g holder) { s = r; h = g }(s, holder{s, 1}); s[0] = 2",
	"o = &box{list: s, kept: s}; poke(o)",
	"h.list = pick(f, source(o), source(h)).items(); poke(o)",
	"h.list = *pick(f, &s, &t); s[0] = 2",
	"q = &[]uint8{1}; s = *q; s[0] = 2; b = (*q)[0]",
	"h.list = func() []uint8 { r := []uint8{1}; t = r; return r }(); o.list = t; poke(o)",
	"var r table; r.put(1); e := r.find(); r.put(2); a = *e",
	"var r table; r.put(1); e := pick(f, nil, r.find()); r.put(2); a = *e",
	"var r table; r.put(1); e := []*uint8{r.find()}; r.put(2); a = *e[0]",

	// Go means something else than it seems to.
	"o.visit().list = append(o.visit().list, 1)",
	"f = []*box{{}}[0] == nil",
	"var e, r tally; f = e == r",
	`b = g@(p) <code> func g@(p *uint8) uint8 {
		r := p; for i := uint8(0); ; *r, r = 9, p { if i > 0 { return i }; i++; r = &i } }
	<proof> //proof:invariant g@ loop 1
	func invariant@(i uint8) { holds("", i == 0 || i == 9) }`,

	// A package variable is no constant.
	"d = g@ <code> var g@ = 1; func init() { g@++ }",
	"d = g@ <code> var g@ = 5; func init() { for g@ = range 2 {} }",
	"v = g@ <code> var g@ = pair{}; func init() { g@.grow() }",
	`Set@(false); v = g@ <code> var g@ = pair{}; func Set@(on bool) { if on { g@.x = 1 } }
	<driver> func init() { Set@(true) }`,
	"d = g@ <code> var g@ = 1; func Get@() *int { return &g@ } <driver> func init() { *Get@() = 2 }",
	"d = g@[0] <code> var g@ = []int{1}; func Get@() []int { return g@ } <driver> func init() { Get@()[0] = 2 }",
	`a = early@ <code> type reader@ struct{}; type getter@ interface{ get@() uint8 }
	func (reader@) get@() uint8 { return late@ }; var early@ = getter@(reader@{}).get@(); var late@ = last(1)`,

	// A function without a theorem writes.
	"<code> func g@(w wrapper, l boxes) { w.n++ } <driver> func init() { watchBox(SEED, g@) }",
	`<code> func g@(w wrapper, _ boxes) { var r list; r = append(r, 1).or(w.box.list[:0]); r = append(r, 9) }
	<driver> func init() { watchBox(SEED, g@) }`,

	// A contract or an invariant hides an effect.
	`t = o.list; g@(o); b = t[0] <code> func g@(o *box) { poke(o) }
	<proof> //proof:contract g@ everything
	func contract@(o *box) { holds("", o != nil); g@(o) }`,
	`r := g@(o); e := *r; o.p.x++; f = e == *r <code> func g@(o *box) *uint8 { return &o.p.x }
	<proof> //proof:contract g@
	func contract@(o *box) { holds("", o != nil); g@(o) }`,
	`r := g@(&v); e := *r; v.x++; f = e == *r <code> func g@(v *pair) *uint8 { return &v.x }
	<proof> //proof:opaque g@`,
	`s = g@(s, h); clear(s) <code> func g@(_ []uint8, h holder) []uint8 { return h.list }
	<proof> //proof:opaque g@`,
	`var r []uint8; t = g@(&r); e := t[0]; r[0]++; f = e == t[0]
	<code> func g@(q *[]uint8) []uint8 { *q = append(*q, 1); return *q }
	<proof> //proof:opaque modifies g@`,
	`t = s; g@(&t); e := t[0]; s[0]++; f = e == t[0] <code> func g@(q *[]uint8) { for range 1 {} }
	<proof> //proof:invariant g@ loop 1
	func invariant@(q *[]uint8) { known("", q, same@(*q)) }
	//proof:define
	func same@(s []uint8) []uint8 { return s }`,

	// A contract is used where it was not proved.
	`b = g@(2) <code> func g@(a uint8) uint8 { if a < 2 { return 9 / a }; return g@(a - 2) }
	<proof> //proof:contract g@
	func contract@(a uint8) { holds("", a > 0); g@(a) }`,
	`f = g@(nil) <code> func g@(v *pair) bool { return v == nil }
	<proof> //proof:contract g@
	func contract@(v *pair) { f := g@(v); holds("", !f) }`,
	`b = g@(a) <code> type cell@[T any] struct{ e T }; func (cell@[T]) one() uint8 { return 1 }
	func g@[T any](e T) uint8 { return cell@[T]{e}.one() }
	<proof> //proof:contract cell@.one
	func contract@[T any](e cell@[T]) { b := e.one(); holds("", b == 0) }`,
	`g@(&v, f) <code> func g@(v *pair, f bool) { if f { v.x++ } }
	<proof> //proof:contract g@ local
	func contract@(v *pair, f bool) { holds("", !f); g@(v, f) }`,
	`f = slices.ContainsFunc([]uint8{0}, g@) <code> func g@(a uint8) bool { return 9/a == 0 }
	<proof> //proof:contract g@ local
	func contract@(a uint8) { holds("", a > 0); g@(a) }`,
	`b = h@(a) <code> func g@(a uint8) uint8 { if a < 255 { panic(0) }; return a }
	func h@(a uint8) uint8 { return a }
	<proof> //proof:contract g@
	func contract@(a uint8) { g@(a); holds("", a == 255) }
	//proof:before h@
	func before@(a uint8) { g@(a) }`,
	`b = h@(a) <code> func g@(a uint8) uint8 { for a < 255 {}; return a }; func h@(a uint8) uint8 { return a }
	<proof> //proof:contract g@
	func contract@(a uint8) { g@(a); holds("", a == 255) }
	//proof:before h@
	func before@(a uint8) { g@(a) }`,
	`f = cell@[uint8](300).cut() == cell@[int16](300).cut() <code> type cell@[T uint8 | int16] int
	func (e cell@[T]) cut() int { return int(T(e)) }
	<proof> //proof:opaque cell@.cut`,

	// The library does more than its model.
	`e := g@(o); o.n++; f = e == g@(o) <code> func g@(o *box) string { return fmt.Sprintf("%v", o) }
	<proof> //proof:opaque g@`,
	`var r loud@; _ = fmt.Sprintf("%v", &r); a = r.n <code> type loud@ struct{ n uint8 }
	func (r *loud@) String() string { r.n++; return "" }`,
	`f = slices.Contains([]source{h}, source(h))`,

	// The proof contradicts itself.
	`b = g@(a) <code> func g@(a uint8) uint8 { return a }
	<proof> //proof:before g@
	func before@() { yes@(0); no@(0) }
	//proof:define
	func yes@(i int) bool { return forall(func(int) bool { return no@(i) }) }
	//proof:define
	func no@(i int) bool { return forall(func(int) bool { return !yes@(i) }) }`,
	`g@() <code> func g@() {}
	<proof> //proof:before g@
	func before@() {
	var s []uint8; lemma@(exists(func(i int) bool { return i >= 300 && s[i] == s[300] }), true, s) }
	//proof:lemma
	func lemma@(f, g bool, s []uint8) {
	holds("", exists(func(i uint8) bool { return (g || s[i] == s[0]) && f }) || !f) }`,
}

func TestTrapsHaveNoFalseTheorem(t *testing.T) {
	var samples []sample
	for _, rule := range traps {
		n := variants
		if strings.Contains(rule, " local\n") {
			n *= 5 // only every fifth seed calls it from another file
		}
		samples = append(samples, drawMany(uint64(len(samples)), n, rule)...)
	}
	judgePrograms(t, samples, &tally{})
}
