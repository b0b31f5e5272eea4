package codeproof

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// classify returns the summary or the error for code that no theorem covers.
func classify(t *testing.T, code string, pins ...pin) string {
	return classifyWith(t, code, "", "", pins...)
}

// classifyWith is like classify, with further statements of the theorem and a further trusted text.
func classifyWith(t *testing.T, code, statements, trusted string, pins ...pin) string {
	theorem := theoremOf("var x uint8; bump(&x, 1); b.size(); " + statements)
	p, err := loadSmall(t, "type Node struct{ b *box }\n"+code, trusted+theorem, "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)
	summary, err := p.classify(runs, pins)
	if err != nil {
		return err.Error()
	}
	return summary
}

func TestClassification(t *testing.T) {
	require.Contains(t,
		classify(t, "func f(p pair, s []int) []int { p.x++; var t []int; t = append(t, len(s)); return t }"),
		"2 proved, 3 read-only, 0 trusted")
	for _, body := range []string{"b.n++", "b.p.x = 1", "s[0] = 1", "s = append(s, 1)", "global = 1", "bump(nil, 1)",
		"slices.Reverse(s)", "copy(s, s)", "g()", "var t []int; t = s; t = append(t, 1)", "for global = range 2 {}",
		"go panic(0)", "var c chan int; c <- 1", "var t = s; t = append(t, 1)", "_ = append(b.list, 1)",
		"var t []int; (t) = s; t = append(t, 1)"} {
		require.Contains(t, classify(t, "var global int\nfunc f(b *box, s []int, g func()) { "+body+" }"),
			"f may change the state", body)
	}

	const trusted = "const limit = 1\nfunc f(b *box) { n := b.n; b.n = n + limit; b.p.y++ }"
	message := classify(t, trusted, pin{patterns: []string{"f"}})
	reviewed := pin{digest: message[strings.LastIndex(message, " ")+1:], patterns: []string{"f"}}
	require.Contains(t, classify(t, trusted, reviewed), "1 trusted")
	require.Contains(t, classify(t, strings.NewReplacer("n := ", "/* a comment */ m := ", "= n ", "= m ").Replace(trusted),
		reviewed), "1 trusted")
	for _, edit := range [][2]string{
		{"n + limit", "n - limit"}, {"limit = 1", "limit = 2"}, {"b.p.y++", "b.p.x++"},
	} {
		require.Contains(t, classify(t, strings.Replace(trusted, edit[0], edit[1], 1), reviewed),
			"trusted code has changed")
	}
	require.Contains(t, classify(t, "func f() { g() }\nfunc g() {}", pin{patterns: []string{"f"}}),
		"the trusted f calls g")
}

// The directive "scope" covers every function that can reach the listed state.
func TestScopeIncludesCallers(t *testing.T) {
	p, err := loadSmall(t, `
var shared *box
func direct() { shared.n++ }
func caller() { direct() }
func indirect() { _ = caller }
var variable = direct
func throughVariable() { variable() }
func dynamic(s shape) { s.size() }
func unrelated(s square) { s.size() }`, "//proof:scope box", "")
	require.NoError(t, err)
	var names []string
	for f := range p.scope() {
		names = append(names, f.name)
	}
	require.ElementsMatch(t, []string{"box.size", "direct", "caller", "indirect", "throughVariable", "dynamic"}, names)
}

// A driver may call a step in any state, so a call from other code must not count as its proof.
// And a function whose body the proof replaces must be pinned, or any edit of it would be accepted.
func TestExecutionAloneCoversNoStepAndNoModel(t *testing.T) {
	const step = "func (n Node) Step() { n.b.n++ }\nfunc f(b *box) { Node{b}.Step() }"
	assert.Contains(t, classifyWith(t, step, "f(b)", ""), "Node.Step may change the state")
	for _, kind := range []string{"model", "trusted", "iterator"} {
		assert.Contains(t, classifyWith(t, "func f() {}", "", "//proof:"+kind+" f\nfunc g() { f() }"), "trusts f", kind)
	}
}

// A read-only function needs no theorem. If one could pass the library a callback that writes, it
// would change the state unseen. So only a literal or a named function that is read-only will do.
func TestCallbacks(t *testing.T) {
	const code = `
type compare = func(*box, int16) int
type hooks struct{ compare compare }
type comparer interface{ compare(*box, int16) int }
func write(b *box, n int16) int { b.n = n; return 0 }
func read(b *box, n int16) int { return int(b.n - n) }
func (pair) compare(*box, int16) int { return 0 }
func (h hooks) get() compare { return h.compare }
func (h hooks) all(s []*box) ([]*box, int16, compare) { return s, 1, h.compare }
var writer, Reader = write, read
var writingLiteral = func(b *box, n int16) int { b.n = n; return 0 }
func f[F ~compare, I ~func(func() bool)](s []*box, g compare, h hooks, c comparer, list []compare, generic F, seq I) {`
	isReadOnly := func(body string) bool {
		body = strings.ReplaceAll(body, "search(", "slices.BinarySearchFunc(s, 1, ")
		got := classifyWith(t, code+body+"}", "write(b, 1); writingLiteral(b, 1)", "")
		require.Regexp(t, `^(functions: .*|code.go:\d+: f may change the state.*)$`, got, body)
		return strings.HasPrefix(got, "functions: ")
	}
	for _, body := range []string{
		"search(write)", "search(writer)", "search(writingLiteral)", "search(Reader)",
		"search(func(b *box, n int16) int { b.n = n; return 0 })",
		"search(g)", "search(h.compare)", "search(c.compare)", "search(h.get())", "search(list[0])",
		"search(generic)", "search(compare(generic))", "slices.BinarySearchFunc(h.all(s))", "for range seq {}",
		"k := g; search(k)", "k := read; (k) = g; search(k)", "j, k := read, g; _ = j; search(k)",
		"_, _, k := h.all(s); search(k)", "k := g; j := read; _ = j; search(k)", "search(g); g = read",
		"type pair interface{ compare(*box, int16) int }; search(pair(c).compare)",
		"type pair interface{ compare(*box, int16) int }; pair(c).compare(s[0], 1)",
		"_ = writingLiteral", // it could return that to its caller
	} {
		assert.False(t, isReadOnly(body), body)
	}
	for _, body := range []string{
		"search((read))", "search(pair{}.compare)",
		"search(func(b *box, n int16) int { return read(b, n) })",
	} {
		assert.True(t, isReadOnly(body), body)
	}
}

func TestFunctionsInVariablesAreClassified(t *testing.T) {
	const reset = "var reset = []func(*box){func(*box) {}, func(b *box) { b.n = 0 }}\n"
	assert.Contains(t, classify(t, reset), "functions: ", "nothing can call it")
	assert.Contains(t, classify(t, strings.Replace(reset, "reset", "Reset", 1)), "Reset.func2 may change the state")
	assert.Contains(t, classify(t, reset+"func f(b *box) { reset[1](b) }", pin{patterns: []string{"f"}}),
		"the trusted f calls reset.func2")
}

// Package fmt may call these methods in any state, and not only where a theorem does.
func TestFormatMethodsMustBeReadOnly(t *testing.T) {
	for _, method := range []string{"String", "GoString", "Error", "Format"} {
		got := classifyWith(t, "func (b *box) "+method+"() string { b.n++; return `` }", "b."+method+"()", "")
		assert.Contains(t, got, "box."+method+" may change the state")
	}
}
