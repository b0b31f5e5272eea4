package abbrev

import (
	"strconv"
	"strings"
)

// ShowSpaces quotes two responses if they differ only in white space, and are not quoted already.
func ShowSpaces(found, want string) (string, string) {
	_, err := strconv.Unquote(found)
	isQuoted := err == nil && strings.HasPrefix(want, `"`)
	if isQuoted || found == want || withoutSpaces(found) != withoutSpaces(want) {
		return found, want
	}
	return strconv.Quote(found), strconv.Quote(want)
}

func withoutSpaces(text string) string { return strings.Join(strings.Fields(text), "") }
