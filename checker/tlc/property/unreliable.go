package property

// This file finds the user's TLA+ properties whose verdict would mean nothing. There are two kinds:
// a property that compares the type of a message with a string that is no type, and one with a form
// that TLC is known to evaluate wrongly. Such a property gets no verdict, but a sentence that says
// how to rewrite it. Each rule is narrow, because it also takes the verdict from a true property
// that it matches.
//
// The rules read tokens: at(e, i) is token i or "", and skip(e, i) is the index after that token,
// or after the brackets that it opens. A meaning (see flow.go) is the set of values that an operand
// may stand for. Its keys are literals with their quotes, and marks for a kind of value:
// messageType is the field type of a record, allMessages is the variable msgs, functionSet is a set
// of all functions from S to T, and merged is a function built with :> or @@. A record that is
// written out is recordOf followed by its type.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

const largestInteger = "2147483647"

var (
	equalities  = []string{"=", "#", "/="}
	comparisons = append(strings.Fields(`\in \notin \subseteq \cap \intersect \`), equalities...)
)

// messageTypes returns the types, with their quotes, that the specification gives to messages or
// compares them with.
func messageTypes(specified []*definition) map[string]bool {
	types := map[string]bool{}
	for _, d := range specified {
		for i, t := range d.body {
			if next := at(d.body, i+1); t == "type" && (next == "|->" || next == "=") {
				types[at(d.body, i+2)] = true
			}
		}
	}
	return types
}

// unreliable returns why p can have no verdict, or "".
func (p Property) unreliable(added []*definition, types map[string]bool) string {
	used := slices.DeleteFunc(slices.Clone(added), func(d *definition) bool { return !p.mentions[d.name] })
	c := formCheck{flow: newFlow(used), types: types, ownTypes: meaning{}, counts: map[string]int{}}
	for _, d := range used {
		for i, t := range d.tokens {
			c.counts[t]++
			if isTypeField(d.tokens, i) {
				maps.Copy(c.ownTypes, c.meaningOf(operand{d, i + 2}))
			}
		}
	}
	for _, d := range used {
		if reason := cmp.Or(c.comparisons(d), c.operators(d), c.oldValues(d)); reason != "" {
			return fmt.Sprintf("%s, at %s, %s", d.name, d.place, reason)
		}
	}
	return ""
}

// A formCheck examines the definitions that one property uses. Its methods return the end of a
// sentence about the definition, or "".
type formCheck struct {
	*flow
	types    map[string]bool // the types of the specification's messages
	ownTypes meaning         // the types of the records that the definitions write out
	counts   map[string]int  // how often each token occurs in all the definitions
}

// comparisons looks for an unknown type of message, and for an equality of two sets of functions.
func (c formCheck) comparisons(d *definition) string {
	for i := range d.tokens {
		left := operand{d, i}
		operator := at(d.tokens, left.end())
		if left.isPart() || !slices.Contains(comparisons, operator) {
			continue
		}
		a, b := c.meaningOf(left), c.meaningOf(operand{d, left.end() + 1})
		if unknown := cmp.Or(c.unknownType(a, b), c.unknownType(b, a)); unknown != "" {
			return fmt.Sprintf("has %s for the type of a message, but the types are %s", unknown, c.listTypes())
		}
		if a[functionSet] && b[functionSet] && slices.Contains(equalities, operator) {
			return `compares two sets of the form [S -> T], which TLC gets wrong if one of S and T is empty; ` +
				`compare S and T instead`
		}
	}
	return ""
}

// unknownType returns a string in b that is compared with a type in a, but is no type. It returns
// "" if there is none.
func (c formCheck) unknownType(a, b meaning) string {
	if !a[messageType] && !a[allMessages] {
		return ""
	}
	for value := range a {
		if value[0] == '"' && !c.types[value] { // An operand that may be "none" is not always a type.
			return ""
		}
	}
	for _, value := range slices.Sorted(maps.Keys(b)) {
		literal, isRecord := strings.CutPrefix(value, recordOf)
		isCompared := a[messageType] && !c.ownTypes[literal]
		if isRecord {
			isCompared = a[allMessages]
		}
		if isCompared && literal[0] == '"' && !c.types[literal] {
			return literal
		}
	}
	return ""
}

func (c formCheck) listTypes() string {
	isNoString := func(t string) bool { return !strings.HasPrefix(t, `"`) }
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(c.types)), isNoString), ", ")
}

