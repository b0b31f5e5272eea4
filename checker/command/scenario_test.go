package command

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/scenario"
	"multipaxos/internal/testutil/porcupinepage"
	"multipaxos/internal/testutil/testenv"
)

// inScenario moves to an empty directory, which is also that of temporary files, and writes
// mine.txt.
func inScenario(t *testing.T, commands string) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("TMPDIR", dir)
	require.NoError(t, os.WriteFile("mine.txt", []byte("# Mine.\n\n"+commands+"\nquietly leave all\n----\n"), 0o644))
}

func namesIn(t *testing.T, dir string) []string {
	names, err := fs.Glob(os.DirFS(dir), "[^.]*")
	require.NoError(t, err)
	return names
}

func textOf(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

const addition = "cluster 3\nquietly bootstrap\ninvoke N2 c1#1 \"add zebra 5\"\nquietly settle"

func TestScenarioHasTheFilesOfARun(t *testing.T) {
	inScenario(t, addition)
	code, _, stderr := check(t, "run", "--nodes", "1", "--clients", "1", "--ops", "1", "--out", "simulated")
	require.Zero(t, code, stderr)

	for _, verb := range []string{"play", "replay"} {
		code, _, stderr = check(t, verb, "--out", verb, "mine.txt")
		require.Zero(t, code, stderr)
		assert.Equal(t, namesIn(t, "simulated"), namesIn(t, verb))
		assert.Contains(t, textOf(t, verb+"/history.html"), "add zebra 5")
		code, stdout, stderr := check(t, "verify", verb)
		assert.Zero(t, code, stderr)
		assert.Contains(t, stdout, "one order of the 1 operations")
	}
}

func TestCommandsReadAScenarioAndLeaveNoFiles(t *testing.T) {
	inScenario(t, addition)
	for verb, want := range map[string]string{"play": "zebra", "verify": "zebra", "replay": "zebra", "ladder": "zebra",
		"trace": "is a step of the specification", "history": "linearizable"} {
		code, stdout, stderr := check(t, verb, "mine.txt")
		assert.Zero(t, code, "%s: %s", verb, stderr)
		assert.Contains(t, strings.ToLower(stdout), want, verb)
		assert.Equal(t, []string{"mine.txt"}, namesIn(t, "."), verb)
	}

	code, stdout, stderr := check(t, "page", "mine.txt")
	assert.Zero(t, code, stderr)
	assert.Equal(t, "open histories/out/scenarios/mine/page.html in a browser\n", stdout)
	for _, args := range [][]string{{"page", "-o"}, {"history", "--html"}} {
		code, _, _ = check(t, append(args, "mine.txt", "mine.txt")...)
		assert.Equal(t, 2, code, "%v would overwrite the scenario", args)
	}

	link, err := scenarios.PlaygroundLink("mine.txt", "S1")
	require.NoError(t, err)
	assert.Regexp(t, `^#sandbox&bug=S1&release=\d+&run=`, link)
}

func TestFailingScenarioReportsItsOwnRun(t *testing.T) {
	inScenario(t, addition+"\nexpect answer c1#1 slot=2 \"zebra=6\"")
	for _, verb := range []string{"play", "verify"} {
		require.NoError(t, os.RemoveAll("histories"))
		code, _, stderr := check(t, verb, "mine.txt")
		assert.Equal(t, 1, code)
		assert.Contains(t, stderr, "\nFAILED Expectation: line 7: ")
		assert.Contains(t, stderr, "\nPorcupine page: histories/out/scenarios/mine/history.html\n")
		assert.Contains(t, stderr, " "+verb+" mine.txt\n")
		assert.Contains(t, textOf(t, "histories/out/scenarios/mine/history.html"), "add zebra 5")
		v, err := tracepage.ReadVerdict("histories/out/scenarios/mine/verdict.json")
		require.NoError(t, err)
		assert.Equal(t, tracepage.Failed, v.Outcome)
	}
}

// The trace and the history of this run are right, but it is not the run that its author describes.
func TestFalseExpectationFailsEveryCheck(t *testing.T) {
	inScenario(t, addition+"\nexpect answer c1#1 slot=2 \"zebra=6\"")
	for verb, want := range map[string]int{"trace": 1, "history": 1, "ladder": 0} {
		code, _, stderr := check(t, verb, "mine.txt")
		assert.Equal(t, want, code, verb)
		assert.Contains(t, stderr, "mine.txt:7: expect answer", verb)
		assert.Equal(t, []string{"mine.txt"}, namesIn(t, "."), verb)
	}
}

func TestPorcupineDrawsReadsAndOpenCallsOfAScenario(t *testing.T) {
	inScenario(t, addition+"\nread N3 \"get zebra\"\nsettle\ninvoke N1 c2#1 \"add yak 1\"")
	code, _, stderr := check(t, "play", "--out", "run", "mine.txt")
	require.Zero(t, code, stderr)
	drawing := textOf(t, "run/history.html")
	for _, text := range []string{"add zebra 5", "get zebra", "add yak 1", "3 operations are drawn"} {
		assert.True(t, strings.Contains(drawing, text), "the page lacks %q", text)
	}
}

func TestScenarioWithoutCounterpartKeepsItsHistory(t *testing.T) {
	inScenario(t, addition)
	check(t, "play", "--out", "run", "mine.txt") // none of these files may remain
	const injected = "# Mine.\n\n" + addition + "\ninject N3->N2 Prepare bal=(7,N3) slot=1\nleave all\n----\n"
	require.NoError(t, os.WriteFile("mine.txt", []byte(injected), 0o644))
	const why = "mine.txt:7: the run cannot be validated"

	code, _, stderr := check(t, "play", "--out", "run", "mine.txt")
	assert.Zero(t, code)
	assert.Contains(t, stderr, why)
	assert.Equal(t, []string{"history.html", "history.ndjson", "summary.txt"}, namesIn(t, "run"))
	assert.Contains(t, textOf(t, "run/history.html"), "add zebra 5")

	for args, want := range map[string]int{"verify --tlc": 2, "trace": 2, "page": 2, "verify": 0} {
		code, _, stderr := check(t, append(strings.Fields(args), "mine.txt")...)
		assert.Equal(t, want, code, args)
		assert.Contains(t, stderr, why, args)
		assert.Equal(t, 1, strings.Count(stderr, "\n")-strings.Count(stderr, ": passed: "), stderr)
	}
}

// Each of these scenarios is correct, and so must pass as a file and as a directory.
func TestUnusualScenariosAreNotRejected(t *testing.T) {
	const start = "cluster 3\nbootstrap\n"
	crowd := start
	for client := 2; client < 24; client++ {
		crowd += fmt.Sprintf("invoke N2 c%d#1 \"add x %[1]d\"\n", client)
	}
	for name, commands := range map[string]string{
		"open calls":    crowd + `invoke N1 c1#1 "add x 1"` + "\nsettle N1 N3\n" + `read N3 "get x"` + "\nsettle N1 N3",
		"no node runs":  "cluster 3",
		"no call":       strings.TrimSpace(start),
		"no response":   start + `invoke N1 c1#1 "add x 1"`,
		"an open call":  addition + "\n" + `invoke N1 c2#1 "add zebra 1"` + "\n" + `read N3 "get zebra"`,
		"overlapping":   start + `invoke N1 c1#1 "add x 1"` + "\n" + `invoke N2 c1#2 "add x 2"` + "\nsettle",
		"a read":        addition + "\n" + `read N3 "get zebra"` + "\nsettle\n" + `read N3 "add zebra 1"` + "\nsettle",
		"a bad machine": start + `invoke N1 c1#1 "boom"` + "\nsettle",
		"a first state": "cluster 1\nmachine registers \"x=3\"\nbootstrap\n" + `invoke N1 c1#1 "add x 1"` + "\nsettle",
	} {
		t.Run(name, func(t *testing.T) {
			inScenario(t, commands)
			for _, args := range []string{"play --out run mine.txt", "verify run", "verify mine.txt"} {
				code, stdout, stderr := check(t, strings.Fields(args)...)
				assert.Zero(t, code, "%s: %s%s", args, stdout, stderr)
			}
		})
	}
}

// randomScenario returns moves that apply, and that keep the protocol's assumptions.
func randomScenario(seed uint64) string {
	r := rand.New(rand.NewPCG(seed, 0))
	var w scenario.World
	lines := []string{fmt.Sprintf("cluster 3 sessions=%d", r.IntN(3)), "bootstrap"}
	for _, line := range lines {
		_ = w.Command(line)
	}
	for range 120 {
		node, client, seq := 1+r.IntN(3), 1+r.IntN(3), 1+r.IntN(3)
		moves := []string{
			fmt.Sprintf(`invoke N%d c%d#%d "add x %d"`, node, client, seq, 10*client+seq),
			fmt.Sprintf("abandon N%d c%d#%d", node, client, seq), fmt.Sprintf("settle N%d N%d", node, client),
			fmt.Sprintf("fire N%d nth=%d", node, seq), fmt.Sprint("deliver nth=", seq), "deliver nth=1", "drop nth=2",
			"duplicate nth=1", fmt.Sprintf(`read N%d "get x"`, node), fmt.Sprint("campaign N", node),
			fmt.Sprintf("campaign N%d now", node), fmt.Sprintf("start N%d", node), fmt.Sprint("crash N", node),
			fmt.Sprintf("cut N%d N%d", node, client), fmt.Sprintf("heal N%d N%d", node, client),
		}
		line := moves[r.IntN(len(moves))]
		if w.Command(line) == nil {
			lines = append(lines, line)
			continue
		}
		w = scenario.World{} // a move that fails may have had effects
		for _, line := range lines {
			_ = w.Command(line)
		}
	}
	return strings.Join(lines, "\n")
}

func TestRandomScenariosPassEveryCheck(t *testing.T) {
	count := 3
	if testenv.AtLeast(testenv.Release) {
		count = 25
	}
	for seed := range uint64(count) {
		inScenario(t, randomScenario(seed))
		code, _, stderr := check(t, "verify", "mine.txt")
		assert.Zero(t, code, "seed %d: %s", seed, stderr)
	}
}

// A history that the scenario's own rules have not judged must still fail its run.
func TestRecordingFindsAWrongResponse(t *testing.T) {
	inScenario(t, addition)
	check(t, "play", "--out", "run", "mine.txt")
	forged := strings.Replace(textOf(t, "run/history.ndjson"), "zebra=5", "zebra=6", 1)
	h, err := linear.Read(strings.NewReader(forged), "forged")
	require.NoError(t, err)

	for _, trace := range []string{textOf(t, "run/trace.ndjson"), ""} {
		failure, _, err := runs.Recording{Trace: trace, History: h}.Save("forged")
		require.NoError(t, err)
		assert.Contains(t, failure, "FAILED Linearizability")
		failure, err = runs.Recording{Trace: trace, History: h}.Check()
		require.NoError(t, err)
		assert.Contains(t, failure, "FAILED Linearizability")
		failure, _, err = runs.Recording{Trace: trace, History: h, WhyNoVerdict: "a reason"}.Save("forged")
		require.NoError(t, err)
		assert.Empty(t, failure)
	}
}

func TestTLCChecksThePropertiesOfAScenario(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	inScenario(t, addition+"\ncut N1 N3\ncrash N2\nstart N2\nsettle")
	putMine(t, "NoRestart == crashes = 0")

	code, stdout, stderr := check(t, "verify", "--properties", "Mine.tla", "mine.txt")
	assert.Equal(t, 1, code, stderr)
	assert.Regexp(t, `TLC: each of \d+ events is a step`, stdout)
	assert.Contains(t, stdout, "VIOLATED: NoRestart")
}

func TestMutantsPlayShowsTheUsersOwnRun(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(testenv.Root())
	path := filepath.Join(t.TempDir(), "ann.txt")
	require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(textOf(t, filekind.BankScenario), "alice", "ann")),
		0o644))

	code, _, stderr := check(t, "play", "--bug", "S1", path)
	require.Equal(t, 1, code, stderr)
	assert.Regexp(t, `(?s)\nFAILED Refinement: .*\nthen Agreement: .*\nthen Linearizability: `, stderr)
	drawing := textOf(t, "histories/out/scenarios/ann/history.html")
	assert.Contains(t, drawing, "transfer ann carol")
	assert.NotContains(t, drawing, "alice")
	assert.Contains(t, drawing, "<b>Injected bug</b> S1")
	assert.Contains(t, drawing, "l.Scout = scout", "the page quotes the mutant")
}

func TestMutantsPlayFailsTheScenarioOfTheTour(t *testing.T) {
	testenv.Need(t, testenv.CI)
	path := scenarioOfTour(t)
	t.Chdir(testenv.Root())
	code, _, stderr := check(t, "play", "--bug", "read-behind", path)
	require.Equal(t, 1, code, stderr)
	assert.Contains(t, stderr, "\nthen Linearizability: ")
	assert.Contains(t, porcupinepage.RequireViolation(t, "histories/out/scenarios/mine/history.html").Wrong, "x=0")
}

func TestMutantsPlayRecordsAPanic(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(testenv.Root())
	dir := t.TempDir()
	code, _, stderr := check(t, "play", "--bug", "L18", "--out", dir)
	require.Equal(t, 1, code, stderr)

	code, stdout, _ := check(t, "trace", dir)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "NoPanic: N1 panicked: boom")
}
