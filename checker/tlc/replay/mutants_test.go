package replay

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

var moduleRoot = testenv.Root()

// buildPlayer compiles testdata/player with all mutants, of which play enables one.
func buildPlayer(t *testing.T) *zoo.Together {
	player, err := zoo.BuildTogether(t.Context(), moduleRoot, t.TempDir(), "./checker/tlc/replay/testdata/player")
	require.NoError(t, err)
	return player
}

// play replays schedules with a mutant, and returns the output and the outcome.
func play(t *testing.T, player *zoo.Together, id string, files ...string) (string, Outcome) {
	cmd, err := player.Command(t.Context(), id, files...)
	require.NoError(t, err)
	output, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil {
		require.True(t, errors.As(err, &exit), "%v", err)
		return string(output), Outcome(exit.ExitCode())
	}
	return string(output), Fine
}

// recordWalks writes a schedule for each of TLC's random walks through a model.
func recordWalks(t *testing.T, dir string, e tlc.Entry, s tlc.Simulation) []string {
	testenv.NeedTLC(t)
	files, err := Record(t.Context(), dir, specDir, e, s)
	require.NoError(t, err)
	return files
}

// firstDivergence maps mutants to the action at which they first diverge from a walk.
var firstDivergence = map[string]string{
	"B": "ReceiveAccept", "C": "ReceivePreempted", "D": "ReceivePreempted", "L11": "Init", "L2": "ReceivePreempted",
	"L7": "FireReplicaFollowNext", "O": "ReceivePropose", "S2": "ReceivePrepare", "S3": "CrashRestart", "S5": "Invoke",
}

// Walks that the unmodified code follows must expose each of these mutants.
func TestMutantsDivergeFromWalks(t *testing.T) {
	testenv.Need(t, testenv.Release)
	files := recordWalks(t, t.TempDir(), Pair, tlc.Simulation{Traces: 3, Depth: 100, Seed: 1})
	files = append(files, recordWalks(t, t.TempDir(), Everything, tlc.Simulation{Traces: 2, Depth: 50, Seed: 1})...)
	player := buildPlayer(t)
	for id, action := range firstDivergence {
		t.Run(id, func(t *testing.T) {
			first := firstMismatch(t, player, id, files)
			require.Contains(t, first, ": "+action+": code and spec differ")
			t.Log(first)
		})
	}
}

// firstMismatch replays files with a mutant, and returns the location of the first mismatch.
func firstMismatch(t *testing.T, player *zoo.Together, id string, files []string) string {
	output, outcome := play(t, player, id, files...)
	for line := range strings.Lines(output) {
		if strings.Contains(line, "code and spec differ") {
			require.Equal(t, Violation, outcome)
			_, place, _ := strings.Cut(strings.TrimSpace(line), ": ")
			return place
		}
	}
	require.Equal(t, Fine, outcome)
	return "not detected"
}
