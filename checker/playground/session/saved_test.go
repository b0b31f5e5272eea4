package session

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

// A reader who wins a challenge and saves the run gets the page's verdict from each command,
// without a flag. A child process, which has the bug, makes the moves.
func TestMutantsSavedChallengesGetThePagesVerdict(t *testing.T) {
	testenv.Need(t, testenv.CI)
	if path := os.Getenv(withBug); path != "" {
		saveWonChallenge(t, path)
		return
	}

	root := testenv.Root()
	dir := t.TempDir()
	tests, err := zoo.BuildTestTogether(t.Context(), root, dir, "./checker/playground/session")
	require.NoError(t, err)
	check := filepath.Join(dir, "check")
	log, err := exec.CommandContext(t.Context(), "go", "build", "-o", check, root+"/checker/cmd/check").CombinedOutput()
	require.NoError(t, err, "%s", log)

	bugs := []string{"lowest-vote", "L4", "L18"} // they end in two values, a stuck call and a panic
	if testenv.AtLeast(testenv.Release) {
		bugs, err = filepath.Glob(testenv.Path("checker/playground/challenges/[^.]*.txt"))
		require.NoError(t, err)
	}
	for _, bug := range bugs {
		bug = strings.TrimSuffix(filepath.Base(bug), ".txt")
		saved := filepath.Join(dir, bug+".txt")
		solve, err := tests.Command(t.Context(), bug, "-test.run", "^"+t.Name()+"$")
		require.NoError(t, err)
		solve.Env = append(solve.Env, withBug+"="+saved)
		output, err := solve.CombinedOutput()
		require.NoError(t, err, "%s", output)
		findings := regexp.MustCompile(`(?m)^finding (\w+)$`).FindAllStringSubmatch(string(output), -1)
		require.NotEmpty(t, findings, bug)

		for _, verb := range []string{"play", "verify"} {
			cmd := exec.CommandContext(t.Context(), check, verb, saved)
			cmd.Dir = root
			report, _ := cmd.CombinedOutput()
			assert.Equal(t, 1, cmd.ProcessState.ExitCode(), "%s %s", verb, bug)
			assert.NotContains(t, string(report), " Expectation: ", "a move of %s does not apply", bug)
			for _, f := range findings {
				rule := f[1]
				assert.True(t, regexp.MustCompile(`\n(FAILED|then) `+rule+`: `).Match(report), "%s %s: %s", verb, bug,
					rule)
			}
		}
	}
}

// saveWonChallenge follows the solution of the challenge with the name of the file. It prints the
// rules that the page shows as broken.
func saveWonChallenge(t *testing.T, path string) {
	script, err := os.ReadFile(filepath.Join(testenv.Path("checker/playground/challenges"), filepath.Base(path)))
	require.NoError(t, err)
	for _, goal := range []string{"", progress} { // the page looks for a stuck call only if that is the goal
		s := new(Session)
		v := followToEnd(t, s, mustHandle(t, s, Request{Op: "open", Script: string(script), Goal: goal}).View)
		if len(v.Findings) == 0 {
			continue
		}
		for _, f := range v.Findings {
			fmt.Println("finding", f.Rule)
		}
		saved := mustHandle(t, s, Request{Op: "save", Bug: strings.TrimSuffix(filepath.Base(path), ".txt")})
		require.NoError(t, os.WriteFile(path, []byte(saved.Scenario), 0o644))
		return
	}
}
