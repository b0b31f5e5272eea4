package zoo

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var (
	linePattern   = regexp.MustCompile(`(?m)^this schedule (.*); add it .*\n  f\.Add\(\[\]byte\("(MOVES.*)"\)\)$`)
	lengthPattern = regexp.MustCompile(`(?m)^(?:shrunk to|the run has) ([\d,]+) steps`)
)

// lastMatch returns the groups of the last match, which is that of the final report, or nil.
func lastMatch(pattern *regexp.Regexp, output string) []string {
	all := pattern.FindAllStringSubmatch(output, -1)
	if all == nil {
		return nil
	}
	return all[len(all)-1]
}

// withInput runs one stored input of FuzzSchedule.
func (f fuzzer) withInput(t *testing.T, bug, input string) *exec.Cmd {
	cmd := f.command(t, bug, "-test.v", "-test.run", "^FuzzSchedule$/^typed$")
	file := fmt.Appendf(nil, "go test fuzz v1\n[]byte(%q)\n", input)
	require.NoError(t, os.CopyFS(cmd.Dir, fstest.MapFS{"testdata/fuzz/FuzzSchedule/typed": {Data: file}}))
	return cmd
}

// checkLine requires that a line fails with its bug, and is a valid test of the correct code.
func (f fuzzer) checkLine(t *testing.T, bug, line string) {
	output, code := finish(t, f.withInput(t, mutant.None, line))
	assert.Zero(t, code, output)
	assert.Contains(t, output, "--- PASS: FuzzSchedule/typed")

	cmd := f.withInput(t, bug, line)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	isFound := false
	for lines := bufio.NewScanner(stdout); !isFound && lines.Scan(); {
		isFound = strings.HasPrefix(lines.Text(), "found: ")
	}
	_ = cmd.Process.Kill() // skips the shrinking
	_ = cmd.Wait()
	assert.True(t, isFound, "%s passes with the bug", line)
}

func (f fuzzer) testLines(t *testing.T) {
	for _, bug := range []string{"vote-unwritten", "read-again", "B"} {
		output, _ := finish(t, f.command(t, bug, "-test.run", "^FuzzSchedule$", "-test.failfast"))
		line := lastMatch(linePattern, output)
		require.NotNil(t, line, output)
		assert.Contains(t, line[1], "wrong response")
		f.checkLine(t, bug, line[2])
	}
}

// The program of make try validates no step, so its line must have the same harm.
func (f fuzzer) testLineOfTry(t *testing.T) {
	const bug = "vote-unwritten"
	try, err := BuildTogether(t.Context(), testenv.Root(), t.TempDir(), "./fuzz/internal/cmd/try")
	require.NoError(t, err)
	output, code := finish(t, fuzzer{try}.command(t, bug, "-limit=0", "-runs=2000"))
	assert.Equal(t, 1, code, output)
	line := lastMatch(linePattern, output)
	require.NotNil(t, line, output)
	f.checkLine(t, bug, line[2])
}

// A schedule without a walk must not pass if it skips the fault that it is meant to test.
func (f fuzzer) testRefusedMove(t *testing.T) {
	const refusal = "the disk of N3 is wiped (refused: "
	for input, wantCode := range map[string]int{"MOVES3b00 b 2w 3w $": 1, "MOVES3b00 b 2w 3w": 0} {
		output, code := finish(t, f.withInput(t, mutant.None, input))
		assert.Equal(t, wantCode, code, output)
		assert.Contains(t, output, refusal)
	}
	output, code := finish(t, f.withInput(t, mutant.None, "MOVES3b00 b 2n $"))
	assert.Zero(t, code, "a move that finds nothing to do is no error:\n%s", output)
}

var lineLimit = flag.Duration("lines", 0, "run TestLineOfEachBug, with this much CPU for each report")

// TestLineOfEachBug checks the line of each report, and logs it for measured.md. The CPU time
// includes the starting inputs, up to the first that fails.
func TestLineOfEachBug(t *testing.T) {
	testenv.InGroup(t, "optional")
	if *lineLimit == 0 {
		t.Skip("a measurement; set -lines")
	}
	binary, err := BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./fuzz")
	require.NoError(t, err)
	f := fuzzer{binary}
	for _, bug := range Bugs() {
		t.Run(bug.ID, func(t *testing.T) {
			cmd := f.command(t, bug.ID, "-test.run", "^FuzzSchedule$", "-test.failfast")
			limited := fmt.Sprintf(`ulimit -t %.0f; exec "$@"`, lineLimit.Seconds())
			cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", limited, "sh"}, cmd.Args...)
			cmd.Env = append(cmd.Env, "GOMAXPROCS=1") // otherwise idle work of the garbage collector counts
			output, code := finish(t, cmd)
			cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()

			report := "no report within the limit"
			if length := lastMatch(lengthPattern, output); code == 0 {
				report = "no starting input fails"
			} else if strings.Contains(output, "\nopen: ") {
				report = fmt.Sprintf("a report of %s steps", length[1])
				if regexp.MustCompile(`\nharm: +found: .*Linearizability\n`).MatchString(output) {
					report += " with a wrong response"
				}
			}
			t.Logf("%v: %s", cpu.Round(100*time.Millisecond), report)
			if line := lastMatch(linePattern, output); line != nil {
				t.Logf("%s %s", line[2], line[1])
				f.checkLine(t, bug.ID, line[2])
			}
		})
	}
}
