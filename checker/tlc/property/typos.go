package property

// In TLA+, a misspelled string is no error: a comparison with it is simply false, and a user's
// property may then pass without checking anything. This file warns about strings that the
// specification never uses. It only warns, because such a string may be intended. A string that is
// compared with the type of a message is certainly a mistake; see unreliable.go.

import (
	"fmt"
	"slices"
	"strings"
)

// typos returns a warning for each string in the added definitions that the specification lacks.
// known holds the tokens of the specification, and typos adds the user's own strings to it. d.body
// has the tokens of a definition, and at returns one of them, or "" beyond either end.
func typos(added []*definition, known map[string]bool) (warnings string) {
	for _, d := range added { // A user's own values and records may have any strings and fields.
		for i, t := range d.body {
			if at(d.body, i+1) == "|->" || slices.Contains([]string{"THEN", "ELSE", "->", "|->"}, at(d.body, i-1)) {
				known[t] = true
			}
		}
	}
	for _, d := range added {
		for i := 0; i < len(d.body); i++ {
			t := d.body[i]
			isCompared := slices.Contains([]string{"=", "#", "/="}, at(d.body, i-1))
			switch {
			case slices.Contains([]string{"Print", "PrintT", "Assert", "TLCGet", "TLCSet"}, t):
				i = skip(d.body, i+1) - 1 // Their arguments are labels and messages, so any string is fine.
			case t[0] == '"' && !known[t] && (isCompared || !known[strings.Trim(t, `"`)]): // r["slot"] is r.slot
				warnings += fmt.Sprintf("warning: %s has the string %s, which the specification never uses\n",
					d.name, t)
			}
		}
	}
	return warnings
}
