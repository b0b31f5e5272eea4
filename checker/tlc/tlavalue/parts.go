package tlavalue

import (
	"slices"
	"strconv"
	"strings"
)

// This file looks into values.

// Fields returns the sorted keys of a record or function. TLC's own order depends on which name it
// parsed first.
func (v Value) Fields() []string {
	var names []string
	for _, k := range v.Keys {
		names = append(names, k.Atom)
	}
	slices.SortFunc(names, compareTexts)
	return names
}

// Find returns the field of a record or the value of a function.
func (v Value) Find(key string) (Value, bool) {
	for i, k := range v.Keys {
		if k.Atom == key {
			return v.Items[i], true
		}
	}
	return Value{}, false
}

// At is like Find, but returns the zero Value for a missing key.
func (v Value) At(key string) Value {
	found, _ := v.Find(key)
	return found
}

// Table converts a sequence to a function. TLC prints any function over 1..n as a sequence.
func (v Value) Table() Value {
	if v.Kind != Sequence {
		return v
	}
	f := Value{Kind: Function, Items: v.Items}
	for i := range v.Items {
		f.Keys = append(f.Keys, Value{Atom: strconv.Itoa(i + 1)})
	}
	return f
}

// Text returns an atom without its quotes.
func (v Value) Text() string { return strings.Trim(v.Atom, `"`) }

// Number returns v as an integer, or 0 if it is not one.
func (v Value) Number() int {
	n, _ := strconv.Atoi(v.Atom)
	return n
}
