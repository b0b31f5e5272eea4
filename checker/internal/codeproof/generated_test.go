package codeproof

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/proof"
)

var programs = flag.Int("programs", 30, "number of generated programs")

// A generator writes random functions that cannot panic.
type generator struct {
	*rand.Rand
	loops bool
}

const generatedParams = "a uint8, b int16, c uint64, d int, f bool"

const generatedPrelude = `
type result struct {
	a, size, first, last uint8
	b, n, m              int16
	c                    uint64
	d, length            int
	f                    bool
	p, q                 pair
}
`

const generatedStart = `
	p, o := pair{a, b}, &box{n: b, p: pair{y: 7}}
	other := o
	if f {
		other = &box{n: 3}
	}
	var sh shape = square{a}
	s := []uint8{1, a, 3}
	done := func() result {
		size := sh.size()
		return result{a, size, s[0], s[len(s)-1], b, o.n, other.n, c, d, len(s), f, p, o.p}
	}
`

var integerTypes = []string{"uint8", "int16", "uint64", "int"}

var integerPlaces = map[string][]string{
	"uint8": {"a", "p.x", "o.p.x", "other.p.x", "s[1]", "s[len(s)-1]"}, "int16": {"b", "p.y", "o.n", "other.n"},
	"uint64": {"c"}, "int": {"d"},
}

func (g generator) pick(list ...string) string { return list[g.IntN(len(list))] }

func (g generator) integer(typ string, depth int) string {
	if depth == 0 {
		return g.pick(integerPlaces[typ]...)
	}
	left, right, constant := g.integer(typ, depth-1), g.integer(typ, g.IntN(depth)), g.pick("1", "2", "7", "100")
	return g.pick(
		"("+left+g.pick(" + ", " - ")+right+")",
		"("+left+g.pick(" + ", " - ", " * ", " / ", " % ")+constant+")",
		g.pick("min(", "max(")+left+", "+right+")",
		typ+"("+g.integer(g.pick(integerTypes...), depth-1)+")",
		"(-"+left+")",
		left,
	)
}

func (g generator) condition(depth int) string {
	typ := g.pick(integerTypes...)
	comparison := g.integer(typ, 1) + g.pick(" < ", " <= ", " > ", " >= ", " == ", " != ") +
		g.pick(g.integer(typ, 0), "0", "3")
	if depth == 0 {
		return g.pick(comparison, comparison, comparison, "f", "(p == o.p)", "o == other", "(sh == shape(p))",
			"s[1:][0] > 2")
	}
	return g.pick("!("+g.condition(depth-1)+")", "("+comparison+g.pick(" && ", " || ")+g.condition(depth-1)+")",
		comparison)
}

func (g generator) simpleStatement() string {
	typ := g.pick(integerTypes...)
	place, other, v := g.integer(typ, 0), g.integer(typ, 0), g.integer(typ, 2)
	small := g.integer("uint8", 1)
	swap := place + ", " + other + " = " + other + ", " + place
	if typ == "uint8" {
		swap = "a, p.x = p.x, a"
	}
	return g.pick(
		place+g.pick(" = ", " += ", " -= ")+v, place+" = "+v, place+g.pick("++", "--"), swap,
		"f = "+g.condition(1), "o.p = p", "p = other.p", "p = pair{y: b}", "other = &box{p: p}", "o, other = other, o",
		"sh = "+g.pick("p", "o", "square{"+small+"}"),
		"{ before := bump(&"+g.pick("a", "p.x", "o.p.x")+", "+small+"); s[0] = before }",
		"{ q := &a; if f { q = &p.x }; *q = "+small+" }",
		"func() { a := "+small+"; p.x = a; d++ }()",
		"s = append(s, "+small+")", "s = slices.Insert(s, "+g.pick("0", "2")+", "+small+")",
		"d = copy("+g.pick("s, s[1:]", "s[1:], s", "s[:2], []uint8{a}")+")",
		"clear("+g.pick("s", "s[1:2]", "s[2:]")+")",
		"{ t := make([]uint8, len(s)+1); copy(t, s); s = slices.Clone(t) }", "s = append(s, []uint8{a, 2}...)",
		"other = new(box)",
		"if q, ok := sh.(pair); ok { p = q } else { a = q.x }",
		"{ var q pair; var z = a; q.x = z; p = q }",
	)
}

