package command

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/internal/testutil/testenv"
)

// check runs the program and returns its exit code and what it printed.
func check(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	code = -1
	stderr = capture(t, &os.Stderr, func() {
		stdout = capture(t, &os.Stdout, func() { code = Run(context.Background(), append([]string{"check"}, args...)) })
	})
	return code, stdout, stderr
}

// TestFailsIfOutputCannotBeWritten makes standard output reject all writes, like a full disk. A
// command must not succeed then, because its report is lost.
func TestFailsIfOutputCannotBeWritten(t *testing.T) {
	closed, err := os.Open(os.DevNull) // for reading
	require.NoError(t, err)
	defer closed.Close()
	defer func(old *os.File) { os.Stdout = old }(os.Stdout)
	os.Stdout = closed
	for _, args := range [][]string{{"run", "--ops", "10", "--out", t.TempDir()},
		{"search", "--runs", "1"}, {"ladder", "--help"}} {
		stderr := capture(t, &os.Stderr, func() {
			assert.Equal(t, 2, Run(t.Context(), append([]string{"check"}, args...)), args)
		})
		assert.Contains(t, stderr, "check: write ", args)
	}
}

func capture(t *testing.T, file **os.File, f func()) string {
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	old := *file
	*file = writer
	output := make(chan string)
	go func() {
		text, _ := io.ReadAll(reader)
		output <- string(text)
	}()
	f()
	*file = old
	require.NoError(t, writer.Close())
	return <-output
}

// recordRun runs a small cluster and returns the directory with its files.
func recordRun(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "run")
	code, stdout, stderr := check(t, "run", "--nodes", "3", "--clients", "3", "--ops", "60", "--out", dir)
	require.Equal(t, 0, code, stderr)
	require.Contains(t, stdout, "linearizable")
	return dir
}

// The files of a run pass. After corruption, each is rejected as invalid or as a violation.
func TestCorruptFilesAreRejected(t *testing.T) {
	dir := recordRun(t)
	trace, history := filepath.Join(dir, "trace.ndjson"), filepath.Join(dir, "history.ndjson")
	for _, args := range [][]string{{"trace", trace}, {"history", history}, {"ladder", trace}} {
		code, stdout, stderr := check(t, args...)
		assert.Equal(t, 0, code, "%v: %s", args, stderr)
		assert.NotEmpty(t, stdout)
	}
	content, err := os.ReadFile(trace)
	require.NoError(t, err)
	events, err := os.ReadFile(history)
	require.NoError(t, err)
	for name, c := range map[string]struct {
		verb    string
		content string
		code    int
	}{
		"an empty trace": {"trace", "", 2},
		"a cut trace":    {"trace", string(content[:len(content)/2]), 2},
		"a trace without its end": {"trace",
			string(content[:bytes.LastIndexByte(content[:len(content)-1], '\n')+1]), 2},
		"an edited trace": {"trace",
			strings.Replace(string(content), `"action":"ReceiveAccept"`, `"action":"ReceiveAccepts"`, 1), 2},
		"a binary trace":              {"trace", "\x00\x01\x02\n", 2},
		"an empty history":            {"history", "", 2},
		"a cut history":               {"history", string(events[:len(events)-9]), 2},
		"a history with a wrong word": {"history", strings.Replace(string(events), `"return"`, `"returns"`, 1), 2},
		"a promise not written":       {"trace", dropPromiseWrite(t, string(content)), 1},
		"a wrong answer":              {"history", corruptResponse(t, string(events)), 1},
	} {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, []byte(c.content), 0o644))
		code, stdout, stderr := check(t, c.verb, path)
		assert.Equal(t, c.code, code, "%s: %s%s", name, stdout, stderr)
		if c.code == 2 {
			assert.Equal(t, 1, strings.Count(stderr, "\n"), "%s: the error is not one line: %q", name, stderr)
			assert.Contains(t, stderr, path, name)
		}
	}
}

