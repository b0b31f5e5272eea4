// Package tlavalue reads the values and states that TLC prints, such as [n |-> 1, leader |-> 2].
package tlavalue

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Value is a TLA+ value as TLC prints it.
type Value struct {
	Kind  Kind
	Atom  string  // Atom is a number, a quoted string, TRUE, FALSE, a model value or an interval "1..3".
	Keys  []Value // Keys are the keys of a Record or Function, parallel to Items.
	Items []Value // Items are the elements of a Set or Sequence, or the values for Keys.
}

// Kind is the type of a value.
type Kind int

// The kinds of values. TLC prints a function on 1..n as a Sequence.
const (
	Atom Kind = iota
	Set
	Sequence
	Record
	Function
)

func (v Value) String() string {
	parts := make([]string, len(v.Items))
	for i, item := range v.Items {
		switch v.Kind {
		case Record:
			parts[i] = v.Keys[i].String() + " |-> " + item.String()
		case Function:
			parts[i] = v.Keys[i].String() + " :> " + item.String()
		default:
			parts[i] = item.String()
		}
	}
	switch v.Kind {
	case Set:
		return "{" + strings.Join(parts, ", ") + "}"
	case Sequence:
		return "<<" + strings.Join(parts, ", ") + ">>"
	case Record:
		return "[" + strings.Join(parts, ", ") + "]"
	case Function:
		return "(" + strings.Join(parts, " @@ ") + ")"
	default:
		return v.Atom
	}
}

// State is one state of an error trace and the action that led to it.
type State struct {
	Number   int
	Action   string // Action is "Init" for the first state.
	Location string // Location is "line 1, col 2 to line 3, col 4 of module M", or empty for Init.
	Vars     []Variable
}

// Variable is a variable and its value as TLA+ text on one line.
type Variable struct{ Name, Value string }

// Parse reads a value that TLC printed.
func Parse(text string) (Value, error) {
	p := valueParser{text: text}
	v := p.value()
	p.space()
	if err := p.end(); err != nil {
		return Value{}, err
	}
	return v, nil
}

