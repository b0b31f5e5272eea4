package kv

import (
	"fmt"
	"strings"
)

// This file builds and parses the store's operations, which are lines of text such as "put x 1".
// The package comment has their syntax. A malformed operation gets a fixed reason, such as
// "bad-key", which becomes part of the response, so all nodes respond alike.

// Operation is a parsed operation. Its strings are substrings of the input.
type Operation struct {
	Verb  string
	Key   string
	Old   string // Old is the value that a cas expects.
	Value string // Value is the new value of a put or cas.
}

// Put builds a write.
func Put(key, value string) string { return VerbPut + " " + key + " " + value }

// Get builds a read.
func Get(key string) string { return VerbGet + " " + key }

// CAS builds a compare-and-set.
func CAS(key, old, value string) string { return VerbCAS + " " + key + " " + old + " " + value }

// Delete builds a removal.
func Delete(key string) string { return VerbDelete + " " + key }

// Parse parses an operation. An error includes the reason that Apply returns after `error `.
func Parse(input string) (Operation, error) {
	op, reason := parse(input)
	if reason != "" {
		return Operation{}, fmt.Errorf("kv operation %.80q: %s", input, reason)
	}
	return op, nil
}

// ReadOnly reports whether an operation can never change a store: it is a read, or malformed.
func ReadOnly(input string) bool {
	op, reason := parse(input)
	return reason != "" || op.Verb == VerbGet
}

// String returns the text that Parse reads.
func (op Operation) String() string {
	switch op.Verb {
	case VerbPut:
		return Put(op.Key, op.Value)
	case VerbCAS:
		return CAS(op.Key, op.Old, op.Value)
	default:
		return op.Verb + " " + op.Key
	}
}

// parse returns the operation, or the reason why it is malformed. It does not allocate.
func parse(input string) (op Operation, reason string) {
	if input == "" {
		return op, "empty"
	}
	if len(input) > MaxOperation {
		return op, "oversize"
	}
	for i := range len(input) {
		if input[i] < ' ' || input[i] > '~' {
			return op, "unprintable-character"
		}
	}
	op, reason = splitFields(input)
	if reason != "" {
		return Operation{}, reason
	}
	if !validKey(op.Key) {
		return Operation{}, "bad-key"
	}
	needsValue := op.Verb == VerbPut || op.Verb == VerbCAS
	hasBadValue := needsValue && !validValue(op.Value)
	hasBadOld := op.Verb == VerbCAS && !validValue(op.Old)
	if hasBadValue || hasBadOld {
		return Operation{}, "bad-value"
	}
	return op, ""
}

func splitFields(input string) (op Operation, reason string) {
	want := 0
	verb, rest, _ := strings.Cut(input, " ")
	switch verb {
	case VerbGet, VerbDelete:
		want, op = 1, Operation{Verb: verb, Key: rest}
	case VerbPut:
		key, value, _ := strings.Cut(rest, " ")
		want, op = 2, Operation{Verb: verb, Key: key, Value: value}
	case VerbCAS:
		key, values, _ := strings.Cut(rest, " ")
		old, value, _ := strings.Cut(values, " ")
		want, op = 3, Operation{Verb: verb, Key: key, Old: old, Value: value}
	default:
		return op, "unknown-verb"
	}
	if strings.Count(input, " ") != want {
		return op, "wrong-field-count"
	}
	return op, ""
}

func validKey(key string) bool {
	if key == "" || len(key) > MaxKey {
		return false
	}
	for i := range len(key) {
		switch c := key[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '.', c == '-':
		default:
			return false
		}
	}
	return true
}

// validValue allows printable ASCII without spaces.
func validValue(value string) bool {
	if value == "" || len(value) > MaxValue {
		return false
	}
	for i := range len(value) {
		if value[i] <= ' ' || value[i] > '~' {
			return false
		}
	}
	return true
}
