package command

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/system/stall"
	"multipaxos/internal/testutil/testenv"
)

func TestLongReplayWritesAScenario(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(t.TempDir())
	putFile(t, "schedule.txt", scheduleWith("40 kill 0 0\n"))
	putFile(t, "input", "go test fuzz v1\n[]byte(\"abcdefghijkl\")\n")
	r, err := runs.ReadRun("schedule.txt")
	require.NoError(t, err)
	f, err := savedrun.New("a crash", "", "", r)
	require.NoError(t, err)
	saved, err := f.Save(".", "saved")
	require.NoError(t, err)

	for _, path := range []string{"schedule.txt", "input", saved} {
		require.NoError(t, os.RemoveAll("run"))
		code, _, stderr := check(t, "replay", "--out", "run", path)
		require.Zero(t, code, stderr)
		assert.Regexp(t, "the run as a scenario: .* play --out .* run/scenario.txt\n", stderr)

		code, stdout, stderr := check(t, "verify", "run/scenario.txt")
		assert.Zero(t, code, stderr)
		assert.Contains(t, stdout, "\n  answer c1#1 ")
		assert.True(t, stdout == textOf(t, "run/scenario.txt"), "%s: the scenario has another output", path)
	}
}

func TestReplaySaysWhyItWritesNoScenario(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "scenario.txt", scheduleWith(""))
	code, _, stderr := check(t, "replay", "--out", ".", "scenario.txt")
	assert.Zero(t, code)
	assert.Contains(t, stderr, "cannot be written as a scenario: it would overwrite the input\n")
	assert.Equal(t, scheduleWith(""), textOf(t, "scenario.txt"))

	runs.Register("own", func() workload.Workload {
		return workload.Workload{NewMachine: func() paxos.Machine { return new(dispenser) },
			Next: func(sim.Chooser, int) string { return "take" }, Read: "take"}
	})
	putFile(t, "own.txt", "choices 2\nmachine own\nnodes 1\nclients 1\noperations 1\ncheckpoint 0\nwindow 0\n"+
		"faults none\nend\n")
	code, _, stderr = check(t, "replay", "--out", ".", "own.txt")
	assert.Zero(t, code)
	assert.Contains(t, stderr, "a scenario cannot have its state machine, own\n")
	assert.NoFileExists(t, "scenario.txt", "the file belongs to another run")
}

// A blockedMachine never returns from a command.
type blockedMachine struct{ dispenser }

func (*blockedMachine) Apply(string) string { select {} }

// The test runs in a process of its own, because it shortens the time that any step may take.
func TestLongReplayOfAStalledRunWritesNoScenario(t *testing.T) {
	testenv.Need(t, testenv.CI)
	const isChild = "MULTIPAXOS_STALLED_RUN"
	if os.Getenv(isChild) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
		child.Env = append(os.Environ(), isChild+"=true", "TMPDIR="+t.TempDir())
		output, err := child.CombinedOutput()
		require.NoError(t, err, string(output))
		return
	}

	stall.Tighten()
	t.Chdir(t.TempDir())
	runs.Register("blocked", func() workload.Workload {
		return workload.Workload{NewMachine: func() paxos.Machine { return new(blockedMachine) },
			Next: func(sim.Chooser, int) string { return "take" }, Read: "take"}
	})
	putFile(t, "blocked.txt", "choices 2\nmachine blocked\nnodes 1\nclients 1\noperations 1\ncheckpoint 0\nwindow 0\n"+
		"faults none\nend\n")
	putFile(t, "scenario.txt", "# Another run.\n")
	code, _, stderr := check(t, "replay", "--out", ".", "blocked.txt")
	assert.Equal(t, 1, code, stderr)
	assert.Contains(t, stderr, "cannot be written as a scenario: a step has not returned\n")
	assert.NoFileExists(t, "scenario.txt")
}
