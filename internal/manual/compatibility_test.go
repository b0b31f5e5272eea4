package manual

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// storedRunTests are the tests that SKIP_COMPAT may skip. Add a test only if it compares a run with
// what an earlier release recorded.
var storedRunTests = []string{
	"TestClustersKeepTheirRuns",
	"TestInputsKeepTheirMeaning",
	"TestInputsKeepTheirRuns",
	"TestMovesKeepTheirRuns",
	"TestRunsAreDeterministic",
	"TestSeedsKeepTheirPlans",
	"TestSoakSeedsKeepTheirSimulations",
	"TestSplitPlansPassAndKeepTheirRuns",
	"TestStoredConfirmationHoldsOnlyForTheSameRun",
	"TestTraceVersionSelectsRules",
	"TestWalksKeepTheirRuns",
}

// The manual promises that an experiment skips no check of safety.
func TestExperimentsSkipOnlyComparisonsWithStoredRuns(t *testing.T) {
	var skipped []string
	for _, path := range files(t, "_test.go") {
		for function := range strings.SplitSeq(read(t, path), "\nfunc ") {
			if strings.Contains(function, "\ttestenv.Compatibility(") {
				name, _, _ := strings.Cut(function, "(")
				skipped = append(skipped, name)
			}
		}
	}
	assert.ElementsMatch(t, storedRunTests, skipped)
}
