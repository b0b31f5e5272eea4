package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/fullsim"
)

// The trace of a full-node run is validated, and errors name the wrong flag.
func TestFullNodeSimulationCommands(t *testing.T) {
	out := t.TempDir()
	code, stdout, stderr := check(t, "run", "--members", "--options", `{"commands":20}`, "--out", out)
	require.Equal(t, 0, code, stderr)
	assert.Contains(t, stdout, "events is a step of the specification")
	assert.FileExists(t, filepath.Join(out, "members", "log.txt"))

	code, stdout, stderr = check(t, "soak", "--members", "--first", "10", "--seeds", "2")
	require.Equal(t, 0, code, stderr)
	assert.Contains(t, stdout, "all 2 seeds passed")

	for _, args := range [][]string{
		{"run", "--members", "--faults", "all"}, {"soak", "--members", "--seeds", "0"},
		{"run", "--members", "--options", `{"nodes":99}`},
	} {
		code, _, stderr = check(t, args...)
		assert.Equal(t, 2, code, args)
		assert.Regexp(t, "faults|seeds|nodes", stderr, args)
	}
}

// A violation is shrunk, and comes with the command that reproduces it.
func TestMembersViolationIsShrunk(t *testing.T) {
	o := fullsim.Options{Commands: 20, Silence: 1}
	code, stdout, _ := check(t, "run", "--members", "--options", o.String(), "--out", t.TempDir())
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "VIOLATION: Progress is broken")

	_, err := fullsim.Run(o)
	text := capture(t, &os.Stderr, func() { assert.ErrorIs(t, reportMembers(err), errViolated) })
	assert.Contains(t, text, "Progress is broken")
	assert.Contains(t, text, "run --members --options '{")
}
