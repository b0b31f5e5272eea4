package score

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
)

var update = flag.Bool("update", false, "regenerate the list of bugs in fuzz/zoo/README.md")

var (
	moduleRoot = testenv.Root()
	document   = moduleRoot + "/fuzz/zoo/README.md"
	measured   = moduleRoot + "/fuzz/zoo/measured.md"

	// walks has behaviors with flaws, which the unmodified protocol must reject.
	walks = testenv.Path("checker/tlc/replay/testdata/flaws")
)

// TestHuntsFindNothingInCorrectProtocol checks that no checker finds anything in the unmodified
// protocol.
func TestHuntsFindNothingInCorrectProtocol(t *testing.T) {
	for _, h := range Hunts {
		t.Run(h.Name, func(t *testing.T) {
			found, err := h.Run(t.Context(), Options{Limit: 200 * time.Millisecond, Walks: walks})
			require.NoError(t, err)
			require.Empty(t, found)
		})
	}
}

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "hunt")
	if err != nil {
		panic(err)
	}
	mutantProgram = sync.OnceValues(func() (*zoo.Together, error) {
		return zoo.BuildTogether(context.Background(), moduleRoot, dir, "./checker/cmd/check")
	})
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// mutantProgram builds the check command with all mutants, once for all tests.
var mutantProgram func() (*zoo.Together, error)

func buildMutants(t *testing.T) *zoo.Together {
	program, err := mutantProgram()
	require.NoError(t, err)
	return program
}

// runHunt runs a hunt in the program with the given mutant, and returns the findings.
func runHunt(t *testing.T, program *zoo.Together, id, name string, limit time.Duration) (found []Finding) {
	cmd, err := program.Command(t.Context(), id, "dev", "hunt", name, "--limit", limit.String(), "--walks", walks)
	require.NoError(t, err)
	output, _ := cmd.Output()
	decoder := json.NewDecoder(bytes.NewReader(output))
	for decoder.More() {
		var f Finding
		require.NoError(t, decoder.Decode(&f), "%s", output)
		found = append(found, f)
	}
	return found
}

// Only the probe finds these mutants: simulated nodes share one configuration, and no state machine
// panics.
func TestMutantsFoundByProbe(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program := buildMutants(t)
	for id, want := range map[string]string{
		"L16": "Refused", "L18": "NoPanic", "L19": "Refused", "S6": "Refused", "ballot-overflow": "Refused",
	} {
		t.Run(id, func(t *testing.T) {
			found := runHunt(t, program, id, "probe", 10*time.Minute) // the hunt ends at its first finding
			require.Len(t, found, 1)
			require.Contains(t, found[0].Found, want)
		})
	}
}

// Each saved probe still shows its bug. TestHuntsFindNothingInCorrectProtocol runs them without.
func TestMutantsFailTheirSavedProbes(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program := buildMutants(t)
	files, err := savedProbes.ReadDir("probes")
	require.NoError(t, err)
	for _, file := range files {
		found := runHunt(t, program, strings.TrimSuffix(file.Name(), ".txt"), "progress", time.Millisecond)
		if assert.Len(t, found, 1, file.Name()) {
			assert.Regexp(t, "^Progress: .*/probes/", found[0].Found)
		}
	}
}

// A search finds a call that needs a second route. Its report is short, and can be replayed.
func TestMutantsGetAReportOfTheStuckCall(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program, dir := buildMutants(t), t.TempDir()
	run := func(id string, args ...string) (output string, code int) {
		cmd, err := program.Command(t.Context(), id, args...)
		require.NoError(t, err)
		cmd.Dir = dir
		text, _ := cmd.CombinedOutput()
		return string(text), cmd.ProcessState.ExitCode()
	}
	output, code := run("turns-once", "search", "--refine=false", "--limit", "0", "--runs", "20000")
	require.Equal(t, 1, code, output)
	require.Contains(t, output, "steps that keep repeating")

	saved, names, err := savedrun.ReadGallery(dir + "/histories/out")
	require.NoError(t, err)
	require.Len(t, saved, 1)
	assert.Less(t, saved[0].Repro.Size(), 10, saved[0].Schedule)
	page, err := os.ReadFile(dir + "/histories/out/" + names[0] + ".history.html")
	require.NoError(t, err)
	for _, want := range []string{`"0 open call"`, "In the end:", "The steps that keep repeating"} {
		assert.True(t, bytes.Contains(page, []byte(want)), "the page lacks %s", want)
	}

	require.NoError(t, os.WriteFile(dir+"/probe.txt", []byte(saved[0].Schedule), 0o644))
	for id, want := range map[string]int{"turns-once": 1, "none": 0} {
		output, code := run(id, "replay", "probe.txt")
		assert.Equal(t, want, code, output)
	}
}

