package codeproof

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file draws random programs from a grammar, whose file explains the notation.

var (
	//go:embed testdata/programs/grammar.txt
	grammarText string
	grammar     = parseGrammar(grammarText)

	weighted    = regexp.MustCompile(`^(\d)\* `)
	placeholder = regexp.MustCompile(`\$(=|\w+)|#`)
	section     = regexp.MustCompile(`<(code|proof|driver)> `)
	identifier  = regexp.MustCompile(`\.?\w+`)
)

// A nonterminal has the rules for one name. If shallow is not 0, only so many end the recursion.
type nonterminal struct {
	rules   []string
	shallow int
}

func parseGrammar(text string) map[string]*nonterminal {
	names := map[string]*nonterminal{}
	var current *nonterminal
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\n\t\t", "\r"), "\n") {
		switch rule, isRule := strings.CutPrefix(strings.ReplaceAll(line, "\r", "\n"), "\t"); {
		case line == "" || strings.HasPrefix(line, "//"):
		case !isRule:
			current = &nonterminal{}
			names[strings.TrimSuffix(line, ":")] = current
		case rule == "--":
			current.shallow = len(current.rules)
		case weighted.MatchString(rule):
			current.rules = append(current.rules, slices.Repeat([]string{rule[3:]}, int(rule[0]-'0'))...)
		default:
			current.rules = append(current.rules, rule)
		}
	}
	return names
}

// variables has the initial value of each variable, and its fields in an outcome. A program
// declares only those that it mentions.
var variables = []struct{ name, initial, observed string }{
	{"a", "in.a", "a: a"}, {"b", "uint8(2)", "b: b"}, {"n", "in.n", "n: n"}, {"u", "in.u", "u: u"},
	{"d", "in.d", "d: d"}, {"f", "in.f", "f: f"}, {"v", "pair{in.a, 7}", "v: v"},
	{"s", "[]uint8{5, 4, 3}", "s: see(s)"}, {"t", "[]uint8{7, 6}", "t: see(t)"},
	{"h", "holder{[]uint8{9, 8}, 10}", "x: h.x, h: see(h.list)"},
	{"o", "newBox(11)", "o: seeBox(o)"}, {"c", "newBox(15)", "c: seeBox(c)"},
	{"sh", "shape(square{in.a})", "sh: seeShape(sh)"},
	{"p", "&a", ""}, {"q", "&s", ""}, {"k", "func(int) bool { b++; return true }", ""},
}

// A sample is a random program: the function fSEED from an input to an outcome, and what it needs.
type sample struct {
	seed   uint64
	rule   string
	texts  map[string]string // by section: code, proof and driver
	inputs []string
	total  bool // the proof has the directive "total"
}

func (s sample) String() string {
	return fmt.Sprintf("%s\n// The proof (total: %v):\n%s\n// The driver:\n%s",
		s.texts["code"], s.total, s.texts["proof"], s.texts["driver"])
}

// Successive seeds take turns with and without the directive "total", and with and without reading
// the slices s and t at the end.
const variants = 4

type generator struct {
	*rand.Rand
	sample
	suffixes int
	slice    string // the last expansion of $s
}

// draw returns the program for a seed, whose statements are an expansion of the rule.
func draw(seed uint64, rule string) sample {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.sample = sample{seed: seed, rule: rule, texts: map[string]string{}}
	body := g.expand(rule, 4+g.IntN(3))
	mentions := body
	if strings.Contains(body, "for ") && g.IntN(2) == 0 {
		invariant := g.expand("$Invariant", 0)
		g.texts["proof"] += fmt.Sprintf("//proof:invariant f%d loop 1\n%s\n", seed, invariant)
		mentions += " " + invariant
	}
	start, outcome := g.declare(mentions)
	g.texts["code"] += fmt.Sprintf("func f%d(in input) outcome {\n%s%s\n}\n", seed, start,
		strings.ReplaceAll(body+"\nreturn DONE", "DONE", outcome))

	g.total = seed%2 == 0
	for _, f := range []string{"false", "true"} {
		g.inputs = append(g.inputs, "{"+strings.Join([]string{
			g.pick("0", "1", "2", "3", "128", "254", "255"), g.pick("0", "-1", "3", "32767", "-32768", "300"),
			g.pick("0", "3", "18446744073709551615", "9223372036854775808", "70000"),
			g.pick("0", "-7", "3", "9223372036854775807", "-9223372036854775808"), f,
		}, ", ")+"}")
	}
	return g.sample
}

func (g *generator) pick(list ...string) string { return list[g.IntN(len(list))] }

// declare returns the declarations of the variables in a text, and an outcome with their values.
func (g *generator) declare(text string, except ...string) (start, outcome string) {
	words := identifier.FindAllString(text, -1)
	for _, v := range slices.Backward(variables) {
		if !slices.Contains(words, v.name) || slices.Contains(except, v.name) {
			continue
		}
		words = append(words, identifier.FindAllString(v.initial, -1)...)
		start = fmt.Sprintf("%s := %s; _ = %[1]s\n", v.name, v.initial) + start

		// Reading a slice at the end may be the only reason for a refusal, and so hide a mistake.
		if v.observed != "" && (!strings.HasPrefix(v.initial, "[]") || g.seed%variants < 2) {
			outcome = v.observed + ", " + outcome
		}
	}
	return start, "outcome{" + outcome + "}"
}

// expand returns the statement or expression of a rule, and adds its sections to the sample.
func (g *generator) expand(rule string, depth int) string {
	g.suffixes++
	rule = strings.ReplaceAll(rule, "@", fmt.Sprint(g.seed, "_", g.suffixes))
	rule = strings.ReplaceAll(rule, "SEED", fmt.Sprint(g.seed))
	var expansions []string
	text := placeholder.ReplaceAllStringFunc(rule, func(name string) string {
		switch name {
		case "#":
			return strconv.Itoa(20 + g.IntN(80))
		case "$=":
			return expansions[0]
		}
		expansions = append(expansions, g.derive(name[1:], depth))
		return expansions[len(expansions)-1]
	})
	parts := section.Split(text, -1)
	for i, name := range section.FindAllStringSubmatch(text, -1) {
		g.texts[name[1]] += parts[i+1] + "\n"
	}
	return strings.TrimSpace(parts[0])
}

func (g *generator) derive(name string, depth int) string {
	switch {
	case name == "Body":
		body := g.expand(g.pick("$Assign", "$Write"), depth-1)
		start, _ := g.declare(body, "o", "c")
		return "in := input{}; _ = in\n" + start + body
	case name == "s" && g.slice != "" && g.IntN(4) > 0:
		return g.slice // sharing needs the same slice several times
	case grammar[name].rules == nil:
		return ""
	}
	rules := grammar[name].rules
	if shallow := grammar[name].shallow; shallow > 0 && g.IntN(3) >= depth {
		rules = rules[:shallow]
	}
	text := g.expand(g.pick(rules...), depth-1)
	if name == "s" {
		g.slice = text
	}
	return text
}
