package optext

import (
	"fmt"
	"slices"
	"strings"
)

// MaxListed is the number of items that a report shows of a long list.
const MaxListed = 5

// ExcerptOfList writes some items of a list, and the number of all its items.
func ExcerptOfList(items []string, total int) string {
	return List(append(slices.Clone(items), fmt.Sprintf("… %d in all", total))...)
}

// AbbreviateLists truncates the long lists in an output for display.
func AbbreviateLists(answer string) string {
	words := Split(answer)
	for i, w := range words {
		if items, isList := Items(w); isList && len(w) > 80 && len(items) > MaxListed {
			words[i] = ExcerptOfList(items[:MaxListed], len(items))
		}
	}
	return strings.Join(words, " ")
}
