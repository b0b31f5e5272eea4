package hunt

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

// The program is built once, with all mutants.
func TestMutantsShrinkToShortest(t *testing.T) {
	testenv.Need(t, testenv.CI)
	program := buildMutants(t)

	// Shrinking a random failure ends at most one move above the shortest run.
	t.Run("shortest", func(t *testing.T) {
		c := compareShortest(t, program, "L5")
		require.Equal(t, "ReceiveDecision", c.Action)
		require.Len(t, c.Shrunk, 1)
		require.LessOrEqual(t, c.Shrunk[0].Moves, c.Moves+1)
		require.Greater(t, c.Shrunk[0].FromSteps, 10*c.Moves)
	})
	// The bug makes half of the nodes, rounded down, a quorum. Two nodes show it
	// before the first step.
	t.Run("broken quorum", func(t *testing.T) {
		c := compareShortest(t, program, "quorum-half", "--states", "1000")
		require.Len(t, c.Shrunk, 1)
		require.Equal(t, "Init", c.Shrunk[0].Failure)
		require.Equal(t, 2, c.Shrunk[0].Nodes)
		require.Zero(t, c.Shrunk[0].Moves)
	})
	// 'check dev share' fails with a mutant, and names the step that leaves the reachable states.
	t.Run("share", func(t *testing.T) {
		cmd, err := program.Command(t.Context(), "S3", "dev", "share", "--runs", "10", "alonecrash")
		require.NoError(t, err)
		cmd.Dir = moduleRoot
		output, err := cmd.CombinedOutput()
		require.ErrorContains(t, err, "exit status 1")
		require.Contains(t, string(output), "CrashRestart at N1")
	})
}

// compareShortest runs 'check dev shortest' with the mutant, for one random failure.
func compareShortest(t *testing.T, program *zoo.Together, id string, more ...string) Compared {
	cmd, err := program.Command(t.Context(), id, append([]string{"dev", "shortest", "--here", id, "--runs", "1"}, more...)...)
	require.NoError(t, err)
	output, err := cmd.Output()
	require.NoError(t, err)
	var c Compared
	require.NoError(t, json.Unmarshal(output, &c))
	t.Log(c.row(id))
	return c
}

func TestShortestCounterexampleRow(t *testing.T) {
	r := Compared{Model: "one", Action: "ReceiveAccept", Moves: 3, Shrunk: []Shrunk{
		{Failure: "ReceiveAccept", Moves: 4, Nodes: 1, Acts: 2, FromSteps: 100, Found: 0.1, Took: 3},
		{Failure: "ReceiveAccept", Moves: 4, Nodes: 1, Acts: 2, FromSteps: 90, Found: 0.2, Took: 4}}}
	assert.Equal(t, []string{"B", "3 ReceiveAccept (one)", "4 ReceiveAccept (1)", "2", "100; 90", "0.1, 3; 0.2, 4"},
		r.row("B"))
	assert.Equal(t, []string{"B", "–", "–", "–", "–", "–"}, Compared{}.row("B"))
}

// A new row replaces the mutant's old one, and rows stay sorted.
func TestBugTableRows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	begin, end := "<!-- x -->\n", "<!-- end of x -->\n"
	require.NoError(t, os.WriteFile(path, []byte("a\n"+begin+end+"z\n"), 0o644))
	d := tableWriter{io.Discard, path, "x", "| bug | n |\n|---|---|\n"}
	for _, row := range [][]string{{"C", "1"}, {"B", "2"}, {"C", "3"}} {
		require.NoError(t, d.add(row))
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, "a\n"+begin+"| bug | n |\n|---|---|\n| B | 2 |\n| C | 3 |\n"+end+"z\n", string(text))
	d.part = "y"
	assert.ErrorContains(t, d.add([]string{"B"}), "page.md: missing section between <!-- y -->")
}
