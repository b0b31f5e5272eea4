package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/checker/command/internal/scenarios"
	"multipaxos/checker/internal/playback"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

// verdictOfAllCommands gives mine.txt to each command that checks a scenario, requires that they
// agree, and returns their exit code. Only check verify needs a verdict on the responses to pass.
// The players stand for those that a command would compile.
func verdictOfAllCommands(t *testing.T, players map[string]mutants.Player) int {
	scenario, want := textOf(t, "mine.txt"), -1
	isInjected := strings.Contains(scenario, "\ninject ")
	for _, line := range []string{
		"play mine.txt", "play --out played mine.txt", "replay mine.txt", "replay --out replayed mine.txt",
		"verify mine.txt", "verify played", "verify replayed", "trace mine.txt",
	} {
		mutants.Builds.Players = players
		code, stdout, stderr := check(t, strings.Fields(line)...)
		if want < 0 {
			want = code
		}
		if isInjected {
			assert.Contains(t, stderr, "the run cannot be validated", line)
		}
		isUnjudged := want == 0 && strings.Contains(stderr, "no verdict on the responses")
		if isInjected && line == "trace mine.txt" || isUnjudged && strings.HasPrefix(line, "verify") {
			assert.Equal(t, 2, code, scenario)
		} else {
			require.Equal(t, want, code, "%s\n%s\n%.2000s\n%s", line, scenario, stdout, stderr)
		}
	}
	return want
}

// endings follow a generated scenario. A bootstrap sends a Prepare, and "recover" starts all nodes.
var endings = []string{
	"",
	"\nexpect no sent Prepare",
	"\nrecover\ninject N3->N2 Prepare bal=(70,N3) slot=1",
	"\nrecover\ninject N1->N2 Welcome slot=90 machine=x=1",
}

func TestCommandsAgreeOnGeneratedScenarios(t *testing.T) {
	verdicts := map[int]int{}
	count := len(endings)
	if testenv.AtLeast(testenv.Release) {
		count = 8
	}
	for seed := range uint64(count) {
		inScenario(t, randomScenario(seed)+endings[int(seed)%len(endings)])
		verdicts[verdictOfAllCommands(t, nil)]++
	}
	assert.Positive(t, verdicts[0])
	assert.Positive(t, verdicts[1])
}

func TestMutantsCommandsAgreeOnGeneratedScenarios(t *testing.T) {
	testenv.Need(t, testenv.Release)
	t.Chdir(testenv.Root())
	players := map[string]mutants.Player{}
	for _, id := range []string{"promise-skips-slot", "promise-unwritten"} {
		bug, err := zoo.Find(id)
		require.NoError(t, err)
		players[id], err = mutants.BuildPlayer(t.Context(), bug, t.TempDir())
		require.NoError(t, err)
	}

	for id := range players {
		onlyAWrongStep := 0
		for seed := range uint64(16) {
			inScenario(t, randomScenario(seed)+endings[int(seed)%len(endings)])
			nameBug(t, id)
			if verdictOfAllCommands(t, players) == 1 && !strings.Contains(textOf(t, "played/summary.txt"), "\nthen ") &&
				strings.HasPrefix(textOf(t, "played/summary.txt"), "FAILED Refinement") {
				onlyAWrongStep++
			}
		}
		assert.Positive(t, onlyAWrongStep, "with %s, no run fails by its trace alone", id)
	}
}

// nameBug gives mine.txt the first line of a file from the playground.
func nameBug(t *testing.T, id string) {
	text := strings.Replace(textOf(t, "mine.txt"), "# Mine.", "# Play it with: check play --bug "+id+" FILE", 1)
	require.NoError(t, os.WriteFile("mine.txt", []byte(text), 0o644))
}

// No client sees that the replicas differ, so the history is linearizable.
func TestDivergenceAfterInjectFailsEveryCommand(t *testing.T) {
	inScenario(t, addition+"\n"+`inject N1->N2 Decision slot=3 c2#1@N1 "add x 1"`+"\n"+
		`inject N1->N3 Decision slot=3 c3#1@N1 "add x 2"`)
	assert.Equal(t, 1, verdictOfAllCommands(t, nil))

	// Every build has written these files, and only the summary shows the failure.
	assert.Equal(t, []string{"history.html", "history.ndjson", "summary.txt"}, namesIn(t, "played"))
	_, stdout, _ := check(t, "verify", "played")
	assert.Contains(t, stdout, "SameState: replicas diverge after slot 3")
	assert.Contains(t, stdout, "to repeat the run: "+console.Program()+" play mine.txt\n")

	putFile(t, "played/summary.txt", "something else\n")
	require.NoError(t, os.Remove("replayed/summary.txt"))
	for _, dir := range []string{"played", "replayed"} {
		code, _, stderr := check(t, "verify", dir)
		assert.Equal(t, 2, code, dir)
		assert.Contains(t, stderr, "summary.txt", dir)
	}
}

