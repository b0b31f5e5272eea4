package score

import (
	"flag"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/search"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

var harm = flag.Duration("harm", 0, "run TestSearchForHarm, with this much CPU for each bug")

// harmful matches the header "breaks" of the bugs of safety, reads, durability and responses.
var harmful = regexp.MustCompile(`^(safety|fresh|exactly|durab|resp)`)

// TestSearchForHarm counts the harmful bugs that the search of make try finds, for
// fuzz/zoo/measured.md. It tells real harm from rules that are only broken.
func TestSearchForHarm(t *testing.T) {
	testenv.InGroup(t, "optional")
	if *harm == 0 {
		t.Skip("a measurement; set -harm")
	}
	program := buildMutants(t)
	var harmed, onlyRules, missed []string
	for _, bug := range zoo.Bugs() {
		if !harmful.MatchString(bug.Breaks) {
			continue
		}
		reports, err := runForJSON[search.Report](t.Context(), mutatedProgram{program, bug.ID},
			"search", "--json", "--method", search.Mixed, "--refine=false", "--limit", harm.String())
		require.NoError(t, err, bug.ID)
		require.Len(t, reports, 1, bug.ID)
		t.Logf("%-24s %5.2f s %s", bug.ID, reports[0].Seconds, reports[0].Found)
		switch {
		case reports[0].Harm:
			harmed = append(harmed, bug.ID)
		case reports[0].Found != "":
			onlyRules = append(onlyRules, bug.ID)
		default:
			missed = append(missed, bug.ID)
		}
	}
	t.Logf("of %d bugs, the search finds harm for %d, only broken rules for %v, and nothing for %v",
		len(harmed)+len(onlyRules)+len(missed), len(harmed), onlyRules, missed)
}
