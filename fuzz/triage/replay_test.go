package triage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/testutil/testenv"
)

func write(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// This program lacks the bug of the saved run, as after a fix. The pass counts only if the run has
// come as far as the wrong step.
func TestReplayPassesOnlyWithTheSavedSteps(t *testing.T) {
	f, err := savedrun.Read(testenv.Path("histories/lowest-vote.txtar"))
	require.NoError(t, err)
	report, failed, err := Replay(write(t, "fixed.txtar", f.String()))
	require.NoError(t, err)
	assert.False(t, failed)
	assert.Contains(t, report, "passed: ")

	f.Trace = strings.Replace(f.Trace, `"seq":5,`, `"seq":5, `, 1)
	_, _, err = Replay(write(t, "shifted.txtar", f.String()))
	assert.ErrorContains(t, err, "no verdict: the run passes, but already event 5 differs")
}

func TestTextRepeatsSeededRun(t *testing.T) {
	for seed := range uint64(12) {
		s := runs.SoakSimulation(seed)
		s.Operations = 10
		o, err := s.Do(nil)
		require.NoError(t, err)
		text, err := o.Text()
		require.NoError(t, err)
		r, err := runs.ReadRun(write(t, "unshrunk.txt", text))
		require.NoError(t, err)
		again, err := r.Do(nil)
		require.NoError(t, err)
		assert.Equal(t, o.Stats, again.Stats, "seed %d", seed)
	}
}

func TestReplayOfAStuckCallNeverPasses(t *testing.T) {
	path := testenv.Path("fuzz/runs/testdata/outbid.txt")
	report, failed, err := Replay(path)
	require.NoError(t, err)
	assert.True(t, failed, report)

	// Without a majority, the call need not be answered, so the run says nothing about a fix.
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	alone := strings.Replace(string(text), "flap=N3:down:750ms:3s", "down=N2,N3", 1)
	_, _, err = Replay(write(t, "alone.txt", alone))
	assert.ErrorContains(t, err, "no connected majority")
}
