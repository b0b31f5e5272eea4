package fullsim

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

// quickMutants are the mutants that TestMutants runs without -full.
var quickMutants = []string{"send-before-sync", "never-syncs", "snapshot-unsynced", "earlier-logs-skipped",
	"last-record-lost", "in-flight-count-leaks", "live-proposal-discarded", "checkpoint-of-another-slot",
	"membership-without-checkpoint", "snapshot-without-responses", "proposals-share-client-id", "stale-read",
	"votes-pile-up", "large-outputs-stay", "log-not-kept-for-restore", "own-vote-counts-early",
	"learner-stores-nothing", "restart-drops-retained-log", "vote-before-catching-up",
	"replacement-counts-before-it-votes", "forwarded-commands-delay-election"}

// mutantSeeds take about eight minutes of CPU if none of them fails.
const mutantSeeds = 1600

// TestMutants checks that the default random workload detects each mutant of the server code, by
// one of the properties or clauses that its killed-by header names. Seeds that violate another are
// passed over, so it does not matter which seed a change of the server makes the first to fail.
//
// If few seeds draw the situation that a mutant needs, its options header has one for all seeds.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: testenv.Root(), Dir: t.TempDir(), Package: "./impl/member/fullsim", Test: true}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	require.Subset(t, binary.Merged, quickMutants)
	for _, m := range mutants {
		if !*full && !slices.Contains(quickMutants, m.ID) {
			continue
		}
		t.Run(m.ID, func(t *testing.T) {
			require.NotEmpty(t, m.Header["killed-by"])
			for first := 0; ; {
				seed, violation := findViolation(t, binary, m.ID, m.Header, first, mutantSeeds-first)
				require.NotEmpty(t, violation, "%s survived", m.Path)

				// A seed that also fails without the mutant says nothing about it.
				if _, control := findViolation(t, binary, mutant.None, m.Header, seed, 1); control == "" {
					t.Logf("%.400s", violation)
					return
				}
				first = seed + 1
			}
		})
	}
}

var violationLine = regexp.MustCompile(`seed (\d+): \w+ is broken.*`)

// findViolation runs count seeds with a mutant, and returns one that violates the killed-by header.
// The violation is "" if all pass.
func findViolation(t *testing.T, binary *mutant.Binary, id string, header map[string]string,
	first, count int) (int, string) {
	cmd, err := binary.Command(t.Context(), id, "-test.run", "^TestSeeds$", "-test.timeout", "20m",
		"-seed", strconv.Itoa(first), "-seeds", strconv.Itoa(count), "-only", header["killed-by"],
		"-options", header["options"])
	require.NoError(t, err)
	output, err := cmd.CombinedOutput()
	if err == nil {
		return 0, ""
	}

	match := violationLine.FindStringSubmatch(string(output))
	require.NotNil(t, match, "%s fails in another way: %.2000s", id, output)
	seed, err := strconv.Atoi(match[1])
	require.NoError(t, err)
	return seed, match[0]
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

	oracles := source(t, testenv.Path("impl/internal/fullsim/oracle"))
	require.Subset(t, violated, matches(`\t(?:property|clause)\w+ += "(.*?)"`, oracles),
		"each property and clause needs a mutant in testdata/mutants whose killed-by header names only it")
}