// operators looks for the uses of built-in operators that TLC evaluates wrongly.
func (c formCheck) operators(d *definition) string {
	e := d.tokens
	for i, t := range e {
		switch {
		case (t == "Print" || t == "PrintT") && c.counts["@@"] > 0 && c.hasMerged(d, i+1):
			return "calls " + t + ", by which TLC can exchange the values of a function that @@ has built; " +
				"delete the call"
		case t == "ENABLED" && c.counts["SelectSeq"] > 0 && d.instance != "":
			return "has ENABLED, which TLC gets wrong if the action calls SelectSeq; write out the action's condition"
		case t == "IsFiniteSet" && c.isInfiniteProduct(e[i:skip(e, i+1)]):
			return "calls IsFiniteSet on a set of functions, records or tuples with an infinite part, " +
				"which TLC gets wrong if another part is empty"
		case t == ".." && c.meaningOf(operand{d, i + 1})[largestInteger] && mayBeEnumerated(e, i):
			return "has an interval that ends at " + largestInteger +
				", which TLC enumerates wrongly; use a smaller number"
		}
	}
	return ""
}

// hasMerged reports whether the brackets that token i opens hold a function that @@ may have built.
func (c formCheck) hasMerged(d *definition, i int) bool {
	for j, end := i+1, skip(d.tokens, i); j < end; j++ {
		if c.meaningOf(operand{d, j})[merged] {
			return true
		}
	}
	return false
}

// isInfiniteProduct reports whether an expression, with the definitions that it names, builds
// functions, records or tuples from an infinite set.
func (c formCheck) isInfiniteProduct(e []string) bool {
	for _, name := range slices.Sorted(maps.Keys(c.definitions.mentions(slices.Clone(e)...))) {
		if d := c.definitions[name]; d != nil {
			e = slices.Concat(e, d.body)
		}
	}
	var isInfinite, isProduct bool
	for i, t := range e {
		isTested := at(e, i-1) == `\in` || at(e, i-1) == `\notin`
		if slices.Contains([]string{"Nat", "Int", "STRING", "Seq"}, t) && !isTested {
			isInfinite = true
		}
		isRecordSet := t == "[" && at(e, i+2) == ":"
		if slices.Contains([]string{"->", `\X`, `\times`, "Seq"}, t) || isRecordSet {
			isProduct = true
		}
	}
	return isInfinite && isProduct
}

// mayBeEnumerated reports whether TLC may reach the end of the interval whose dots are token i. It
// does not in a test of membership, or if the interval begins at a small number.
func mayBeEnumerated(e []string, i int) bool {
	from, operator := at(e, i-1), at(e, i-2)
	isSmall := strings.Trim(from, "0123456789") == "" && len(from) < len(largestInteger) && operator != "-"
	testsMember := operator == `\in` && !isBound(e, i-3)
	isTest := testsMember || operator == `\notin`
	return !isSmall && !isTest
}

// oldValues looks for @, the old value in an EXCEPT, within an operator that has parameters. If
// another EXCEPT calls that operator, TLC takes the other's @.
func (c formCheck) oldValues(d *definition) string {
	inOperator := []bool{false} // for each open bracket or LET
	for i, t := range d.body {
		top := len(inOperator) - 1
		switch {
		case tlamodule.Nesting[t] > 0:
			inOperator = append(inOperator, inOperator[top])
		case tlamodule.Nesting[t] < 0 && top > 0:
			inOperator = inOperator[:top]
		case t == "EXCEPT" || t == "LAMBDA":
			inOperator[top] = t == "LAMBDA"
		case t == "==" && top > 0:
			inOperator[top] = inOperator[top-1] || d.body[i-1] == ")"
		case t == "@" && inOperator[top] && c.counts["EXCEPT"] > 1:
			return "has @ within an operator, where TLC may take it from another EXCEPT; " +
				"name the value first, as in LET old == @"
		}
	}
	return ""
}
