package mutant

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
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

// macOS rejects the limit on memory.
func TestRejectedLimitDoesNotDisturbTheTest(t *testing.T) {
	const rejects = "ulimit() { echo invalid argument >&2; return 1; }; "
	output, err := exec.Command("sh", "-c", rejects+limited, "sh", "echo", "passed").CombinedOutput()
	require.NoError(t, err)
	require.Equal(t, "passed\n", string(output))
}

func TestMemoryIsLimitedWithoutUlimit(t *testing.T) {
	testenv.NeedProgram(t, "ps")
	require.Positive(t, residentMemory(os.Getpid()))

	bin := t.TempDir()
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	run := func(memory int, test ...string) (Outcome, error) {
		require.NoError(t, os.WriteFile(bin+"/ps", fmt.Appendf(nil, "#!/bin/sh\necho ' %d'", memory), 0o755))
		return runTest(t.Context(), exec.Command(test[0], test[1:]...), bin, time.Minute, "darwin")
	}
	o, err := run(maxMemory, "true")
	require.NoError(t, err)
	require.True(t, o.Passed)
	require.Empty(t, o.Output)

	o, err = run(maxMemory+1, "sleep", "1000")
	require.NoError(t, err)
	require.False(t, o.Passed || o.TimedOut)
	require.Contains(t, string(o.Output), "more than 3 GiB of memory")

	t.Setenv("PATH", t.TempDir())
	_, err = run(0, "true")
	require.ErrorContains(t, err, "cannot limit the memory")
}
