package mutant

import (
	"context"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRunTestOutcomes(t *testing.T) {
	run := func(script string, timeout time.Duration) Outcome {
		o, err := RunTest(t.Context(), exec.Command("sh", "-c", script), t.TempDir(), timeout)
		require.NoError(t, err)
		return o
	}
	o := run(`touch "$TMPDIR/left" && printf %s "$TMPDIR"`, 0)
	require.True(t, o.Passed)
	require.NotEmpty(t, o.Output)
	require.NoDirExists(t, string(o.Output))

	o = run("head -c 5000000 /dev/zero >&2; exit 1", 0)
	require.False(t, o.Passed || o.TimedOut)
	require.Equal(t, maxOutput, len(o.Output))

	o = run("exec sleep 1000", time.Millisecond)
	require.True(t, o.TimedOut && !o.Passed)
}

// Otherwise an interrupt or a missing directory would count as a kill.
func TestRunTestWithoutVerdict(t *testing.T) {
	_, err := RunTest(t.Context(), exec.Command("true"), filepath.Join(t.TempDir(), "missing"), 0)
	require.Error(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = RunTest(ctx, exec.Command("true"), t.TempDir(), 0)
	require.ErrorIs(t, err, context.Canceled)
}
