package property

// This file is a small data-flow analysis of a user's TLA+ definitions. unreliable.go looks for
// mistakes such as m.type = "Acept", but either side may hide behind a name. So this file works out
// what an expression may stand for. It follows names to their definitions, to their bounds (x \in
// S) and to the arguments of their calls.
//
// There is no syntax tree: an expression is a position in a list of tokens, which is called e. The
// analysis knows only the few kinds of values that unreliable.go asks about, and returns nothing
// for all others. at(e, i) is token i or "", and skip(e, i) is the index after that token, or after
// the brackets that it opens.

import (
	"maps"
	"slices"
)

// A meaning is the set of values that an expression may stand for. Its keys are literals, such as
// "Accept" with its quotes, and the constants below, which each stand for a kind of value. The
// meaning of a set is that of its elements.
type meaning map[string]bool

const (
	messageType = ".type"     // the field type of some record
	allMessages = "msgs"      // the variable that holds all sent messages
	functionSet = "->"        // [S -> T] itself
	merged      = "@@"        // a function that is built with :> or @@
	recordOf    = "type |-> " // precedes the type of a record that is written out
)

var (
	concatenations   = []string{`\o`, `\circ`}
	beforeExpression = []string{"IF", "THEN", "ELSE", "CASE", "IN"} // keywords, which look like operators' names
)

// An operand is the expression that begins at a token of a definition.
type operand struct {
	in *definition
	at int
}

// A binding introduces a name within a definition.
type binding struct {
	at        int    // the index of the name
	value     int    // the index of the expression that a LET or a bound gives it, or 0
	isElement bool   // the name stands for an element of that expression
	operator  string // the operator whose parameter it is, or ""
	parameter int    // its position among those parameters
}

// A flow holds the added definitions that one property uses. It sees only their calls, so that a
// mistake in the arguments of a helper affects no other property.
type flow struct {
	definitions scope
	bindings    map[*definition]map[string][]binding
	calls       map[string][][]operand // the arguments of each call, by operator
	known       map[operand]meaning    // the results of meaningOf
}

func newFlow(used []*definition) *flow {
	f := &flow{definitions: scope{}, bindings: map[*definition]map[string][]binding{},
		calls: map[string][][]operand{}, known: map[operand]meaning{}}
	for _, d := range used {
		f.definitions[d.name], f.bindings[d] = d, map[string][]binding{}
		for i, t := range d.tokens {
			if isName(t) && at(d.tokens, i-1) != "." {
				f.readName(d, i)
			}
		}
	}
	return f
}

// readName notes what token i of d binds or calls.
func (f *flow) readName(d *definition, i int) {
	e, bindings := d.tokens, f.bindings[d]
	bind := func(b binding) { bindings[e[b.at]] = append(bindings[e[b.at]], b) }
	switch next := at(e, i+1); {
	case next == "==": // LET x == ...
		bind(binding{at: i, value: i + 2})
	case isBound(e, i), next == `\in` && at(e, i-1) == ":" && bindings[e[i]] == nil: // {F(x) : x \in S}
		bind(binding{at: i, value: i + 2, isElement: true})
		for j := i - 2; at(e, j+1) == "," && isName(at(e, j)) && startsBound(at(e, j-1)); j -= 2 { // x, y \in S
			bind(binding{at: j, value: i + 2, isElement: true})
		}
	case next == "(" && at(e, skip(e, i+1)) == "==": // LET F(x, y) == ...
		bind(binding{at: i, value: skip(e, i+1) + 1})
		for n, parameter := range items(d, i+1) {
			bind(binding{at: parameter.at, operator: e[i], parameter: n})
		}
	case next == "(": // a call
		f.calls[e[i]] = append(f.calls[e[i]], items(d, i+1))
	}
}

// isBound reports whether token i is the x of a bound x \in S, and not of a test.
func isBound(e []string, i int) bool { return at(e, i+1) == `\in` && startsBound(at(e, i-1)) }

func startsBound(t string) bool {
	return slices.Contains([]string{`\A`, `\E`, `\forall`, `\exists`, "CHOOSE", "{", "[", ","}, t)
}

// items returns the operands that commas separate in the brackets that token i opens. In a set such
// as {F(x) : x \in S}, that is only F(x).
func items(d *definition, i int) (list []operand) {
	e := d.tokens
	for j, end := i+1, skip(e, i)-1; j < end && (e[j] != ":" || e[i] != "{"); j = skip(e, j) {
		if j == i+1 || e[j-1] == "," {
			list = append(list, operand{d, j})
		}
	}
	return list
}

