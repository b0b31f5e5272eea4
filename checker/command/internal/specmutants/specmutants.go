// Package specmutants runs mutation tests on the specification: it changes one operator at a time,
// and some model must detect the change.
//
// [allMutants] lists the mutants of the protocol, its invariants and its properties. [Run] samples
// them at random and, for each, runs the models of a tier until a result differs from its pin.
//
// The command is "check spec --mutants".
package specmutants

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/text/abbrev"
)

// Mutant is one change of a module.
type Mutant struct {
	Module   string // Module is a file name, such as "MultiPaxos.tla".
	Operator string // Operator is the operator that is changed.
	Rule     string // Rule names the mutation rule.
	Line     int    // Line is the line of the change, from 1.

	from, to int // The bytes from..to are replaced with by.
	by       string
}

// Apply returns the changed module.
func (m Mutant) Apply(text string) string { return text[:m.from] + m.by + text[m.to:] }

// Before returns the original line, or the replaced text if that spans several lines.
func (m Mutant) Before(text string) string { return m.excerpt(text, text[m.from:m.to]) }

// After returns the same text with the change.
func (m Mutant) After(text string) string { return m.excerpt(text, m.by) }

// Limits, in runes, of a line in the table and of its context before the change.
const (
	maxExcerpt = 90
	maxContext = 40
)

func (m Mutant) excerpt(text, changed string) string {
	left, right := "", ""
	if !strings.Contains(text[m.from:m.to], "\n") {
		left = strings.TrimLeft(text[strings.LastIndexByte(text[:m.from], '\n')+1:m.from], " ")
		right, _, _ = strings.Cut(text[m.to:], "\n")
	}
	if runes := []rune(left); len(runes) > maxContext {
		left = "…" + string(runes[len(runes)-maxContext+1:])
	}
	line := strings.Join(strings.Fields(left+changed+right), " ")
	return cmp.Or(abbrev.Truncate(line, maxExcerpt), "(nothing)")
}

// livenessHeading starts the liveness properties in MCLive.tla. The text before it only defines
// models.
const livenessHeading = "(* What happens in the end"

// exempt matches the operators that are never mutated: declarations, initial states and lists of
// steps. Any change to them would be detected trivially.
var exempt = regexp.MustCompile(`^(vars|Init\w*|Next|Spec|Receive\w+|First\w+)$`)

// shuffled returns the mutants in a random order, which depends on the seed alone.
func shuffled(all []Mutant, seed uint64) []Mutant {
	list := slices.Clone(all)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// allMutants lists every change that the rules can make, in the order of the module.
func allMutants(module, text string) []Mutant {
	f := finder{module: module, text: text, tokens: tlamodule.Tokens(text)}
	first := strings.Index(text, livenessHeading)
	for i, t := range f.tokens {
		if t.Offset < first {
			continue
		}
		if tlamodule.Defines(f.tokens[i:]) {
			f.operator = t.Text
		}
		if f.operator == "" || exempt.MatchString(f.operator) {
			continue
		}
		for _, rule := range rules {
			rule(&f, i)
		}
	}
	return f.found
}
