package command

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/console"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

func TestSearchCommand(t *testing.T) {
	code, stdout, _ := check(t, "search", "--runs", "3", "--limit", "0")
	assert.Equal(t, 0, code)
	assert.Equal(t, "nothing\n", stdout)
	code, stdout, _ = check(t, "search", "--runs", "3", "--limit", "0", "--json", "--refine=false")
	assert.Equal(t, 0, code)
	assert.Contains(t, stdout, `"found":"","runs":3,`)
	code, _, stderr := check(t, "search", "--method", "luck")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `unknown method "luck"; use one of [uniform pct pos guided]`)
	for flag, value := range map[string]string{"--limit": "-5s", "--runs": "-1"} {
		code, _, stderr = check(t, "search", flag, value)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, "limit and runs must not be negative")
	}
}

func TestReplayOfSchedule(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 4, Acts: []sim.Act{{}, {Kind: sim.Drop}}}
	path := filepath.Join(t.TempDir(), "s.txt")
	require.NoError(t, os.WriteFile(path, []byte(s.String()), 0o644))
	code, stdout, _ := check(t, "replay", "--explain", path)
	assert.Equal(t, 0, code)
	assert.Contains(t, stdout, "2 drop 0 ")
	assert.Contains(t, stdout, "ok      linearizable")
	t.Chdir(filepath.Dir(path))
	code, _, stderr := check(t, "replay", "--shrink", path)
	assert.Equal(t, 0, code, stderr)
	assert.NoDirExists(t, console.OutDir, "a run that passes is not saved")
	require.NoError(t, os.WriteFile(path, []byte(s.String()+"x"), 0o644))
	code, _, stderr = check(t, "replay", path)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "unexpected \"x\" after the end")
}

// An interrupted search must not print "nothing".
func TestInterruptedSearch(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	stderr := capture(t, &os.Stderr, func() {
		stdout := capture(t, &os.Stdout, func() { assert.Equal(t, 2, Run(ctx, []string{"check", "search"})) })
		assert.Empty(t, stdout)
	})
	assert.Contains(t, stderr, "search: interrupted after 0 schedules")
}

// Mutants are built from source, so the working directory must be the module root.
func TestMutationNeedsModuleRoot(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, command := range []string{"gallery", "zoo --hunt search"} {
		code, _, stderr := check(t, strings.Fields("dev "+command+" S3")...)
		assert.Equal(t, 2, code, command)
		assert.Contains(t, stderr, "run this in the project's root directory", command)
	}
}

func TestReplayRefusesEndlessAndEmptyInput(t *testing.T) {
	code, _, stderr := check(t, "replay", "/dev/zero")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "/dev/zero is a file of an unknown kind")
	code, _, stderr = check(t, "replay", os.DevNull)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, os.DevNull+":1: saved run is empty")
}
