package abbrev

import (
	"regexp"
	"strconv"
	"strings"
)

// separator matches what joins the expected responses of a counterexample, or follows the last.
var separator = regexp.MustCompile(`, | or |$`)

// ShowSpaces quotes a response, and the one in want that differs from it only in white space. want
// lists responses as in "a or b, from the state s". If it has no such response, nothing changes.
func ShowSpaces(found, want string) (string, string) {
	if _, err := strconv.Unquote(found); err == nil && strings.HasPrefix(want, `"`) {
		return found, want
	}
	responses, _, _ := strings.Cut(want, ", from the state")
	spans, start := [][2]int{{0, len(responses)}}, 0 // a single response may contain a separator
	for _, at := range separator.FindAllStringIndex(responses, -1) {
		spans, start = append(spans, [2]int{start, at[0]}), at[1]
	}
	bare := withoutSpaces(found)
	for _, s := range spans {
		if one := want[s[0]:s[1]]; one != found && withoutSpaces(one) == bare {
			return strconv.Quote(found), want[:s[0]] + strconv.Quote(one) + want[s[1]:]
		}
	}
	return found, want
}

func withoutSpaces(text string) string { return strings.Join(strings.Fields(text), "") }
