package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/mutants"
	"multipaxos/checker/internal/playback"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/bank"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

func TestBankSamples(t *testing.T) {
	code, stdout, stderr := check(t, "play", testenv.Path(filekind.BankScenario))
	assert.Zero(t, code)
	assert.Empty(t, stderr)
	assert.Equal(t, projectFile(t, filekind.BankScenario), stdout)

	// These are the edits that the manual suggests.
	edited := strings.NewReplacer(`"N1","output":"ok 0 100"`, `"N1","output":"refused insufficient-balance 0"`,
		"get-balance carol", bank.Deposit(bank.TellerKey(workload.Teller), "bob", 100),
	).Replace(projectFile(t, filekind.BankHistory))
	code, stdout, stderr = check(t, "history", putFile(t, t.TempDir()+"/edited", edited))
	assert.Zero(t, code, stdout+stderr)
}

func TestMutantsBankScenarioSpendsTwice(t *testing.T) {
	testenv.Need(t, testenv.CI)
	scenario := projectFile(t, filekind.BankScenario)
	t.Chdir(testenv.Root())
	bug, err := zoo.Find("S1")
	require.NoError(t, err)
	play, err := mutants.BuildPlayer(t.Context(), bug, t.TempDir())
	require.NoError(t, err)

	played, err := play(playback.Request{Scenario: scenario})
	require.NoError(t, err)
	assert.Contains(t, played.Output, `answer c1#1 slot=2 "ok 0 100"`)
	assert.Contains(t, played.Output, `answer c2#1 slot=2 "ok 0 100"`)
}

func TestWrongGuessesLeadToBankSamples(t *testing.T) {
	const deposit = `{"f": "deposit", "key": "alice", "value": 5, "call": 1, "return": 2}`
	history := projectFile(t, filekind.BankHistory)
	scenario := func(commands string) string { return "# A guess.\n\n" + commands + "\n----\n" }
	t.Chdir(t.TempDir())
	for _, guess := range []struct {
		command, text, sample string
		code                  int
	}{
		{"history", deposit, filekind.BankHistory, 2},
		{"history --model bank", deposit, filekind.BankHistory, 2},
		{"history --model bank", history, filekind.BankHistory, 2},
		{"history", strings.Replace(history, "bank 2 ", "", 1), filekind.BankHistory, 2},
		{"history", strings.Replace(history, "get-balance carol", "deposit bob 100", 1), filekind.BankHistory, 1},
		{"history", strings.NewReplacer("bank 2 ", "bank 1 ", "get-balance carol",
			bank.Deposit(bank.TellerKey(workload.Teller), "bob", 100)).Replace(history), filekind.BankHistory, 1},
		{"verify", "transfer alice bob 5 -> ok\n", filekind.BankHistory, 2},
		{"play", scenario("cluster 3 machine=bank"), filekind.BankScenario, 2},
		{"play", scenario("cluster 3\nmachine bank"), filekind.BankScenario, 2},
		{"play", scenario("cluster 3\nmachine bank \"alice=100\""), filekind.BankScenario, 2},
		{"play", scenario("cluster 1\nbootstrap\ninvoke N1 c1#1 \"get-balance bob\"\nsettle"),
			filekind.BankScenario, 0},
	} {
		code, _, stderr := check(t, append(strings.Fields(guess.command), putFile(t, "guess", guess.text))...)
		assert.Equal(t, guess.code, code, guess.text)
		assert.Contains(t, stderr, guess.sample)
		assert.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
	}
	for _, command := range []string{"history", "verify", "play"} {
		_, _, stderr := check(t, command, putFile(t, "guess", "nonsense\n"))
		assert.NotContains(t, stderr, "double-spend")
	}
}

// The report on a history without a verdict has the remedy, from which a sample would distract.
func TestValidHistoryGetsNoBankSample(t *testing.T) {
	header, _, _ := strings.Cut(projectFile(t, filekind.BankHistory), "\n")
	code, stdout, stderr := check(t, "history", putFile(t, t.TempDir()+"/unordered", header+`
{"event":"call","time":1,"client":1,"seq":1,"node":"N1","input":"transfer alice bob 5"}
{"event":"return","time":5,"client":1,"seq":1,"node":"N1","output":"ok 95 5"}
{"event":"call","time":3,"client":2,"seq":1,"node":"N1","input":"get-balance bob"}
{"event":"return","time":4,"client":2,"seq":1,"node":"N1","output":"ok 0"}
`))
	assert.Equal(t, 2, code)
	assert.Contains(t, stdout, "--order time")
	assert.NotContains(t, stderr, filekind.BankHistory)
}