// With a bug, a response may be wrong before an injection leaves the later ones without a verdict.
func TestWrongResponseBeforeUnjudgedOnesFailsEveryCommand(t *testing.T) {
	inScenario(t, reusedRequest)
	nameBug(t, "S1")
	withWrongResponse := func(q playback.Request) (playback.Result, error) {
		const text = "no order of the calls explains the response"
		r := playback.Play(q)
		r.Problems = append(r.Problems, playback.Problem{Line: 6, Text: text})
		r.Recording.Failures = append(r.Recording.Failures,
			playback.Failure{Property: runs.Linearizability, Text: text})
		return r, nil
	}
	assert.Equal(t, 1, verdictOfAllCommands(t, map[string]mutants.Player{"S1": withWrongResponse}))
}

// The history has the first text of c2#1, and a client sees the effect of the second.
func TestUnjudgedResponsesAreNoViolation(t *testing.T) {
	inScenario(t, reusedRequest+"\ndrop Propose\nsettle\nread N1 \"get zebra\"\nsettle")
	assert.Zero(t, verdictOfAllCommands(t, nil))
	_, _, stderr := check(t, "verify", "played")
	assert.Contains(t, stderr, "no verdict on the responses")
}

// Any subset of these calls may have taken effect, so a search for their order gives up.
func TestManyOpenCallsPassEveryCommand(t *testing.T) {
	commands := "cluster 3\nbootstrap\n"
	for i := 1; i <= 30; i++ {
		commands += fmt.Sprintf("invoke N2 c%d#1 \"add x %d\"\nabandon N2 c%[1]d#1\n", i, 1<<i)
		commands += []string{"drop Propose\ncrash N2\nstart N2\n", "settle\n"}[i%2]
	}
	inScenario(t, commands+"read N1 \"get x\"\nsettle")
	assert.Zero(t, verdictOfAllCommands(t, nil))
}

func TestReusedRequestIsInvalidInEveryCommand(t *testing.T) {
	inScenario(t, addition+"\ninvoke N3 c1#1 \"add zebra 7\"")
	for _, verb := range []string{"play", "replay", "verify", "trace", "trace --tlc"} {
		code, _, stderr := check(t, append(strings.Fields(verb), "mine.txt")...)
		assert.Equal(t, 2, code, verb)
		assert.Contains(t, stderr, `mine.txt:7: invoke N3 c1#1 "add zebra 7": c1#1 is already the command`, verb)
	}
}

// Outside the project's root directory, no bug can be compiled.
func TestScenarioIsNotPlayedWithoutTheBugThatItNames(t *testing.T) {
	inScenario(t, addition)
	nameBug(t, "S1")
	for _, verb := range []string{"play", "replay", "verify", "trace", "history", "page", "ladder"} {
		code, stdout, stderr := check(t, verb, "mine.txt")
		assert.Equal(t, 2, code, verb)
		assert.Empty(t, stdout, verb)
		assert.Contains(t, stderr, " play --bug S1 mine.txt", verb)
	}
	link, err := scenarios.PlaygroundLink("mine.txt", "")
	require.NoError(t, err)
	assert.Contains(t, link, "&bug=S1&")
}

func TestFirstLineNamesABugInAnyCommandLine(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"\ufeff# Play it with: check play --bug S1":       " play --bug S1 mine.txt",
		"# go run ./checker/cmd/check play --bug S1 FILE": " play --bug S1 mine.txt",
		"# Run `check play --bug=S1 FILE`.":               " play --bug S1 mine.txt",
		"# check play --bug \x1b[31m":                     `mine.txt:1: unknown bug "\x1b[31m"`,
	} {
		putFile(t, "mine.txt", line+"\r\n\r\ncluster 3\r\n----\r\n")
		code, _, stderr := check(t, "play", "mine.txt")
		assert.Equal(t, 2, code, line)
		assert.Contains(t, stderr, want, line)
		assert.NotContains(t, stderr, "\x1b", line)
	}
}

func TestVerifyOfAReplayedRunNamesItsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	const stuck = "schedule 1\nmachine kv\nnodes 3\nclients 1\noperations 1\ncheckpoint 0\nwindow 0\n" +
		"seed 0\nprobe 81\n" +
		"stage delay=10ms write=N1 for=3s\nstage delay=10ms campaign=N3 for=1s\n" +
		"stage delay=1s flap=N3:down:750ms:3s write=N1\nend\n"
	require.NoError(t, os.WriteFile("stuck.txt", []byte(stuck), 0o644))
	code, _, stderr := check(t, "replay", "--out", "run", "stuck.txt")
	require.Equal(t, 1, code, stderr)

	_, stdout, _ := check(t, "verify", "run")
	assert.Contains(t, stdout, "to repeat the run: "+console.Program()+" replay stuck.txt\n")
	assert.NotContains(t, textOf(t, "run/summary.txt"), "FILE")
}
