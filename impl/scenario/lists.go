package scenario

// This file deals with the order of a list in a pattern, the words by which a scenario selects a
// message or a role. A whole list, such as voters=[N1 N2], is one term of the pattern; see
// match.go.
//
// The output has the items of every list in ascending order. A pattern with another order would
// never match, and after "expect no" it would always hold. So a list of nodes or slots is sorted
// before it is matched, and any other list that is out of order is refused.

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// listItemPattern matches a slot, a node, or a voter such as N3(from 7).
const listItemPattern = `N?\d+(?:\((?:from|until) \d+\))?`

var (
	listItem = regexp.MustCompile(listItemPattern)
	digits   = regexp.MustCompile(`\d+`)

	// plainList matches a term such as voters=[N1 N2], and captures its key and its items.
	plainList = regexp.MustCompile(`^(\w+=)\[(` + listItemPattern + `(?: ` + listItemPattern + `)+)\]$`)

	// slotOfItem matches the slot of an item in a term such as accepted={2:(1,N1) noop}.
	slotOfItem = regexp.MustCompile(`[{ ]\d+:`)
)

// sortList puts the items of a list of nodes or slots in the order of the output. It leaves any
// other term as it is.
func sortList(term string) string {
	if !strings.HasSuffix(term, "]") {
		return term
	}
	m := plainList.FindStringSubmatch(term)
	if m == nil {
		return term
	}
	items := listItem.FindAllString(m[2], -1)
	slices.SortStableFunc(items, compareNumbers)
	return m[1] + "[" + strings.Join(items, " ") + "]"
}

// compareNumbers orders two texts by the numbers in them.
func compareNumbers(a, b string) int {
	return slices.CompareFunc(digits.FindAllString(a, -1), digits.FindAllString(b, -1), func(x, y string) int {
		// A number with fewer digits is smaller.
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y))
	})
}

// checkList refuses a list that repeats an item, or whose items with slots are out of order.
func checkList(term string) error {
	items := slotOfItem.FindAllString(withoutTexts(term), -1)
	if m := plainList.FindStringSubmatch(term); m != nil {
		items = listItem.FindAllString(m[2], -1)
	}
	for i := 1; i < len(items); i++ {
		if compareNumbers(items[i-1], items[i]) >= 0 {
			return fmt.Errorf("no list can be %s: name each item once, and slots in ascending order", truncate(term))
		}
	}
	return nil
}
