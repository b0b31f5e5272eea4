package zoo

import (
	"fmt"
	"strings"
)

// Table lists the bugs, in Markdown, for a page in docs.
func Table() string {
	var b strings.Builder
	b.WriteString("| bug | breaks | mutation | source | scenario |\n|---|---|---|---|---|\n")
	for _, bug := range Bugs() {
		scenario := "–"
		if bug.Scenario != "" {
			scenario = fmt.Sprintf("[%s](../impl/paxos/testdata/%[1]s.txt)", bug.Scenario)
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", bug.ID, bug.Breaks, bug.Title, bug.Source, scenario)
	}
	return b.String()
}