// end returns the index after the operand's first token or brackets, and after the arguments,
// fields and primes that follow.
func (o operand) end() int {
	e := o.in.tokens
	for i := skip(e, o.at); ; {
		switch at(e, i) {
		case ".":
			i += 2
		case "'", "(", "[":
			i = skip(e, i)
		default:
			return min(i, len(e))
		}
	}
}

// isPart reports whether the operand only continues another, as a field or the arguments of a call
// do.
func (o operand) isPart() bool {
	before := at(o.in.tokens, o.at-1)
	isCalled := isName(before) && !slices.Contains(beforeExpression, before)
	isArguments := isCalled && o.in.tokens[o.at] == "("
	return before == "." || slices.Contains(concatenations, before) || isArguments
}

// meaningOf returns the values that an operand may stand for.
func (f *flow) meaningOf(o operand) meaning {
	if m, isKnown := f.known[o]; isKnown || o.at >= len(o.in.tokens) {
		return m
	}
	m := meaning{}
	f.known[o] = m // A recursive operator ends here.
	e, end := o.in.tokens, o.end()
	add := func(operands ...operand) {
		for _, other := range operands {
			maps.Copy(m, f.meaningOf(other))
		}
	}
	// The selectors are the fields, indexes and arguments that follow the operand's first part.
	selectors := slices.DeleteFunc(slices.Clone(e[skip(e, o.at):end]), func(t string) bool { return t == "'" })
	switch first := e[o.at]; {
	case first == "IF":
		add(operand{o.in, o.at + 1 + index(e[o.at:], "THEN")}, operand{o.in, o.at + 1 + index(e[o.at:], "ELSE")})
	case first == "LET":
		add(operand{o.in, skip(e, o.at)})
	case slices.Contains(concatenations, at(e, end)):
		// The operand is only the beginning of a longer string, so its value says nothing.
	case hasSuffix(selectors, ".", "type"), hasSuffix(selectors, "[", `"type"`, "]"):
		m[messageType] = true
	case len(selectors) > 0 && (selectors[0] != "(" || skip(selectors, 0) < len(selectors)):
		// The operand selects some other part of a value, which the analysis does not follow.
	case first == "(":
		add(operand{o.in, o.at + 1})
	case first == "{":
		add(items(o.in, o.at)...) // a set means its elements, but is itself not [S -> T]
		delete(m, functionSet)
	case first == "[":
		f.addBrackets(m, o)
	case first[0] == '"', first == largestInteger, first == allMessages:
		m[first] = true
	default:
		f.addName(m, o)
	}
	switch at(e, end) {
	case `\cup`, `\union`:
		add(operand{o.in, end + 1})
	case ":>", "@@":
		m[merged] = true
	}
	return m
}

func hasSuffix(e []string, suffix ...string) bool {
	return len(e) >= len(suffix) && slices.Equal(e[len(e)-len(suffix):], suffix)
}

// addBrackets adds the meaning of a set of functions, a record or a set of records.
func (f *flow) addBrackets(m meaning, o operand) {
	e := o.in.tokens
	inside := e[o.at+1 : max(o.at+1, skip(e, o.at)-1)]
	if at(inside, index(inside, "->", "|->", "EXCEPT", "CASE")) == "->" {
		m[functionSet] = true
	}
	for _, field := range items(o.in, o.at) {
		if isTypeField(e, field.at) {
			for literal := range f.meaningOf(operand{o.in, field.at + 2}) {
				m[recordOf+literal] = true
			}
		}
	}
}

// isTypeField reports whether token i names the field type in a record or a set of records.
func isTypeField(e []string, i int) bool {
	return e[i] == "type" && (at(e, i+1) == "|->" || at(e, i+1) == ":") && (at(e, i-1) == "[" || at(e, i-1) == ",")
}

// addName adds the meaning of a name, or of the result of an operator.
func (f *flow) addName(m meaning, o operand) {
	name := o.in.tokens[o.at]
	bindings := f.bindings[o.in][name]
	if len(bindings) == 0 {
		if d := f.definitions[name]; d != nil {
			maps.Copy(m, f.meaningOf(operand{d, len(d.tokens) - len(d.body)}))
		}
		return
	}

	// A definition may bind a name several times, but never within the scope of the same name. So
	// the last binding before the operand applies.
	after, _ := slices.BinarySearchFunc(bindings, o.at+1, func(b binding, at int) int { return b.at - at })
	b := bindings[max(after-1, 0)]
	if b.operator == "" {
		maps.Copy(m, f.meaningOf(operand{o.in, b.value}))
	}
	for _, arguments := range f.calls[b.operator] {
		if b.parameter < len(arguments) {
			maps.Copy(m, f.meaningOf(arguments[b.parameter]))
		}
	}
	if b.isElement {
		delete(m, functionSet)
	}
}