// canaries are ten mutants that are easy to find, according to fuzz/zoo/measured.md.
var canaries = []string{"C", "D", "L5", "L10", "S2", "S3", "S5", "accept-strict", "promise-falls", "local-read"}

// canaryRuns is several times the number of schedules that the search needs to find all canaries.
const canaryRuns = 2000

// TestMutantsAreFoundQuickly detects a search that has become much less effective. It counts
// schedules, because seconds depend on the machine.
func TestMutantsAreFoundQuickly(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program, total := buildMutants(t), 0
	for _, id := range canaries {
		cmd, err := program.Command(t.Context(), id, "search", "--method", "guided", "--refine=false", "--limit",
			"0", "--runs", strconv.Itoa(canaryRuns), "--json")
		require.NoError(t, err)
		output, _ := cmd.Output()
		var result struct {
			Found string
			Runs  int
		}
		require.NoError(t, json.Unmarshal(output, &result), "%s", output)
		require.NotEmpty(t, result.Found, "%s was not found in %d schedules", id, result.Runs)
		total += result.Runs
		t.Logf("%-16s %5d schedules: %s", id, result.Runs, result.Found)
	}
	require.Less(t, total, canaryRuns, "total number of schedules")
}

// TestDocs checks that a checker finds each bug, and that fuzz/zoo/README.md lists them all.
func TestDocs(t *testing.T) {
	text, err := os.ReadFile(measured)
	require.NoError(t, err)
	kills, err := manual.Section(string(text), Part)
	require.NoError(t, err)
	table, ids := ReadTable(kills), []string{}
	for _, b := range zoo.Bugs() {
		ids = append(ids, b.ID)
		// Some mutants are caught only by a scenario or another test of the protocol.
		found := len(table.Survivors([]string{b.ID})) == 0
		assert.True(t, found, "%s: no checker finds it: check dev zoo %s --write %s", b.ID, b.ID, measured)
	}
	require.Contains(t, kills, table.Summary(ids))
	assert.Len(t, table, len(ids), "the table has rows for unknown mutants")
	require.NoError(t, manual.Check(document, "bugs", bugRows(t), *update))
}

// bugRows returns the table of mutants, with their saved runs.
func bugRows(t *testing.T) string {
	files, names, err := savedrun.ReadGallery(moduleRoot + "/histories")
	require.NoError(t, err)
	runs := map[string]string{}
	for i, f := range files {
		runs[f.Bug] = fmt.Sprintf("[%d steps](../../histories/%s.txtar)", f.Steps, names[i])
	}
	rows := markdown.Rows(strings.ReplaceAll(zoo.Table(), "](../", "](../../")) // its links start from docs
	table := markdown.Header(rows[0], "counterexample")
	for _, row := range rows[1:] {
		table += markdown.Row(row, runs[row[0]])
	}
	return table
}

// A table survives a round trip through Markdown, and cells can be updated separately.
func TestKillTableRoundTrip(t *testing.T) {
	table := Table{}
	table.Enter("A", []string{Tests, "soak"},
		[]Finding{{Checker: Histories, Found: "Linearizability: a, b", Seconds: 1.234}})
	table.Enter("A", []string{"probe"}, nil)
	text := table.Markdown([]string{"A"})
	require.Contains(t, text, "| A | – | – | – | 1.23 Linearizability |  |")
	again := ReadTable(text)
	require.Equal(t, text, again.Markdown([]string{"A"}))
	require.True(t, again.Measured("A", "probe"))
	require.False(t, again.Measured("A", "search"))
	require.Equal(t, []string{Histories}, again.Killed("A"))
	again.Enter("A", []string{"probe"}, []Finding{{Checker: "probe", Found: "Refused: it took", Acts: 3}})
	require.Equal(t, []string{Histories, "probe"}, again.Killed("A"))
	require.Equal(t, "0.00 Refused (3)", again["A"]["probe"])
	again.Enter("B", []string{Tests, "probe"},
		[]Finding{{Checker: "probe", Found: "NoPanic", Seconds: 2}, {Checker: Tests, Found: "1 fail", Seconds: 9}})
	again.Enter("C", []string{Tests, "probe"}, []Finding{{Checker: Tests, Found: "1 fail"}})
	require.Equal(t, "Found by a checker, the tests not counted: 2 of 3 bugs; the last, B, after 2.00 s of CPU.\n",
		again.Summary([]string{"A", "B", "C"}))
	again.Enter("D", []string{Tests, "probe"}, nil)
	require.Equal(t, []string{"D", "unmeasured"}, again.Survivors([]string{"A", "B", "C", "D", "unmeasured"}))
}

func TestFindSearchByName(t *testing.T) {
	h, err := Find("soak")
	require.NoError(t, err)
	require.True(t, slices.Contains(h.Checkers, Invariants))
	_, err = Find("bogus")
	require.ErrorContains(t, err, `unknown hunt "bogus"`)
}