// block returns statements. jump is one that may end it.
func (g generator) block(depth int, jump string) string {
	var lines []string
	for range 1 + g.IntN(3) {
		if depth == 0 || g.IntN(2) == 0 {
			lines = append(lines, g.simpleStatement())
			continue
		}
		inner := func(jump string) string { return g.block(depth-1, jump) }
		switch g.IntN(6) {
		case 0:
			lines = append(lines, "if "+g.condition(1)+" {\n"+inner(jump)+"\n} else {\n"+inner(jump)+"\n}")
		case 1:
			lines = append(lines, "if "+g.condition(1)+" {\n"+inner(jump)+"\n"+jump+"\n}")
		case 2:
			lines = append(lines,
				"switch a % 4 {\ndefault:\n"+inner("break")+"\ncase 0, 2:\n"+inner(jump)+"\ncase 1:\n}")
		case 3:
			lines = append(lines,
				"switch {\ncase "+g.condition(0)+":\n"+inner("break")+"\ncase d > 0:\n"+inner(jump)+"\n}")
		case 4:
			lines = append(lines,
				"switch v := sh.(type) {\ncase square:\na = v.side\ncase pair, nil:\n"+inner(jump)+"\n}")
		default:
			if g.loops {
				header := g.pick("for range a % 3", "for i := 0; i < 2; i++", "for range []int{1, 2}")
				lines = append(lines, header+" {\n"+inner(g.pick("break", "continue", "return done()"))+"\n}")
			}
		}
	}
	return strings.Join(lines, "\n")
}

func (g generator) arguments(k int) []string {
	return []string{
		fmt.Sprint([]int{0, 255, 2, 129}[k] ^ g.IntN(2)), g.pick("0", "-1", "3", "32767", "-32768", "300"),
		g.pick("0", "3", "18446744073709551615", "9223372036854775808", "70000"),
		g.pick("0", "-7", "3", "9223372036854775807", "-9223372036854775808"), g.pick("true", "false"),
	}
}

// For each input, the formula must allow the result of the compiled program. Unless the program has
// a loop, for which there is no invariant, it must allow no other.
func TestGeneratedPrograms(t *testing.T) {
	const inputs = 4
	code, calls := generatedPrelude, ""
	var arguments [][]string
	for i := range *programs {
		g := generator{rand.New(rand.NewPCG(uint64(i), 0)), i%3 == 2}
		code += fmt.Sprintf("func f%d(%s) result {%s%s\n%s\nreturn done()\n}\n",
			i, generatedParams, generatedStart, g.block(2, "return done()"), g.block(2, "return done()"))
		for k := range inputs {
			arguments = append(arguments, g.arguments(k))
			calls += fmt.Sprintf("fmt.Printf(\"%%#v\\n\", f%d(%s))\n", i,
				strings.Join(arguments[len(arguments)-1], ", "))
		}
	}
	file := filepath.Join(t.TempDir(), "main.go")
	main := "package main\nimport (\"fmt\"; \"slices\")\nvar _ = slices.Max[[]int]\n" + smallTypes + code +
		"func main() {\n" + calls + "}\n"
	require.NoError(t, os.WriteFile(file, []byte(main), 0o644))
	out, err := exec.Command("go", "run", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	results := strings.Split(strings.ReplaceAll(string(out), "main.", ""), "\n")

	theorems := ""
	for i := range *programs {
		theorems += fmt.Sprintf("//proof:theorem\nfunc prove%d(%s) {\ngot := f%[1]d(a, b, c, d, f)\n", i,
			generatedParams)
		for k := i * inputs; k < (i+1)*inputs; k++ {
			a := arguments[k]
			theorems += fmt.Sprintf("if a == %s && b == %s && c == %s && d == %s && f == %s { observe(got == %s) }\n",
				a[0], a[1], a[2], a[3], a[4], results[k])
		}
		theorems += "}\n"
	}
	theorems += "func observe(equal bool) {\n" +
		"if arbitrary[bool]() { holds(`only`, equal) } else { holds(`allowed`, !equal) } }"
	p, err := loadSmall(t, code, theorems, "")
	require.NoError(t, err)
	runs, err := executeAll(p)
	require.NoError(t, err)
	c := newChecker(t, p)
	for i, r := range runs {
		f := p.functions[fmt.Sprint("f", i)].decl
		// With triggers alone, z3 stops at a model that it cannot check against the axioms of
		// slices.
		answers, err := c.z3.run(t.Context(), "(set-option :smt.mbqi false)\n"+r.script(r.obligations, resourceLimit),
			func(string) bool { return false })
		require.NoError(t, err)
		allowed := 0
		for k, o := range r.obligations {
			if o.rule == "allowed" {
				require.NotEqualValues(t, proof.Unsat, answers[k], "the formula excludes what this does: %s",
					p.source(f))
				allowed++
			} else if len(loopsOf(f)) == 0 {
				require.EqualValues(t, proof.Unsat, answers[k], "%s: the formula allows more than this does: %s",
					o.rule, p.source(f))
			}
		}
		require.Equal(t, inputs, allowed, p.source(f))
	}
}
