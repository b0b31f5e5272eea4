package command

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/internal/testutil/testenv"
)

func TestCommandsAgreeWithPlayOnWhatAScenarioIs(t *testing.T) {
	t.Chdir(t.TempDir())
	for beginning, want := range map[string]int{
		"# Mine.\nquietly cluster 1":              0,
		"# Mine.\n1 times quietly cluster +1":     0,
		"# Mine.\n\u00a0cluster\u00a01":           0,
		"# Mine.\n----\nok\n\n# More.\ncluster 1": 0,
		"cluster 1": 2,
	} {
		putFile(t, "mine.txt", beginning+"\n----\n")
		code, _, said := check(t, "play", "mine.txt")
		require.Equal(t, want, code, said)
		for _, verb := range []string{"verify", "trace", "ladder", "replay", "page"} {
			code, _, stderr := check(t, verb, "mine.txt")
			assert.Equal(t, want, code, "%s of %q", verb, beginning)
			stderr, _, _ = strings.Cut(stderr, "mine.txt: passed: ")
			assert.Equal(t, said, stderr, "%s of %q", verb, beginning)
		}
	}
}

func TestTraceAndLadderReadSchedulesAndSavedRuns(t *testing.T) {
	saved := textOf(t, testenv.Path("histories/S2.txtar"))
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	putFile(t, "S2.txtar", saved)
	putFile(t, "s.txt", scheduleWith(""))
	codes := map[string]int{"trace s.txt": 0, "ladder s.txt": 0, "trace S2.txtar": 1, "ladder S2.txtar": 0}
	for args, want := range codes {
		code, _, stderr := check(t, strings.Fields(args)...)
		assert.Equal(t, want, code, "%s: %s", args, stderr)
	}
	assert.Len(t, namesIn(t, os.TempDir()), 1, "only the report of the wrong step names a temporary file")
}

func TestLoaderKeepsTheTraceOfEachSchedule(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "calm.txt", scheduleWith(""))
	putFile(t, "crash.txt", scheduleWith("40 kill 0 0\n"))
	var l runfiles.Loader
	defer l.RemoveFiles()
	calm, err := l.Trace(t.Context(), "calm.txt")
	require.NoError(t, err)
	crash, err := l.Trace(t.Context(), "crash.txt")
	require.NoError(t, err)
	assert.NotContains(t, textOf(t, calm), `"action":"Crash"`)
	assert.Contains(t, textOf(t, crash), `"action":"Crash"`)
}

func TestCheckVerifiesAnInputOfTheFuzzer(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "input", "go test fuzz v1\n[]byte(\"abcdefghijkl\")\n")
	code, stdout, stderr := check(t, "input")
	assert.Zero(t, code, stderr)
	assert.Contains(t, stdout, "# input is, for FuzzSchedule, a list of acts\n")

	code, _, stderr = check(t, "verify", "--tlc", "input")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "--tlc has no effect on an input of the fuzzer")
}