// ParseVariables reads a state that TLC printed: each variable after a conjunction sign.
func ParseVariables(text string) (map[string]Value, error) {
	p, variables := valueParser{text: text}, map[string]Value{}
	for p.space(); p.at < len(text) && !p.failed; p.space() {
		p.expect(`/\`)
		name := p.word().Atom
		if _, twice := variables[name]; twice {
			return nil, fmt.Errorf("TLA+ state: duplicate variable %s", name)
		}
		p.expect("=")
		variables[name] = p.value()
	}
	return variables, p.end()
}

// valueParser is a recursive-descent parser; after a failure it reads nothing more.
type valueParser struct {
	text   string
	at     int
	failed bool
}

// end returns an error unless the whole text was parsed.
func (p *valueParser) end() error {
	if !p.failed && p.at == len(p.text) {
		return nil
	}
	return fmt.Errorf("TLA+ value: unexpected %q in %q", p.text[p.at:], p.text)
}

func (p *valueParser) space() {
	for p.at < len(p.text) && (p.text[p.at] == ' ' || p.text[p.at] == '\n' || p.text[p.at] == '\t') {
		p.at++
	}
}

// accept reads token if it comes next.
func (p *valueParser) accept(token string) bool {
	p.space()
	ok := !p.failed && strings.HasPrefix(p.text[p.at:], token)
	if ok {
		p.at += len(token)
	}
	return ok
}

// expect reads token, which must come next.
func (p *valueParser) expect(token string) { p.failed = !p.accept(token) }

func (p *valueParser) value() Value {
	switch {
	case p.accept("<<"):
		return p.list(Value{Kind: Sequence}, "", ",", ">>")
	case p.accept("{"):
		return p.list(Value{Kind: Set}, "", ",", "}")
	case p.accept("["):
		return p.list(Value{Kind: Record}, "|->", ",", "]")
	case p.accept("("):
		return p.list(Value{Kind: Function}, ":>", "@@", ")")
	case p.accept(`"`):
		return p.quoted()
	default:
		return p.word()
	}
}

// list reads items up to end; with an arrow each item is key, arrow, value.
func (p *valueParser) list(v Value, arrow, separator, end string) Value {
	for !p.failed && !p.accept(end) {
		if len(v.Items) > 0 {
			p.expect(separator)
		}
		item := p.value()
		if arrow != "" {
			v.Keys = append(v.Keys, item)
			p.expect(arrow)
			item = p.value()
		}
		v.Items = append(v.Items, item)
	}
	return v
}

// quoted reads a string after its opening quote.
func (p *valueParser) quoted() Value {
	for from := p.at - 1; p.at < len(p.text); p.at++ {
		switch p.text[p.at] {
		case '\\':
			p.at++
		case '"':
			p.at++
			return Value{Atom: p.text[from:p.at]}
		}
	}
	p.at, p.failed = len(p.text), true
	return Value{}
}

// word reads a number, a model value, TRUE or an interval.
func (p *valueParser) word() Value {
	p.space()
	from := p.at
	for p.at < len(p.text) && !punctuation[p.text[p.at]] {
		p.at++
	}
	p.failed = p.failed || p.at == from
	return Value{Atom: p.text[from:p.at]}
}

// punctuation has the bytes that end a word.
var punctuation = func() (is [256]bool) {
	for _, b := range []byte(" ,:|@<>[](){}\n\t\"") {
		is[b] = true
	}
	return is
}()

// Canonical returns a text that is the same for equal values, however TLC printed them. It sorts
// elements and fields, and writes a function on 1..n as a sequence.
func (v Value) Canonical() string {
	if v.Kind == Atom {
		return v.interval()
	}
	parts := make([]string, len(v.Items))
	for i, item := range v.Items {
		parts[i] = item.Canonical()
	}
	switch v.Kind {
	case Sequence:
		return "<<" + strings.Join(parts, ", ") + ">>"
	case Record:
		return "[" + strings.Join(v.pairs(parts, " |-> "), ", ") + "]"
	case Function:
		return v.function(parts)
	default:
		slices.SortFunc(parts, compareTexts)
		return "{" + strings.Join(slices.Compact(parts), ", ") + "}"
	}
}

// function renders a function whose values have the given texts.
func (v Value) function(parts []string) string {
	list := v.pairs(parts, " :> ")
	for i, pair := range list {
		key, item, _ := strings.Cut(pair, " :> ")
		if key != strconv.Itoa(i+1) {
			return "(" + strings.Join(list, " @@ ") + ")"
		}
		parts[i] = item
	}
	return "<<" + strings.Join(parts, ", ") + ">>"
}

// pairs joins keys and values, ordered by key.
func (v Value) pairs(parts []string, arrow string) []string {
	list := make([]string, len(parts))
	for i, part := range parts {
		list[i] = v.Keys[i].Canonical() + arrow + part
	}
	slices.SortFunc(list, func(a, b string) int {
		a, _, _ = strings.Cut(a, arrow)
		b, _, _ = strings.Cut(b, arrow)
		return compareTexts(a, b)
	})
	return list
}

// interval expands an atom such as "1..3" to a set.
func (v Value) interval() string {
	from, to, ok := strings.Cut(v.Atom, "..")
	first, errFirst := strconv.Atoi(from)
	last, errLast := strconv.Atoi(to)
	if !ok || errFirst != nil || errLast != nil || last-first > 1<<16 {
		return v.Atom
	}
	var members []string
	for i := first; i <= last; i++ {
		members = append(members, strconv.Itoa(i))
	}
	return "{" + strings.Join(members, ", ") + "}"
}

// compareTexts is a total order that sorts natural numbers by value.
func compareTexts(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) }
