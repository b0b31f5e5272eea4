package score

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
	"multipaxos/internal/text/textfile"
)

var update = flag.Bool("update", false, "regenerate the list of bugs and the totals in fuzz/zoo")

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

// Only bad input reveals these mutants: simulated nodes share one configuration, and no state
// machine panics.
func TestMutantsFoundByBadInput(t *testing.T) {
	testenv.Need(t, testenv.Release)
	program := buildMutants(t)
	for id, want := range map[string]string{
		"L16": "Refused", "L18": "NoPanic", "L19": "Refused", "S6": "Refused", "ballot-overflow": "Refused",
	} {
		t.Run(id, func(t *testing.T) {
			found := runHunt(t, program, id, "input", 10*time.Minute) // the hunt ends at its first finding
			require.Len(t, found, 1)
			require.Contains(t, found[0].Found, want)
		})
	}
}

// Each saved probe still shows its bug. TestHuntsFindNothingInCorrectProtocol runs them without.
func TestMutantsFailTheirSavedProbes(t *testing.T) {
	testenv.Need(t, testenv.Release)
	program := buildMutants(t)
	files, err := savedProbes.ReadDir("probes")
	require.NoError(t, err)
	for _, file := range files {
		found := runHunt(t, program, strings.TrimSuffix(file.Name(), ".txt"), "progress", time.Millisecond)
		if assert.Len(t, found, 1, file.Name()) {
			assert.Regexp(t, "^(Progress|CallsKeepBound|FallsQuiet|SendsHeartbeats): .*/probes/", found[0].Found)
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
	assert.Less(t, saved[0].Run.Size(), 10, saved[0].Schedule)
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

// canaries are ten mutants that are easy to find, according to fuzz/zoo/measured.csv.
var canaries = []string{"C", "D", "L5", "L10", "S2", "S3", "S5", "accept-strict", "promise-falls", "local-read"}

// canaryRuns is several times the number of schedules that the search needs to find all canaries.
const canaryRuns = 400

// TestMutantsAreFoundQuickly detects a search that has become much less effective. It counts
// schedules, because seconds depend on the machine.
func TestMutantsAreFoundQuickly(t *testing.T) {
	testenv.Need(t, testenv.Release)
	program, total := buildMutants(t), 0
	for _, id := range canaries {
		cmd, err := program.Command(t.Context(), id, "search", "--method", "guided", "--refine=false", "--limit",
			"0", "--runs", strconv.Itoa(canaryRuns), "--json")
		require.NoError(t, err)
		output, _ := cmd.Output()
		var result search.Report
		require.NoError(t, json.Unmarshal(output, &result), "%s", output)
		require.NotEmpty(t, result.Found, "%s was not found in %d schedules", id, result.Runs)
		for _, run := range result.Rules { // the search has gone on past these
			result.Runs = min(result.Runs, run)
		}
		total += result.Runs
		t.Logf("%-16s %5d schedules: %s", id, result.Runs, result.Found)
	}
	require.Less(t, total, canaryRuns, "total number of schedules")
}

// TestDocs checks that a checker finds each bug, that the pages have the totals of the table, and
// that fuzz/zoo/README.md lists all bugs.
func TestDocs(t *testing.T) {
	table, err := ReadTable(DataFile(measured))
	require.NoError(t, err)
	ids := idsOf(zoo.Bugs())
	// Some mutants are caught only by a scenario or another test of the protocol.
	for _, id := range table.Survivors(ids) {
		t.Errorf("%s: no checker finds it: check dev zoo %s --write %s", id, id, measured)
	}
	assert.Len(t, table, len(ids), "the table has rows for unknown mutants")
	require.NoError(t, manual.Check(measured, Part, table.Totals(ids), *update))
	require.NoError(t, manual.Check(document, "bugs", bugRows(t), *update))
	checkHeadline(t, regexp.MustCompile(`\d+ of \d+`).FindString(table.summary(ids)))
}

// checkHeadline checks that the README repeats the count of found bugs, such as "9 of 10". With
// -update, it corrects the count.
func checkHeadline(t *testing.T, count string) {
	path := moduleRoot + "/README.md"
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	stated := regexp.MustCompile(`\d+ of \d+ planted bugs`).FindString(string(text))
	require.NotEmpty(t, stated, "README.md has no count of planted bugs")
	want := count + " planted bugs"
	if *update && stated != want {
		require.NoError(t, textfile.Write(path, strings.Replace(string(text), stated, want, 1)))
		return
	}
	require.Equal(t, want, stated, "README.md is stale: run make docs")
}

// bugRows returns the table of mutants, with their scenarios and saved runs.
func bugRows(t *testing.T) string {
	files, names, err := savedrun.ReadGallery(moduleRoot + "/histories")
	require.NoError(t, err)
	runs := map[string]string{}
	for i, f := range files {
		runs[f.Bug] = fmt.Sprintf("[%d steps](../../histories/%s.txtar)", f.Steps, names[i])
	}
	table := markdown.Header("bug", "breaks", "mutation", "scenario", "counterexample")
	for _, bug := range zoo.Bugs() {
		scenario := "–"
		if bug.Scenario != "" {
			scenario = fmt.Sprintf("[%s](../../impl/paxos/testdata/%[1]s.txt)", bug.Scenario)
		}
		table += markdown.Row(bug.ID, bug.Breaks, bug.Title, scenario, runs[bug.ID])
	}
	return table
}

// A table survives a round trip through its file, and cells can be updated separately.
func TestKillTableRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "table.csv")
	table, err := ReadTable(path)
	require.NoError(t, err, "a missing file is an empty table")
	table.Enter("A", []string{Tests, "soak"},
		[]Finding{{Checker: checkerHistories, Found: "Linearizability: a, b", Seconds: 1.234}})
	table.Enter("A", []string{"input"}, nil)
	text := table.Markdown([]string{"A"})
	require.Contains(t, text, "| A | – | – | – | 1.23 Linearizability |  |")
	require.NoError(t, table.Write(path, []string{"A"}))
	again, err := ReadTable(path)
	require.NoError(t, err)
	require.Equal(t, text, again.Markdown([]string{"A"}))
	require.True(t, again.Measured("A", "input"))
	require.False(t, again.Measured("A", "search"))
	require.Equal(t, []string{checkerHistories}, again.Killed("A"))
	again.Enter("A", []string{"input"}, []Finding{{Checker: "input", Found: "Refused: it took", Acts: 3}})
	require.Equal(t, []string{checkerHistories, "input"}, again.Killed("A"))
	require.Equal(t, "0.00 Refused (3)", again["A"]["input"])
	again.Enter("B", []string{Tests, "input"},
		[]Finding{{Checker: "input", Found: "NoPanic", Seconds: 2}, {Checker: Tests, Found: "1 fail", Seconds: 9}})
	again.Enter("C", []string{Tests, "input"}, []Finding{{Checker: Tests, Found: "1 fail"}})
	totals := again.Totals([]string{"A", "B", "C"})
	require.Contains(t, totals, "| bugs found | 2 | 0 | 0 | 1 | 0 | 0 | 0 | 2 | 0 | 0 | 0 |\n")
	require.Contains(t, totals, "the tests not counted: 2 of 3 bugs; the last, B, after 2.00 s of CPU.\n")
	again.Enter("D", []string{Tests, "input"}, nil)
	require.Equal(t, []string{"D", "unmeasured"}, again.Survivors([]string{"A", "B", "C", "D", "unmeasured"}))
}

// A CSV file of the user's own must not be replaced just because it lies beside the document.
func TestMeasureKeepsAnotherFile(t *testing.T) {
	for _, text := range []string{"", "name,age\nAda,36\n", "bug,tests\nA\n"} {
		page := filepath.Join(t.TempDir(), "notes.md")
		require.NoError(t, os.WriteFile(page, []byte("<!-- kills -->\n<!-- end of kills -->\n"), 0o644))
		require.NoError(t, os.WriteFile(DataFile(page), []byte(text), 0o644))
		_, _, err := (&Kills{Workers: 1, Document: page}).Measure(t.Context(), nil)
		require.ErrorContains(t, err, "notes.csv:")
		after, err := os.ReadFile(DataFile(page))
		require.NoError(t, err)
		require.Equal(t, text, string(after))
	}
}

func TestFindSearchByName(t *testing.T) {
	h, err := Find("soak")
	require.NoError(t, err)
	require.True(t, slices.Contains(h.Checkers, checkerInvariants))
	_, err = Find("bogus")
	require.ErrorContains(t, err, `unknown hunt "bogus"`)
}
