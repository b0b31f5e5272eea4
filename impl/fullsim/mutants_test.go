package fullsim

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutation/mutant"
)

// quickMutants are the mutants that TestMutants runs without -full.
var quickMutants = []string{"send-before-sync", "never-syncs", "snapshot-unsynced", "earlier-logs-skipped",
	"last-record-lost", "in-flight-count-leaks", "live-proposal-discarded", "checkpoint-of-another-slot",
	"membership-without-checkpoint", "snapshot-without-responses", "proposals-share-client-id", "stale-read",
	"votes-pile-up", "large-outputs-stay", "log-not-kept-for-restore", "own-vote-counts-early",
	"learner-stores-nothing", "restart-drops-retained-log", "vote-before-catching-up"}

// mutantSeeds take about four minutes of CPU if none of them fails.
const mutantSeeds = "1600"

// TestMutants checks that the default random workload detects each mutant of the server code, by
// one of the properties or clauses that its killed-by header names. Seeds that violate another are
// passed over, so it does not matter which seed a change of the server makes the first to fail.
func TestMutants(t *testing.T) {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: "../..", Dir: t.TempDir(), Package: "./impl/fullsim", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	require.Subset(t, binary.Merged, quickMutants)
	for _, m := range mutants {
		if !*full && !slices.Contains(quickMutants, m.ID) {
			continue
		}
		t.Run(m.ID, func(t *testing.T) {
			cmd, err := binary.Command(t.Context(), m.ID, "-test.run", "^TestSeeds$", "-test.timeout", "20m", "-test.v",
				"-seeds", mutantSeeds, "-only", m.Header["killed-by"])
			require.NoError(t, err)
			output, err := cmd.CombinedOutput()
			require.Error(t, err, "%s survived: %.1000s", m.Path, output)
			require.NotEmpty(t, m.Header["killed-by"])
			violation := regexp.MustCompile(`seed \d+: \w+ is broken.*`).Find(output)
			require.NotNil(t, violation, "%s fails in another way: %.2000s", m.Path, output)
			t.Logf("%v of CPU: %.400s", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), violation)
		})
	}
}

// TestEachClauseHasAMutant checks that TestMutants, with -full, sees each property and clause fail.
func TestEachClauseHasAMutant(t *testing.T) {
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	// Machine has no mutant file: TestMutantsOfTheStateMachineAreFound covers it.
	violated := []string{"Machine"}
	for _, m := range mutants {
		if names := strings.Fields(m.Header["killed-by"]); len(names) == 1 {
			property, _, _ := strings.Cut(names[0], "/")
			violated = append(violated, names[0], property)
		}
	}

	oracles := source(t, "../../internal/fullsim/oracle")
	require.Subset(t, violated, matches(`\t(?:property|clause)\w+ += "(.*?)"`, oracles),
		"each property and clause needs a mutant in testdata/mutants whose killed-by header names only it")
}
