package zoo

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/savedrun"
	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/porcupinepage"
	"multipaxos/internal/testutil/testenv"
)

// This file tests the fuzzer from the outside: it runs the program that go test -fuzz FuzzSchedule
// ./fuzz runs, and looks at the exit code, the output and the files. The program has no coverage
// counters, as under make fuzz, because they take minutes to compile.

// lostVote is the bug that the manual plants: a Promise omits a vote.
const lostVote = "promise-skips-slot"

func TestMutantsFailTheFuzzer(t *testing.T) {
	testenv.Need(t, testenv.CI)
	binary, err := BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./fuzz")
	require.NoError(t, err)
	f := fuzzer{binary}
	t.Run("one report", f.testOneReport)
	t.Run("late failure", f.testLateFailure)
	t.Run("recovery", f.testRecovery)
	t.Run("no mutants", f.testNoMutants)
	t.Run("lines", f.testLines)
	t.Run("line of make try", f.testLineOfTry)
	t.Run("refused move", f.testRefusedMove)
}

// A fuzzer is the test binary of package fuzz, with all bugs.
type fuzzer struct{ binary *Together }

// command runs the binary with one bug, in an empty module of its own.
func (f fuzzer) command(t *testing.T, bug string, args ...string) *exec.Cmd {
	cmd, err := f.binary.Command(t.Context(), bug, args...)
	require.NoError(t, err)
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Environ(), "TMPDIR="+t.TempDir())
	require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "go.mod"), nil, 0o644))
	return cmd
}

// campaign fuzzes a target for a number of executions, as in "5x".
func (f fuzzer) campaign(t *testing.T, bug, target, executions string) *exec.Cmd {
	return f.command(t, bug, "-test.fuzz", target, "-test.fuzztime", executions, "-test.parallel", "1",
		"-test.fuzzcachedir", t.TempDir())
}

func finish(t *testing.T, cmd *exec.Cmd) (output string, exitCode int) {
	text, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	return string(text), cmd.ProcessState.ExitCode()
}

// With a bug in the protocol, many seeds of the fuzz targets fail. The test binary reports one
// failure, with a short history that is not linearizable.
func (f fuzzer) testOneReport(t *testing.T) {
	cmd := f.command(t, lostVote, "-test.run", "^Fuzz(Schedule|Restart)$/^(seed#[0-9]|[a-z-]+)$")
	require.NoError(t, os.CopyFS(filepath.Join(cmd.Dir, "testdata"), os.DirFS(testenv.Path("fuzz/testdata"))))
	output, code := finish(t, cmd)
	assert.Equal(t, 1, code, output)
	assert.Greater(t, strings.Count(output, "    --- FAIL: "), 1, output)
	assert.Equal(t, 1, strings.Count(output, "fuzz: shrinking the failure"), output)
	assert.Equal(t, 1, strings.Count(output, "Porcupine page: "), output)
	assert.Equal(t, 1, strings.Count(output, "\nFAILED "), output)
	assert.Regexp(t, `(?s)\nfound: +Refinement: .*REPLAY=\S+unshrunk-\w+\.txt\nfuzz: shrinking`, output,
		"the failure is reported before it is shrunk")

	saved, _, err := savedrun.ReadGallery(filepath.Join(cmd.Dir, "histories", "out"))
	require.NoError(t, err)
	require.Len(t, saved, 1)
	i := slices.IndexFunc(saved, func(f *savedrun.File) bool { return slices.Contains(f.Properties(), "Linearizability") })
	require.NotEqual(t, -1, i, output)
	history, err := linear.Read(strings.NewReader(saved[i].History), "history")
	require.NoError(t, err)
	assert.LessOrEqual(t, len(history.Operations()), 8)
	assert.Equal(t, linear.Violation, linear.Porcupine(history, linear.Options{KeepPending: true}))
}

// lateWorker stands between Go's fuzzer and its worker, which sends a line of JSON for each result
// on descriptor 4. In place of the first failure, Go gets a Ctrl-C.
const lateWorker = `#!/bin/sh
"$WORKER" "$@" 4>&1 >/dev/null | while read -r result; do
	case $result in
	*'"Err":"'[!\"]*) kill -INT $PPID ;;
	*) printf '%s\n' "$result" >&4 ;;
	esac
done
`

// A campaign that ends during its failing input fails too, and ends with the whole report.
func (f fuzzer) testLateFailure(t *testing.T) {
	testenv.NeedProgram(t, "sh")
	cmd := f.campaign(t, lostVote, "FuzzSchedule", "100x")
	cmd.Env = append(cmd.Env, "WORKER="+cmd.Path)
	cmd.Args[0] = filepath.Join(t.TempDir(), "worker") // Go starts its workers by this name
	require.NoError(t, os.WriteFile(cmd.Args[0], []byte(lateWorker), 0o755))

	output, code := finish(t, cmd)
	require.Contains(t, output, "\nPASS\n", "Go must not see the failure")
	assert.Equal(t, 1, code, output)
	assert.NotContains(t, output, "no mutant")
	lastLines := regexp.MustCompile(`\nspecification: +the code differs from it\nharm: +found: .*Linearizability\n` +
		`(?:.+\n)*next: +fix the code.*\nopen: +(.+)\n$`).FindStringSubmatch(output)
	require.NotNil(t, lastLines, output)
	porcupinepage.RequireViolation(t, lastLines[1])
}

// The specification says nothing about timers, so only the recovery shows that one is lost.
func (f fuzzer) testRecovery(t *testing.T) {
	const lostTimer, schedules = "L7", 10
	cmd := f.command(t, lostTimer, "-test.run", "^FuzzSchedule$/^seed#[0-9]$")
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	failed := 0
	for lines := bufio.NewScanner(stdout); lines.Scan() && lines.Text() != "FAIL"; {
		if strings.Contains(lines.Text(), "--- FAIL: FuzzSchedule/") {
			failed++
		}
	}
	_ = cmd.Process.Kill() // skips the shrinking
	_ = cmd.Wait()
	assert.GreaterOrEqual(t, failed, schedules/2)
}

func (f fuzzer) testNoMutants(t *testing.T) {
	output, code := finish(t, f.campaign(t, mutant.None, "FuzzSchedule", "2x"))
	assert.Zero(t, code, output)
	assert.Regexp(t, `\nPASS\nfuzz: 2 complete schedules.*\nfuzz: no mutant was tried: .*\n$`, output)

	// With one starting input, the second execution is a mutant.
	for executions, wantWarning := range map[string]bool{"1x": true, "2x": false} {
		cmd := f.campaign(t, mutant.None, "FuzzFive", executions)
		stored := fstest.MapFS{"testdata/fuzz/FuzzFive/one": {Data: []byte("go test fuzz v1\n[]byte(\"1\")\n")}}
		require.NoError(t, os.CopyFS(cmd.Dir, stored))
		output, code = finish(t, cmd)
		assert.Zero(t, code, output)
		assert.Equal(t, wantWarning, strings.Contains(output, "no mutant"), output)
	}
}
