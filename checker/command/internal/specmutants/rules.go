package specmutants

import (
	"slices"

	"multipaxos/checker/tlc/tlamodule"
)

// This file has the small edits that turn a TLA+ module into mutants, such as dropping a conjunct.

// rules are the mutation operators. Each looks at one token.
var rules = []func(f *finder, i int){
	swapSymbol, swapEquality, swapMembership, dropUnion, addOne, negateIf, dropUpdate,
	dropConjunct, dropEffect, dropSend,
	swapArguments,
}

// A finder collects the possible mutants of a module.
type finder struct {
	module   string
	text     string
	tokens   []tlamodule.Token
	operator string
	found    []Mutant
}

// is reports whether token i is one of texts.
func (f *finder) is(i int, texts ...string) bool {
	return i >= 0 && i < len(f.tokens) && slices.Contains(texts, f.tokens[i].Text)
}

// nesting is 1 for an opening bracket, -1 for a closing one, and 0 for other tokens.
func (f *finder) nesting(i int) int {
	switch {
	case f.is(i, "(", "[", "{", "<<"):
		return 1
	case f.is(i, ")", "]", "}", ">>"):
		return -1
	}
	return 0
}

// closing returns the token that closes bracket i, or the number of tokens if there is none.
func (f *finder) closing(i int) int {
	for depth := 0; i < len(f.tokens); i++ {
		if depth += f.nesting(i); depth == 0 {
			break
		}
	}
	return i
}

// replace adds the mutant that replaces the tokens from..to, inclusive.
func (f *finder) replace(rule string, from, to int, by string) {
	if to >= len(f.tokens) {
		return
	}
	first := f.tokens[from]
	f.found = append(f.found, Mutant{Module: f.module, Operator: f.operator, Rule: rule, Line: first.Line,
		from: first.Offset, to: f.tokens[to].End(), by: by})
}

// source returns the text of the tokens from..to, inclusive.
func (f *finder) source(from, to int) string { return f.text[f.tokens[from].Offset:f.tokens[to].End()] }

// swaps are the symbols and names that are exchanged one for one.
var swaps = map[string]string{
	">=": ">", ">": ">=", "<=": "<", "<": "<=", `\cup`: `\cap`, `\A`: `\E`, `\E`: `\A`,
	"TRUE": "FALSE", "FALSE": "TRUE",
	"Max": "Min", "Min": "Max", "Lowest": "Highest", "Highest": "Lowest",
}

