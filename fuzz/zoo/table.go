package zoo

import (
	"fmt"
	"strings"

	"multipaxos/internal/text/markdown"
)

// Table lists the bugs, in Markdown, for a page in docs.
func Table() string {
	var b strings.Builder
	b.WriteString(markdown.Header("bug", "breaks", "mutation", "source", "scenario"))
	for _, bug := range Bugs() {
		scenario := "–"
		if bug.Scenario != "" {
			scenario = fmt.Sprintf("[%s](../impl/paxos/testdata/%[1]s.txt)", bug.Scenario)
		}
		b.WriteString(markdown.Row(bug.ID, bug.Breaks, bug.Title, bug.Source, scenario))
	}
	return b.String()
}
