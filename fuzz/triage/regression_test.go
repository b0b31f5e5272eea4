package triage

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

// fixedRun returns a run that failed. A file does not store the faulty roles, so a replay passes.
func fixedRun(t *testing.T) *savedrun.File {
	s := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1, Roles: faultyroles.Plants["forgetful"]}
	f, err := savedrun.New("a lost write", "", "", s)
	require.NoError(t, err)
	require.Greater(t, f.WrongStep.Event, 1)
	return f
}

func TestRegressionPassesOnlyIfItReachesItsBug(t *testing.T) {
	require.NoError(t, CheckRegression(write(t, "fixed.txtar", fixedRun(t).String())))

	for name, change := range map[string]func(*savedrun.File){
		"earlier event": func(f *savedrun.File) { f.Trace = strings.Replace(f.Trace, `"seq":1,`, `"seq":1, `, 1) },
		"other input": func(f *savedrun.File) {
			f.Trace = strings.Replace(f.Trace, "ReceivePrepare", "ReceiveAsk", 1)
		},
		"no wrong step": func(f *savedrun.File) {
			f.Failure, f.WrongStep = "Liveness: a call has no response", savedrun.Step{}
		},
		"truncated": func(f *savedrun.File) {
			f.Trace = strings.Join(strings.SplitAfter(f.Trace, "\n")[:f.WrongStep.Event], "")
		},
	} {
		f := fixedRun(t)
		change(f)
		assert.ErrorContains(t, CheckRegression(write(t, "stale.txtar", f.String())), "no verdict", name)
	}
}

// Deleting a predicate, or copying a bug into the Go specification, fixes nothing.
func TestRegressionNoticesAWeakenedCheck(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}
	f, err := savedrun.New("a deleted predicate", "", "", s)
	require.NoError(t, err)
	f.Failure = "Refinement: event 2, Invoke: Deleted: N1 is busy"
	assert.ErrorContains(t, CheckRegression(write(t, "same.txtar", f.String())), "event 2 is unchanged")
}

func TestConfirmationHoldsUntilTheRunChanges(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1}
	path := write(t, "schedule.txt", s.String())
	err := CheckRegression(path)
	require.ErrorContains(t, err, "no verdict")

	digest := regexp.MustCompile(`echo (\w+) > `).FindStringSubmatch(err.Error())[1]
	require.NoError(t, os.WriteFile(path+ConfirmedSuffix, []byte(digest+"\n"), 0o644))
	require.NoError(t, CheckRegression(path))

	s.Operations++
	require.NoError(t, os.WriteFile(path, []byte(s.String()), 0o644))
	assert.ErrorContains(t, CheckRegression(path), "has changed since it was confirmed")
}

// Release 14 has printed these digests. Since then, a node that crashed during its own ballot
// campaigns late, which changes only the run in which N3 keeps restarting.
func TestStoredConfirmationHoldsOnlyForTheSameRun(t *testing.T) {
	testenv.Compatibility(t)
	const schedule = "schedule 1\nmachine kv\nnodes 3\nclients 1\noperations 1\ncheckpoint 0\nwindow 0\nseed 0\n" +
		"probe 1\nstage delay=10ms write=N1 for=3s\nstage delay=10ms campaign=N3 for=1s\n" +
		"stage delay=100ms %s write=N1\nend\n"
	check := func(fault, digest string) error {
		path := write(t, "schedule.txt", fmt.Sprintf(schedule, fault))
		require.NoError(t, os.WriteFile(path+ConfirmedSuffix, []byte(digest+"\n"), 0o644))
		return CheckRegression(path)
	}
	assert.NoError(t, check("down=N3", "7295384abd77b12c"))
	assert.ErrorContains(t, check("flap=N3:down:100ms:2s", "dd249736e1ff7eba"), "has changed since it was confirmed")
}

func TestRegressionFailsWithItsRun(t *testing.T) {
	w, err := workload.New("kv")
	require.NoError(t, err)
	w.Invariant = func(_, _ paxos.Machine, _, _ string) error { return assert.AnError }
	runs.Register("regressed", func() workload.Workload { return w })

	s := runs.Run{Machine: "regressed", Nodes: 1, Clients: 1, Operations: 1}
	assert.ErrorContains(t, CheckRegression(write(t, "schedule.txt", s.String())), "fails:\nFAILED Invariant")
}
