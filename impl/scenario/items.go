package scenario

// This file matches a pattern against the items of a list, such as the votes in a Promise:
// accepted={2:(1,N1) c1#1@N2 "add x 5", 3:(1,N1) c2#1@N2 "add y 7"}.
//
// A pattern is the words by which a scenario selects a message or a role, and each of its terms
// must occur in the text; see match.go. For a list, that is not enough: c1#1 "add y 7" would match
// the list above, although c1#1 is another command. So the terms are grouped into descriptions of
// single items, and one item must have all terms of a description.

import (
	"regexp"
	"slices"
	"strings"
)

// slotItem matches an item such as 2:(1,N1) c1#1@N2 "add x 5", with the key and the punctuation
// around it. Its first alternative consumes the quoted texts outside lists.
var slotItem = regexp.MustCompile(quotedPattern + `|((?:\w+=\{)?\b\d+:(?:` + quotedPattern + `|\([^)]*\)|[^",}])*[,}])`)

// splitItems returns the items of the lists of slots in a text, and the rest of the text.
func splitItems(text string) (items []string, rest string) {
	var others strings.Builder
	end := 0
	for _, at := range slotItem.FindAllStringSubmatchIndex(text, -1) {
		// at[2] and at[3] delimit the item, and are negative for a quoted text outside a list.
		if at[2] >= 0 {
			others.WriteString(text[end:at[2]])
			items, end = append(items, text[at[2]:at[3]]), at[3]
		}
	}
	return items, others.String() + text[end:]
}

// itemParts match the terms that name an item's slot, ballot, request, text and disk. A proposal
// that is no command stands in place of both the request and the text.
var itemParts = []*regexp.Regexp{
	regexp.MustCompile(`\b\d+:`),
	regexp.MustCompile(`\(`),
	regexp.MustCompile(`\bc\d+#|\b(noop|admit|remove)\b`),
	regexp.MustCompile(`"|\b(noop|admit|remove)\b`),
	regexp.MustCompile(`\bdisk\b`),
}

// groupByItem splits terms into the descriptions of single items. An item has each part once, so a
// term that names a part again begins the next description.
func groupByItem(terms []string) (groups [][]string) {
	named := 0 // a bit for each part that the last group names
	for _, term := range terms {
		parts := 0
		for i, part := range itemParts {
			if part.MatchString(withoutTexts(term)) {
				parts |= 1 << i
			}
		}
		if groups == nil || named&parts != 0 {
			groups, named = append(groups, nil), 0
		}
		named |= parts
		groups[len(groups)-1] = append(groups[len(groups)-1], term)
	}
	return groups
}

// describesItems reports whether the text has an item for each description in p. It ignores the
// terms that occur outside the lists, or that span several items.
func (p pattern) describesItems(text string) bool {
	if len(p) < 2 || !strings.Contains(text, "={") {
		return true
	}
	items, rest := splitItems(text)
	hasItem := func(terms ...string) bool {
		return slices.ContainsFunc(items, func(item string) bool {
			return !slices.ContainsFunc(terms, func(term string) bool { return !hasTerm(item, term) })
		})
	}
	inner := slices.DeleteFunc(slices.Clone(p), func(term string) bool { return hasTerm(rest, term) || !hasItem(term) })
	return !slices.ContainsFunc(groupByItem(inner), func(terms []string) bool { return !hasItem(terms...) })
}