// corruptResponse raises the balance in the first response of a history.
func corruptResponse(t *testing.T, history string) string {
	lines := strings.Split(history, "\n")
	for i, line := range lines {
		var e struct{ Output string }
		if i > 0 && json.Unmarshal([]byte(line), &e) == nil && strings.HasPrefix(e.Output, "ok ") {
			lines[i] = strings.Replace(line, `"ok `, `"ok 9`, 1)
			return strings.Join(lines, "\n")
		}
	}
	require.Fail(t, "the history has no response")
	return ""
}

// dropPromiseWrite removes the disk write of the first promise, but keeps the message.
func dropPromiseWrite(t *testing.T, trace string) string {
	at := regexp.MustCompile(`"writes":\[\{"type":"Promised"[^\]]*\],`).FindStringIndex(trace)
	require.NotNil(t, at)
	return trace[:at[0]] + trace[at[1]:]
}

func TestInvalidFlagsPrintOneLine(t *testing.T) {
	for line, want := range map[string]string{
		"bogus":                     `"bogus" is neither a command nor a file`,
		"histroy f":                 "(did you mean 'check history'?)",
		"dev galery":                "(did you mean 'check dev gallery'?)",
		"proof S1":                  "run this in the project's root directory",
		"spec --list":               "run this in the project's root directory",
		"soak --tlc 1":              "run this in the project's root directory",
		"dev explore":               "run this in the project's root directory",
		"run --bogus":               "flag provided but not defined: -bogus",
		"run --nodes 0":             "nodes must be between 1 and 63, not 0",
		"run --nodes many":          `invalid value "many"`,
		"run --clients 0":           "clients must be between 1 and 100000, not 0",
		"run --ops -1":              "operations must be at least 1, not -1",
		"run --faults loss=2":       "faults: loss must be a probability from 0 to 1, not 2",
		"run --faults loss":         "loss needs a probability, as in loss=0.05",
		"run --faults losses=1":     `invalid class "losses=1"`,
		"run --machine stack":       `unknown state machine "stack"`,
		"run extra":                 `unexpected argument "extra"`,
		"demo --seed -1":            `invalid value "-1"`,
		"soak --seeds 0":            "must be at least 1",
		"soak --tlc -1":             "must be at least 0",
		"history --timeout 0s FILE": "must be positive",
		"proof --timeout -1s":       "must be positive",
		"soak --seeds 2 --first 18446744073709551615": "--first must be at most 18446744073709551613, " +
			"not 18446744073709551615",
		"run --checkpoint 9223372036854775807": "must be between 0 and 1073741824",
		"run --clients 100000000":              "clients must be between 1 and 100000, not 100000000",
		"trace":                                "expected one file, got 0 arguments",
		"trace no-such-file":                   "no-such-file: no such file or directory",
		"replay --out d a b":                   "--out takes one file, got 2",
		"replay no-such-file":                  "no-such-file: no such file or directory",
		"replay main_test.go": "main_test.go is a file of an unknown kind: " +
			"expected a trace, history",
		"history no-such-file":                     "no-such-file: no such file or directory",
		"history":                                  "expected one file, got 0 arguments",
		"play no-such-file":                        "no-such-file: no such file or directory",
		"play --bug B0":                            `unknown bug "B0"`,
		"play --bug S99 f":                         `unknown bug "S99"`,
		"dev zoo bogus":                            `unknown bug "bogus"`,
		"dev zoo --workers 0":                      "workers must be at least 1",
		"dev zoo --limit -1s S1":                   "must be positive",
		"dev gallery --limit 0s S1":                "must be positive",
		"dev hunt --limit 0s search":               "must be positive",
		"dev zoo --hunt bogus":                     `unknown hunt "bogus"; use one of [soak`,
		"dev zoo --write main_test.go":             "main_test.go: missing section between",
		"dev hunt":                                 "expected one hunt, got 0 arguments",
		"dev hunt replay --walks no-such-dir":      "no schedules match",
		"run --out main_test.go/run --ops 10":      "main_test.go",
		"soak --workers 99999999":                  "must be at most 1024",
		"dev explore --limit -1 learn":             "must be at least 0",
		"trace --tlc --workers 0 f":                "must be at least 1",
		"dev coverage --walks -1":                  "must be at least 1",
		"ladder --from 3s --to 1s f":               "--from 3s --to 1s is not a time range",
		"ladder --to -1s f":                        "--from 0s --to -1s is not a time range",
		"history --html main_test.go main_test.go": "--html main_test.go would overwrite the history",
		"spec --distributed 65 votes":              "--distributed must be between 1 and 64, not 65",
		"dev coverage --out no-such-dir/x":         "cannot write no-such-dir/x: stat no-such-dir: no such file",
	} {
		code, _, stderr := check(t, strings.Fields(line)...)
		assert.Equal(t, 2, code, line)
		assert.Contains(t, stderr, want, line)
		assert.Equal(t, 1, strings.Count(stderr, "\n"), "%s: the error is not one line: %q", line, stderr)
	}
}