func swapSymbol(f *finder, i int) {
	if by := swaps[f.tokens[i].Text]; by != "" && !f.is(i+1, "==") && f.tokens[i].Column > 1 {
		f.replace("swap", i, i, by)
	}
	if f.is(i, `/\`) && !f.isBullet(i) {
		f.replace("swap", i, i, `\/`)
	}
	if f.is(i, `\/`) && !f.isBullet(i) {
		f.replace("swap", i, i, `/\`)
	}
}

// isBullet reports whether a token is the first of its line.
func (f *finder) isBullet(i int) bool {
	return i == 0 || f.tokens[i-1].Line != f.tokens[i].Line || f.is(i-1, `/\`, `\/`, "==", "IN")
}

// swapEquality negates a comparison. It skips the = of an EXCEPT and of a primed variable.
func swapEquality(f *finder, i int) {
	switch {
	case f.is(i, "#"):
		f.replace("swap", i, i, "=")
	case f.is(i, "=") && !f.is(i-1, "'") && !f.isUpdate(i):
		f.replace("swap", i, i, "#")
	}
}

// isUpdate reports whether = follows a path that begins with !.
func (f *finder) isUpdate(i int) bool {
	depth := 0
	for i--; i > 0; i-- {
		switch {
		case f.is(i, "]"):
			depth++
		case f.is(i, "["):
			depth--
		case f.is(i, "!"):
			return true
		}
		if depth < 0 || depth == 0 && f.is(i, ",", "EXCEPT", `/\`, `\/`, "THEN", "==", "IF", "(", ":") {
			return false
		}
	}
	return false
}

// swapMembership negates a membership test. It skips the \in of a binder.
func swapMembership(f *finder, i int) {
	switch {
	case f.is(i, `\notin`):
		f.replace("swap", i, i, `\in`)
	case f.is(i, `\in`) && !f.is(i-2, `\A`, `\E`, "CHOOSE", "{", "[", ","):
		f.replace("swap", i, i, `\notin`)
	}
}

// operandEnd returns the last token of the operand that begins at i: a name with its fields and
// arguments, or a bracketed expression.
func (f *finder) operandEnd(i int) int {
	for f.is(i, "DOMAIN", "UNION", "SUBSET") {
		i++
	}
	if f.nesting(i) > 0 {
		return f.closing(i)
	}
	for {
		switch {
		case f.is(i+1, "."):
			i += 2
		case f.is(i+1, "(", "["):
			i = f.closing(i + 1)
		default:
			return i
		}
	}
}

func dropUnion(f *finder, i int) {
	if f.is(i, `\cup`, `\`) && i+1 < len(f.tokens) {
		f.replace("drop operand", i, f.operandEnd(i+1), "")
	}
}

func addOne(f *finder, i int) {
	if f.is(i, "1") && f.is(i-1, "+", "-") {
		f.replace("number", i, i, "0")
	}
}

// negateIf exchanges the arms of an IF.
func negateIf(f *finder, i int) {
	if !f.is(i, "IF") {
		return
	}
	depth := 0
	for j := i; j < len(f.tokens); j++ {
		if f.is(j, "IF") {
			depth++
		} else if f.is(j, "THEN") {
			if depth--; depth == 0 {
				f.replace("swap arms", i+1, j-1, "~("+f.source(i+1, j-1)+")")
				return
			}
		}
	}
}

// dropUpdate removes one update of an EXCEPT, or the whole EXCEPT if it is the only one.
func dropUpdate(f *finder, i int) {
	if !f.is(i, "[") {
		return
	}
	end := f.closing(i)
	if end >= len(f.tokens) {
		return
	}
	except, starts := f.updates(i, end)
	switch {
	case len(starts) == 1:
		f.replace("drop update", i, end, f.source(i+1, except-1))
	case len(starts) > 1:
		for k, start := range starts {
			if k+1 < len(starts) {
				f.replace("drop update", start, starts[k+1]-1, "")
			} else {
				f.replace("drop update", start-1, end-1, "") // Remove the preceding comma too.
			}
		}
	}
}

// updates finds the EXCEPT of a bracket and where its updates start.
func (f *finder) updates(open, end int) (except int, starts []int) {
	depth := 0
	for j := open + 1; j < end; j++ {
		depth += f.nesting(j)
		if depth == 0 && f.is(j, "EXCEPT") {
			except = j
		} else if except > 0 && depth == 0 && f.is(j, "!") {
			starts = append(starts, j)
		}
	}
	return except, starts
}

// itemEnd returns the last token of the list item whose bullet is token i. The item ends before a
// line that is not indented further, or at an enclosing bracket.
func (f *finder) itemEnd(i int) int {
	depth := 0
	for j := i + 1; j < len(f.tokens); j++ {
		depth += f.nesting(j)
		first := f.tokens[j].Line != f.tokens[j-1].Line
		if depth < 0 || first && f.tokens[j].Column <= f.tokens[i].Column || f.is(j, "IN") && depth == 0 {
			return j - 1
		}
	}
	return len(f.tokens) - 1
}

// dropConjunct removes one item of a bulleted list.
func dropConjunct(f *finder, i int) {
	neutral := map[string]string{`/\`: "TRUE", `\/`: "FALSE"}[f.tokens[i].Text]
	if neutral == "" || !f.isBullet(i) || f.isEffect(i+1) {
		return
	}
	f.replace("drop condition", i+1, f.itemEnd(i), neutral)
}

func (f *finder) isEffect(i int) bool {
	return f.is(i, "UNCHANGED", "Step", "Restart") || f.is(i+1, "'") && f.is(i+2, "=")
}

// dropEffect leaves a variable unchanged.
func dropEffect(f *finder, i int) {
	if f.is(i, `/\`) && f.isBullet(i) && f.is(i+2, "'") && f.isEffect(i+1) {
		f.replace("drop effect", i+1, f.itemEnd(i), "UNCHANGED "+f.tokens[i+1].Text)
	}
}

// dropSend replaces a Send by its first argument, the node, so nothing is sent.
func dropSend(f *finder, i int) {
	if !f.is(i, "Send", "SendAll") || !f.is(i+1, "(") || f.tokens[i].Column == 1 {
		return
	}
	if comma := f.firstComma(i + 1); comma > 0 {
		f.replace("drop message", i, f.closing(i+1), f.source(i+2, comma-1))
	}
}

// firstComma returns the first top-level comma within a bracket.
func (f *finder) firstComma(open int) int {
	depth := 0
	for j, end := open, f.closing(open); j < end; j++ {
		if depth += f.nesting(j); depth == 1 && f.is(j, ",") {
			return j
		}
	}
	return 0
}

// swapArguments exchanges the ballots that are compared.
func swapArguments(f *finder, i int) {
	if !f.is(i, "Less") || !f.is(i+1, "(") || f.tokens[i].Column == 1 {
		return
	}
	comma, end := f.firstComma(i+1), f.closing(i+1)
	if comma > 0 && end < len(f.tokens) {
		first, second := f.source(i+2, comma-1), f.source(comma+1, end-1)
		f.replace("swap arguments", i+2, end-1, second+", "+first)
	}
}
