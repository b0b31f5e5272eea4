package tlc

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

// removedRules returns one mutant of the TLA+ text for each rule of the two phases, and for each
// guard of the reads, sessions, snapshots and membership. Each names the model that refutes it, and
// the violated property unless TLC names none.
func removedRules(t *testing.T) []mutant.Mutant {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/rules")
	require.NoError(t, err)
	return mutants
}

// A changed count of states is not enough, because the user is then told to pin the new count.
func TestMutantsOfRulesViolateModels(t *testing.T) {
	testenv.Need(t, testenv.Release)
	requireRefuted(t, removedRules(t))
}

func TestSmokeTierHasTheModelsThatRefuteMutants(t *testing.T) {
	manual, err := os.ReadFile(testenv.Path("docs/verify/spec.md"))
	require.NoError(t, err)
	smoke := entryNames(protocolModels(t))
	for _, m := range removedRules(t) {
		if name := m.Header["model"]; !slices.Contains(smoke, name) {
			assert.Equal(t, Quick, protocolModels(t, name)[0].Tier, m.ID)
			assert.Contains(t, string(manual), "`"+m.ID+"`", "the manual must list what the smoke tier misses")
		}
	}
}

// ruleRow matches a row in the table of rules. Its last column names the rule's mutant.
var ruleRow = regexp.MustCompile("(?m)^\\|.*\\| point \\d \\|.*\\| `([a-z-]+)` \\|$")

func TestEachRuleOfTheManualIsRemovedFromTheText(t *testing.T) {
	manual, err := os.ReadFile(testenv.Path("docs/learn/paxos.md"))
	require.NoError(t, err)
	rows := ruleRow.FindAllStringSubmatch(string(manual), -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		assert.FileExists(t, "testdata/rules/"+row[1]+".diff")
	}
}
