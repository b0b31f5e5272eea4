package nodes_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/nodes"
	"multipaxos/internal/testutil/testenv"
)

// TestLongReleasedPrograms runs what users wrote for releases 4 and 5, and expects the results that
// those gave. Each checkpoint was written by its release, with -states 2.
func TestLongReleasedPrograms(t *testing.T) {
	testenv.Need(t, testenv.CI)
	root, err := filepath.Abs(testenv.Root())
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/released")))
	run := func(program string, args ...string) (string, error) {
		cmd := exec.Command(program, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off", "TMPDIR="+t.TempDir())
		output, err := cmd.CombinedOutput()
		return string(output), err
	}

	// A module of release 4 has no go.sum, so the package must import only the standard library.
	module := fmt.Appendf(nil, "module user\ngo 1.27.0\nrequire multipaxos v0.0.0\nreplace multipaxos => %q\n", root)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), module, 0o644))
	output, err := run("go", "build", "-mod=readonly")
	require.NoError(t, err, output)

	for args, want := range map[string]string{
		"single":        "single: 16 states, depth 3; complete",
		"stale":         "VIOLATION of model stale after 2 steps: stale read",
		"store":         "store: 16 states, depth 3; complete",
		"split -seed 5": `seed 6 fails after 4 steps: linearizability: no order of the calls explains that "cas 4 2"`,

		"single -resume -checkpoint release4.checkpoint": "single: 16 states, depth 3; complete",
		"store -resume -checkpoint release5.checkpoint":  "store: 16 states, depth 3; complete",
	} {
		output, err := run("./user", strings.Fields(args)...)
		require.Contains(t, output, want)
		require.Equal(t, strings.HasSuffix(want, "complete"), err == nil, output)
		require.Equal(t, strings.Contains(args, "-resume"), strings.Contains(output, "visiting its states again"))
	}

	var report strings.Builder
	require.Zero(t, nodes.CheckFile(t.Context(), &report, t.Output(), "", []string{filepath.Join(dir, "models.json")}))
	require.Contains(t, report.String(), "adapter: 5 states, depth 2; complete")
}
