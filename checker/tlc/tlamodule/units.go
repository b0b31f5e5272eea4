package tlamodule

// This file finds the definitions in TLA+ text, for all tools. It accepts any text, because TLC
// reports syntax errors with their places.

import (
	"regexp"
	"slices"
	"strings"
)

// A Unit is a part of a module at its top level: a definition, or a statement such as EXTENDS.
type Unit struct {
	Tokens []Token // all its tokens
	Name   string  // the name that the unit defines, or "" for a statement
	Body   []Token // the tokens after ==

	Parameters bool // the definition is an operator with parameters, or a function as in f[x \in S]
	Local      bool // the definition is LOCAL
	Nested     bool // the unit belongs to a module within the module
}

var (
	// Header matches the first line of a module, and captures the name.
	Header = regexp.MustCompile(`----+\s*MODULE\s+(\w+)`)

	// isInfix matches the operator in a definition such as a \prec b == a < b.
	isInfix = regexp.MustCompile(`^(\\\w+|[-+*/&|$%^#=:])$`).MatchString

	statements = strings.Fields(`EXTENDS INSTANCE LOCAL RECURSIVE CONSTANT CONSTANTS VARIABLE VARIABLES
		ASSUME ASSUMPTION AXIOM THEOREM LEMMA COROLLARY PROPOSITION USE HIDE`)

	// Nesting is 1 for a token that opens brackets or a LET, and -1 for a token that closes them.
	Nesting = map[string]int{"(": 1, "[": 1, "{": 1, "<<": 1, "LET": 1, ")": -1, "]": -1, "}": -1, ">>": -1, "IN": -1}
)

// Units splits a module into its units. Like TLC, it ignores the text before and after the module.
func Units(text string) (units []Unit) {
	l := lexer{text: text, line: 1, keepRules: true}
	depth := 1 // of modules
	if at := Header.FindStringIndex(text); at != nil {
		l.skip(at[0])
		depth = 0
	}
	for l.next() {
	}
	for rest := l.tokens; len(rest) > 0; {
		n := 0 // A line of dashes or equals signs ends a unit.
		for n < len(rest) && !isRule(rest[n].Text) {
			n++
		}
		if textAt(rest, 0) == "MODULE" {
			depth++
		} else {
			units = append(units, split(rest[:n], depth > 1)...)
		}
		if strings.HasPrefix(textAt(rest, n), "=") {
			if depth--; depth == 0 {
				break
			}
		}
		rest = rest[min(n+1, len(rest)):]
	}
	return units
}

// split divides tokens into units. A name before == begins a definition, unless the name is inside
// brackets, a LET or a proof, or is that of a theorem.
func split(tokens []Token, nested bool) (units []Unit) {
	u, from, body, inProof := Unit{}, 0, 0, false
	begin := func(next Unit, first, nextBody int) {
		if first = max(first, from); first > from {
			u.Tokens, u.Body, u.Nested = tokens[from:first:first], tokens[min(body, first):first:first], nested
			units = append(units, u)
		}
		u, from, body = next, first, nextBody
	}
	for i := 0; i < len(tokens); i = skip(tokens, i) {
		before, t, equals := textAt(tokens, i-1), tokens[i].Text, i+1
		if next := textAt(tokens, equals); next == "(" || next == "[" {
			equals = skip(tokens, equals)
		}
		sign := textAt(tokens, equals)
		switch inProof = t == "DEFINE" || inProof && t != "QED"; {
		case inProof || before == "==" || before == "≜" || before == "LOCAL" && t == "INSTANCE":
		case slices.Contains(statements, t):
			begin(Unit{}, i, len(tokens))
		case wordLength(t) == 0 || sign != "==" && sign != "≜":
		case isInfix(before):
			first := i - 1
			for isInfix(textAt(tokens, first)) {
				first--
			}
			begin(Unit{Name: before, Parameters: true}, first, equals+1)
		case before == "LOCAL":
			begin(Unit{Name: t, Parameters: equals > i+1, Local: true}, i-1, equals+1)
		case !slices.Contains(statements, before):
			begin(Unit{Name: t, Parameters: equals > i+1}, i, equals+1)
		}
	}
	begin(Unit{}, len(tokens), 0)
	return units
}

// textAt returns the text of token i, or "" if there is none.
func textAt(tokens []Token, i int) string {
	if i < 0 || i >= len(tokens) {
		return ""
	}
	return tokens[i].Text
}

// skip returns the index after token i, or after the brackets or the LET … IN that token i opens.
func skip(tokens []Token, i int) int {
	for depth := 0; i < len(tokens); i++ {
		if depth += Nesting[tokens[i].Text]; depth <= 0 {
			return i + 1
		}
	}
	return i
}

// An Operator is the place of a definition with parameters, for showing it to a reader.
type Operator struct {
	File        string
	Line        int      // the line of the name
	First, Last int      // the lines of the definition, including the comment before it
	Lines       []string // all lines of the file
}

// Operators returns the definitions with parameters, by name.
func Operators(modules []Module) map[string]Operator {
	operators := map[string]Operator{}
	for _, m := range modules {
		lines := strings.Split(m.Text, "\n")
		for _, u := range Units(m.Text) {
			o := Operator{m.File, u.Tokens[0].Line, u.Tokens[0].Line, u.Tokens[len(u.Tokens)-1].Line, lines}
			for o.First > 1 && strings.HasPrefix(lines[o.First-2], `\*`) {
				o.First--
			}
			if u.Parameters {
				operators[u.Name] = o
			}
		}
	}
	return operators
}

// Defines reports whether tokens begin with a top-level operator definition: a name at the left
// margin, optional parameters, and ==. Indented definitions belong to a LET.
func Defines(tokens []Token) bool {
	for i, t := range tokens {
		switch {
		case i == 0 && t.Column > 1, i == 1 && t.Text != "(" && t.Text != "==", i > 0 && t.Column == 1:
			return false
		case t.Text == "==":
			return true
		}
	}
	return false
}
