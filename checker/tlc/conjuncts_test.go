package tlc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

// A conjunct is an operand of a /\.
type conjunct struct {
	name string // "TypeOK: crashes \in 0 .. MaxCrashes"
	line int
	from tlamodule.Token
	to   tlamodule.Token // to is inclusive.
}

// conjunctsOf lists the operands of each /\ in the part of a module between two
// texts, in its order.
func conjunctsOf(text, from, to string) []conjunct {
	c := conjunctFinder{text: text, tokens: tlamodule.Tokens(text)}
	first, last := strings.Index(text, from), strings.Index(text, to)
	operator := ""
	for i, t := range c.tokens {
		if tlamodule.Defines(c.tokens[i:]) {
			operator = t.Text
		}
		if t.Text != `/\` || t.Offset < first || last < t.Offset {
			continue
		}
		if !c.begins(i) {
			c.add(operator, c.start(i), i-1)
		}
		c.add(operator, i+1, c.end(i+1, c.begins(i)))
	}
	slices.SortStableFunc(c.found, func(a, b conjunct) int { return cmp.Compare(a.from.Offset, b.from.Offset) })
	return slices.CompactFunc(c.found, func(a, b conjunct) bool {
		return a.from.Offset == b.from.Offset && a.to.Offset == b.to.Offset
	})
}

type conjunctFinder struct {
	text   string
	tokens []tlamodule.Token
	found  []conjunct
}

// weaker lists the operators that bind less tightly than /\, and other tokens that end its
// operands.
var weaker = []string{`\/`, "=>", "<=>", "~>", "THEN", "ELSE", "IN", ",", ":", "->", "[]", "==", `/\`}

// begins reports whether token i is the bullet of a list item, as opposed to an infix /\ or \/.
func (c *conjunctFinder) begins(i int) bool {
	return i == 0 || c.tokens[i-1].Line != c.tokens[i].Line ||
		slices.Contains(append(weaker, "(", "["), c.tokens[i-1].Text)
}

// add records the tokens from first to last, inclusive, as a conjunct. It skips a nested list,
// whose items are recorded separately.
func (c *conjunctFinder) add(operator string, first, last int) {
	if first > last || c.tokens[first].Text == `/\` {
		return
	}
	from, to := c.tokens[first], c.tokens[last]
	name := fmt.Sprintf("%s: %s", operator, oneLine(c.text[from.Offset:to.End()]))
	c.found = append(c.found, conjunct{name: name, line: from.Line, from: from, to: to})
}

// start returns the first token of the left operand of the /\ at i.
func (c *conjunctFinder) start(i int) int {
	depth := 0
	for j := i - 1; j >= 0; j-- {
		switch t := c.tokens[j].Text; {
		case t == ")" || t == "]" || t == "}" || t == ">>":
			depth++
		case t == "(" || t == "[" || t == "{" || t == "<<":
			if depth--; depth < 0 {
				return j + 1
			}
		case depth == 0 && slices.Contains(weaker, t):
			return j + 1
		}
	}
	return 0
}

// end returns the last token of the operand that begins at i. A list item is one operand, unless it
// is itself a chain of /\.
func (c *conjunctFinder) end(i int, item bool) int {
	margin := c.tokens[i-1].Column
	depth, chained := 0, 0
	greedy := slices.Contains([]string{`\A`, `\E`, "CHOOSE", "LET", "IF", "CASE"}, c.tokens[i].Text)
	for j := i; j < len(c.tokens); j++ {
		t := c.tokens[j]
		newLine := t.Line != c.tokens[j-1].Line
		switch {
		case t.Text == "(" || t.Text == "[" || t.Text == "{" || t.Text == "<<":
			depth++
		case t.Text == ")" || t.Text == "]" || t.Text == "}" || t.Text == ">>":
			depth--
		}
		switch {
		case depth < 0, t.Column == 1, newLine && t.Column <= margin && item:
			return cmp.Or(chained, j) - 1
		case depth > 0 || greedy:
		case t.Text == `/\` && !c.begins(j):
			if !item {
				return j - 1
			}
			chained = cmp.Or(chained, j)
		case item && (t.Text == `/\` || t.Text == `\/`) && c.begins(j): // An item with a nested list is one operand.
			chained, greedy = 0, true
		case !slices.Contains(weaker, t.Text):
		case item:
			chained, greedy = 0, true
		default:
			return j - 1
		}
	}
	return len(c.tokens) - 1
}

// without rewrites each conjunct c as (Without(17) \/ (c)), numbering them from 1. Conjuncts keep
// their columns, because lists are aligned by column.
func without(text string, all []conjunct) string {
	inserted := map[int]string{}
	for i, c := range all {
		inserted[c.from.Offset] += fmt.Sprintf(`(Without(%d) \/ (`, i+1) + "\n" + strings.Repeat(" ", c.from.Column-1)
		inserted[c.to.End()] += "))"
	}
	var b strings.Builder
	at := 0
	for _, offset := range slices.Sorted(maps.Keys(inserted)) {
		b.WriteString(text[at:offset] + inserted[offset])
		at = offset
	}
	return b.String() + text[at:]
}
