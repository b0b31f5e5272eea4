package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// An experiment must skip nothing that the manual does not list, least of all a check of safety.
func TestManualListsWhatExperimentsSkip(t *testing.T) {
	var skipped []string
	for _, path := range files(t, "_test.go") {
		for function := range strings.SplitSeq(read(t, path), "\nfunc ") {
			if strings.Contains(function, "\ttestenv.Compatibility(") {
				name, _, _ := strings.Cut(function, "(")
				skipped = append(skipped, name)
			}
		}
	}
	_, section := cutAt(t, guide(t, "verify/extend.md"), "## Skip the comparisons with stored runs")
	assert.ElementsMatch(t, regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(section, -1), skipped)
}
