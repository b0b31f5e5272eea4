// Package synctrace checks that code syncs real files, by watching its system calls with strace. A
// test cannot cut the power, and a simulated disk replaces the very code that makes those calls.
package synctrace

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// dirVariable tells the traced process its directory.
const dirVariable = "SYNCTRACE_DIR"

// Run repeats a top-level test in a traced process, in which it calls work with an empty directory.
// The test fails if a claim of [AllDurable] or [Durable] is false, or if a file is renamed before
// it is synced. Files named "lock" are exempt.
func Run(t *testing.T, work func(dir string)) {
	t.Helper()
	if dir := os.Getenv(dirVariable); dir != "" {
		work(dir)
		return
	}

	strace, output := Need(t), filepath.Join(t.TempDir(), "trace")
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), strace, "-f", "-y", "-s", "16384", "-o", output, "-e", "signal=none",
		"-e", "trace=/^("+tracedCalls+")$", self, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), dirVariable+"="+dir)
	log, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", log)

	trace, err := os.ReadFile(output)
	require.NoError(t, err)
	require.NoError(t, check(dir, string(trace)))
}

// Need skips the test unless strace is installed and may trace. It returns the program's path.
func Need(t *testing.T) string {
	t.Helper()
	strace := testenv.NeedProgram(t, "strace")
	if output, err := exec.Command(strace, "-e", "trace=none", "true").CombinedOutput(); err != nil {
		t.Skipf("%s strace, with permission to trace: %s", testenv.MissingTool, output)
	}
	return strace
}

// AllDurable claims that a power failure would now keep all names and contents in the directory.
func AllDurable() { claim(0, "") }

// Durable claims that a word has been made durable in at least that many directories. It must be
// within the first 16 KiB of one write.
func Durable(word string, directories int) { claim(directories, word) }

// claim makes a system call that has no effect, but takes its place in the trace.
func claim(directories int, word string) {
	_, _ = os.Readlink(fmt.Sprintf("%s/claim %d %s", os.Getenv(dirVariable), directories, word))
}
