package command

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/scenario"
	"multipaxos/internal/testutil/porcupinepage"
	"multipaxos/internal/testutil/testenv"
)

var lesson = testenv.Path("impl/paxos/testdata/command.txt")

// A scenario plays from a file, from standard input and without the verb, and prints its own text.
func TestPlayPrintsScenario(t *testing.T) {
	want, err := os.ReadFile(lesson)
	require.NoError(t, err)
	input, err := os.Open(lesson)
	require.NoError(t, err)
	defer input.Close()
	defer func(old *os.File) { os.Stdin = old }(os.Stdin)
	os.Stdin = input
	for _, args := range [][]string{{"play", lesson}, {"play", "-"}, {lesson}} {
		code, stdout, stderr := check(t, args...)
		assert.Equal(t, 0, code, args)
		assert.Equal(t, string(want), stdout, args)
		if args[0] == "play" {
			assert.Empty(t, stderr, args)
		} else {
			assert.Contains(t, stderr, "command.txt: passed: ")
		}
	}
}

// A failed expectation exits with 1 and an invalid line with 2. Only the former gets a report.
func TestPlayExitCodes(t *testing.T) {
	for name, c := range map[string]struct {
		command string
		code    int
		want    string
	}{
		"expect": {"expect N1 Replica slot=9", 1,
			`:5: expect N1 Replica slot=9: no role matches; the node has Replica slot=2 `},
		"verb": {"revive N1", 2, ":5: revive N1: unknown command \"revive\": must be one of cluster, machine, "},
	} {
		t.Run(name, func(t *testing.T) {
			lesson, err := filepath.Abs(lesson)
			require.NoError(t, err)
			t.Chdir(t.TempDir())
			const path = "mine.txt"
			require.NoError(t,
				os.WriteFile(path, []byte("# Mine.\r\n\r\ncluster 3\r\nquietly bootstrap\r\n"+c.command+"\r\n----"),
					0o644))
			for _, args := range [][]string{{"play", path}, {"play", lesson, path}} {
				code, stdout, stderr := check(t, args...)
				assert.Equal(t, c.code, code)
				assert.Contains(t, stdout, "# Mine.\n\ncluster 3\nquietly bootstrap\n"+c.command+"\n----\nok\n")
				failure, report, _ := strings.Cut(stderr, "\n")
				assert.Contains(t, failure, path+c.want)
				assert.Equal(t, c.code == 2, report == "", stderr)
			}
		})
	}
}

// TestIntroductoryScenariosMatchDocs checks that the scenarios to begin with exist, and that the
// guided tour lists them in the same order.
func TestIntroductoryScenariosMatchDocs(t *testing.T) {
	code, stdout, _ := check(t, "play")
	require.Equal(t, 0, code)
	page, err := os.ReadFile(testenv.Path("docs/learn/tour.md"))
	require.NoError(t, err)
	rest := string(page)
	for _, l := range scenarios.Lessons {
		require.FileExists(t, testenv.Path(scenarios.Dir+l.File))
		require.Contains(t, stdout, " play "+scenarios.Dir+l.File+" ")
		_, after, found := strings.Cut(rest, "(../../"+scenarios.Dir+l.File+")")
		require.True(t, found, "docs/learn/tour.md does not link to %s in this order", l.File)
		rest = after
	}
}

// scenarioOfTour saves the scenario that the guided tour offers as a template, with the indentation
// that it has there.
func scenarioOfTour(t *testing.T) string {
	page, err := os.ReadFile(testenv.Path("docs/learn/tour.md"))
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(page), "   ```\n   # ")
	scenario, _, found := strings.Cut(rest, "   ```\n")
	require.True(t, found, "docs/learn/tour.md has no scenario")
	path := filepath.Join(t.TempDir(), "mine.txt")
	require.NoError(t, os.WriteFile(path, []byte("   # "+scenario), 0o644))
	return path
}

func TestScenarioTemplateInDocsPlays(t *testing.T) {
	code, stdout, stderr := check(t, "play", scenarioOfTour(t))
	require.Equal(t, 0, code, stderr)
	require.NotContains(t, stdout, "answer read")
	require.Contains(t, stdout, "\n----\nN2 invokes c1#1")
	require.Contains(t, stdout, "\n  answer c1#1 slot=2 \"x=5\"\n")
}

