package command

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member/fullsim"
)

// The trace of a full-node run is validated, and errors name the wrong flag.
func TestFullNodeSimulationCommands(t *testing.T) {
	const withUsers = `{"commands":20,"users":{"at":0,"for":9,"groups":[{"workers":1,"deadline":0}]}}` // of release 19
	out := t.TempDir()
	code, stdout, stderr := check(t, "run", "--members", "--options", withUsers, "--out", out)
	require.Equal(t, 0, code, stderr)
	assert.Contains(t, stderr, `"users" of --options has no effect`)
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

func TestMembersSoakKeepsGoing(t *testing.T) {
	t.Cleanup(func() { drawMembers = fullsim.Random })
	drawMembers = func(seed uint64) fullsim.Options {
		if seed%2 == 1 {
			return fullsim.Options{Commands: 20, Silence: 1} // no cluster is that fast
		}
		return fullsim.Options{Commands: 50, Pause: time.Second}
	}
	code, stdout, _ := check(t, "soak", "--members", "--seeds", "4", "--keep-going")
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "2 of 4 seeds failed\n\nProgress: 1 3\n")
	assert.Contains(t, stdout, "soak --members --first 1 --seeds 1\n")

	code, _, stderr := check(t, "soak", "--keep-going")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "--keep-going needs --members")
}

func TestMembersInterruptions(t *testing.T) {
	out := t.TempDir()
	run := []string{"run", "--members", "--out", out, "--options"}
	const closesLeader = `{"nodes":1,"commands":5,"interruption":{"kind":"close","when":"leading"}}`
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{append(run, `{"nodes":1,"commands":5}`, "--interruptions", "3"), 0, "all 3 interrupted runs passed"},
		{[]string{"soak", "--members", "--seeds", "1", "--interruptions", "2"}, 0, "all 2 interrupted runs passed"},
		{append(run, closesLeader), 0, " 1 crashes"},
		{append(run, closesLeader, "--interruptions", "1"), 2, "cannot be combined"},
		{append(run, `{"nodes":1,"interruption":{"kind":"close","when":"fetching"}}`), 2,
			`offers no close in the situation "fetching"` + "\n"},
		{append(run, `{"nodes":1,"commands":5,`+
			`"interruption":{"kind":"file-error","when":"disk.Gone > env.file.Sync"}}`), 2,
			`"disk.Gone > env.file.Sync": like a seed, a call path belongs to one build`},
		{[]string{"run", "--interruptions", "1"}, 2, "--interruptions needs --members"},
		{[]string{"soak", "--interruptions", "1"}, 2, "--interruptions needs --members"},
	} {
		code, stdout, stderr := check(t, c.args...)
		assert.Equal(t, c.code, code, c.args)
		assert.Contains(t, stdout+stderr, c.want, c.args)
	}
}

// A violation is shrunk, and comes with the command that reproduces it.
func TestMembersViolationIsShrunk(t *testing.T) {
	o := fullsim.Options{Commands: 20, Silence: 1}
	code, stdout, _ := check(t, "run", "--members", "--options", o.String(), "--out", t.TempDir())
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "VIOLATION: Progress is broken")

	t.Cleanup(func() { drawMembers = fullsim.Random })
	drawMembers = func(uint64) fullsim.Options { return o }
	code, _, text := check(t, "soak", "--members", "--seeds", "1")
	assert.Equal(t, 1, code)
	assert.Contains(t, text, "Progress is broken")
	assert.Contains(t, text, "run --members --options '{")
}