// A signal also ends an action that ignores its context.
func TestInterruptEndsAction(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	hour := interruptible(func(context.Context, *cli.Command) error { <-t.Context().Done(); return nil })
	require.EqualError(t, hour(ctx, &cli.Command{Name: "run"}), "run: interrupted")
	second := interruptible(func(context.Context, *cli.Command) error { return console.ErrViolated })
	require.Equal(t, console.ErrViolated, second(t.Context(), &cli.Command{}))
}

func TestEveryCommandHasHelp(t *testing.T) {
	code, stdout, _ := check(t, "--help")
	assert.Equal(t, 0, code)
	assert.Contains(t, stdout, "check demo         Start here")
	for parent, commands := range map[string][]*cli.Command{"": rootCommand().Commands, "dev ": devCommands()} {
		for _, c := range commands {
			code, stdout, _ := check(t, strings.Fields(parent+c.Name+" --help")...)
			assert.Equal(t, 0, code, c.Name)
			assert.Contains(t, stdout, c.Usage)
		}
	}
}

func TestUnknownCommandNamesTheRightOne(t *testing.T) {
	for line, want := range map[string]string{"zoo --strict S1": "dev zoo", "sook --seeds 1": "soak"} {
		code, _, stderr := check(t, strings.Fields(line)...)
		assert.Equal(t, 2, code, line)
		assert.Contains(t, stderr, "did you mean 'check "+want+"'?", line)
	}
}

// An incomplete exploration does not pass, although it found no violation.
func TestIncompleteExplorationHasNoVerdict(t *testing.T) {
	code, stdout, stderr := check(t, "dev", "explore", "--dir", testenv.Path("spec"), "--limit", "100", "learnfull")
	assert.Equal(t, 2, code)
	assert.Contains(t, stdout, "not compared")
	assert.Contains(t, stderr, "model learnfull: no verdict: more than 100 states")
}

func TestSoakCountPrintsJSON(t *testing.T) {
	code, stdout, stderr := check(t, "soak", "--seeds", "4", "--count")
	assert.Equal(t, 0, code, stderr)
	assert.JSONEq(t, `{"runs":4,"failures":{},"first":0,"detail":""}`, stdout)
}

func TestModelNamedLikeHelpIsLookedUp(t *testing.T) {
	code, _, stderr := check(t, "spec", "--dir", testenv.Path("spec"), "--list", "h")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `no model "h"`)
}

// An unset variable, as in --partial=$PARTIAL, must not turn a switch on.
func TestSwitchWithEmptyValueIsRefused(t *testing.T) {
	code, _, stderr := check(t, "history", "--partial=", "h.json")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `invalid value "" for flag -partial`)
}

func TestFileNamedLikeHelpIsChecked(t *testing.T) {
	t.Chdir(t.TempDir())
	_, help, _ := check(t, "history", "--help")
	for _, name := range []string{"h", "help"} {
		_, stdout, _ := check(t, "history", name)
		require.Equal(t, help, stdout)

		require.NoError(t, os.WriteFile(name, []byte(`{"f": "read", "result": 7, "call": 1, "return": 2}`), 0o644))
		code, stdout, _ := check(t, "history", name)
		require.Equal(t, 1, code, stdout)
	}
}