// TestMutantsPlayShowsBugS1 plays the first bug that the README shows.
func TestMutantsPlayShowsBugS1(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(testenv.Root())
	code, stdout, stderr := check(t, "play", "--bug", "S1")
	require.Contains(t, stderr, "\nPorcupine page: histories/out/S1.history.html\n")
	require.Equal(t, 1, code, stderr)
	porcupinepage.RequireViolation(t, "histories/out/S1.history.html")
	require.Contains(t, stdout, "look for: slot 2 is decided twice\n")
	require.Regexp(t, `\nVIOLATION: slot 2 is decided twice: .*\n$`, stdout)
	require.NotContains(t, stderr, "no message matches")
	require.Contains(t, stderr, "settle: slot 2 is decided twice")
}

func TestPlayHelp(t *testing.T) {
	code, stdout, _ := check(t, "play", "--help")
	require.Equal(t, 0, code)
	for _, v := range scenario.Verbs() {
		require.Contains(t, stdout, "  "+v.Example+"  ")
	}
}

func TestExampleInHelpPlays(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("mine.txt", []byte(scenarioExample), 0o644))
	code, _, stderr := check(t, "play", "mine.txt")
	assert.Zero(t, code, stderr)
}

func TestUnjudgedResponsesAreReported(t *testing.T) {
	for injected, isJudged := range map[string]bool{"c9#1": true, "c1#1": false} {
		inScenario(t, addition+"\ninject N3->N1 Propose slot=3 "+injected+"@N3 \"add zebra 7\"\nsettle")
		for _, verb := range []string{"play", "verify"} {
			code, _, stderr := check(t, verb, "mine.txt")
			if isJudged || verb == "play" {
				assert.Zero(t, code, stderr)
			} else {
				assert.Equal(t, 2, code, stderr)
			}
			assert.Equal(t, isJudged, !strings.Contains(stderr, "no verdict on the responses"), stderr)
		}
	}
}

// The history lacks the second command of c2#1, so it is no complete record of the calls.
const reusedRequest = addition + "\ninvoke N2 c2#1 \"add zebra 1\"\n" +
	`inject N3->N1 Propose slot=3 c2#1@N3 "add zebra 7"`

func TestUnjudgedResponsesDoNotPass(t *testing.T) {
	inScenario(t, reusedRequest)
	code, _, stderr := check(t, "play", "--out", "run", "mine.txt")
	assert.Zero(t, code, stderr)
	assert.Contains(t, textOf(t, "run/summary.txt"), "history: no verdict: a client has used one sequence number")

	code, stdout, stderr := check(t, "history", "mine.txt")
	assert.Equal(t, 2, code, stderr)
	assert.Empty(t, stdout)

	code, stdout, stderr = check(t, "verify", "run")
	assert.Equal(t, 2, code, stderr)
	assert.Empty(t, stdout)
	assert.Contains(t, stderr, "no verdict on the responses")
}

// TestEachRuleOfPaxosHasAScenario checks the mutants in the table of rules. The tests of package
// zoo check that a scenario shows what its mutant claims.
func TestEachRuleOfPaxosHasAScenario(t *testing.T) {
	page, found := textOf(t, testenv.Path("docs/learn/paxos.md")), 0
	for _, b := range zoo.Bugs() {
		if strings.Contains(page, "| `"+b.ID+"` |") {
			found++
			assert.Contains(t, b.Shows, "is decided twice", b.ID)
		}
	}
	assert.GreaterOrEqual(t, found, 9)
}

// Both kinds of Porcupine page describe the bug: that of a scenario, and that of a run that a
// search has found.
func TestMutantsPagesDescribeTheBug(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(testenv.Root())
	bug, err := zoo.Find("promise-unwritten")
	require.NoError(t, err)
	for _, flags := range [][]string{{"--out", t.TempDir()}, nil} {
		code, _, stderr := check(t, append([]string{"play", "--bug", bug.ID}, flags...)...)
		require.Equal(t, 1, code, stderr)
		_, rest, _ := strings.Cut(stderr, "Porcupine page: ")
		path, _, _ := strings.Cut(rest, "\n")
		assert.True(t, strings.Contains(textOf(t, path), bug.ID+": "+bug.Title), path)
	}
}

func TestPageWithoutTraceDescribesTheBug(t *testing.T) {
	inScenario(t, addition+"\ninject N3->N2 Stalled")
	r, err := scenarios.Play(t.Context(), io.Discard, "mine.txt", "")
	require.NoError(t, err)
	r.Bug = "lowest-vote"
	require.NoError(t, r.Save("run", r.Command()))
	const title = "lowest-vote: a Scout keeps the vote of the lowest ballot"
	assert.True(t, strings.Contains(textOf(t, r.Files.HTML), title))
}
