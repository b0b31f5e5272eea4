package journalmerge

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// mergeAndValidate merges the journals of a cluster, and validates the trace.
func mergeAndValidate(t testing.TB, dir string) (Result, refine.Result) {
	var text bytes.Buffer
	result, err := Dir(dir, &text, Options{})
	require.NoError(t, err)
	path := filepath.Join(dir, "trace.ndjson")
	require.NoError(t, os.WriteFile(path, text.Bytes(), 0o644))
	validated, err := refine.File(path)
	require.NoError(t, err)
	return result, validated
}

// requireNoViolation fails the test if the merge or trace validation found a violation.
func requireNoViolation(t *testing.T, merged Result, validated refine.Result, about ...any) {
	t.Helper()
	switch {
	case validated.Verdict != nil:
		require.Fail(t, validated.Verdict.Error(), about...)
	case merged.Wrong != nil:
		require.Fail(t, merged.Wrong.Error(), about...)
	case validated.Violation != nil:
		require.Fail(t, validated.Violation.Error(), about...)
	}
}

func TestMergedRunsPassTraceValidation(t *testing.T) {
	total, copies, seeds := Result{}, 0, 40
	if !testenv.AtLeast(testenv.Release) {
		seeds = 10
	}
	for seed := range uint64(seeds) {
		c := newCluster(t, seed, 60, "")
		c.run()
		result, validated := mergeAndValidate(t, c.dir)
		h, err := linear.ReadFile(filepath.Join(c.dir, "history.ndjson"))
		require.NoError(t, err)
		report, err := linear.Check(h, linear.Options{})
		require.NoError(t, err)
		assert.NotEqual(t, linear.Violation, report.Verdict, "seed %d", seed)
		if validated.Verdict != nil {
			require.NoError(t, validated.Verdict.Write(os.Stdout, filepath.Join(c.dir, "trace.ndjson")))
		}
		requireNoViolation(t, result, validated, "seed %d", seed)
		assert.Empty(t, result.Partial)
		total.Crashes += result.Crashes
		total.Undone += result.Undone
		copies += validated.Summary.Duplicated
		total.Steps += result.Steps
	}
	t.Logf("%+v", total)
	assert.Greater(t, total.Crashes, seeds*5/4)
	assert.Greater(t, total.Undone, seeds/2)
	assert.Greater(t, copies, seeds)
}

func TestOtherRolesOfEarlierReleaseAreNoViolation(t *testing.T) {
	c := newCluster(t, 3, 60, "impure")
	c.released = true
	c.run()
	_, err := Dir(c.dir, io.Discard, Options{})
	require.ErrorContains(t, err, "the roles have changed since")

	c.released, c.config.Window = false, 9
	c.start(c.nodes[0])
	require.NoError(t, c.nodes[0].journal.Close())
	_, err = Dir(c.dir, io.Discard, Options{})
	require.ErrorContains(t, err, "the roles have changed during")
}

// Each bug in the driver, the disk, the network or a role is reported with its cause, by the merge
// or by trace validation.
func TestMutantsOfDriverAreDetected(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, bug := range []struct{ name, says string }{
		{"early", "sent before its step was durable"},
		{"changed", "altered in transit|never sent this message"},
		{"impure", "is not deterministic"},
		{"forgets", "CrashRestart"},
		{"newer", "is not deterministic"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			noticed := 0
			for seed := range uint64(10) {
				c := newCluster(t, seed, 60, bug.name)
				c.run()
				result, validated := mergeAndValidate(t, c.dir)
				switch {
				case result.Wrong != nil:
					noticed++
					assert.Regexp(t, bug.says, result.Wrong, "seed %d", seed)
				case validated.Verdict != nil:
					noticed++
					assert.Regexp(t, bug.says, validated.Verdict, "seed %d", seed)
				}
				if result.Wrong != nil || validated.Verdict != nil {
					assert.Positive(t, c.bugEffects, "seed %d", seed)
				}
			}
			assert.GreaterOrEqual(t, noticed, 5) // an altered message may be lost
		})
	}
}

func TestReplicasAtSameSlotMustHaveSameState(t *testing.T) {
	all := Replicas{{Node: 1, Slot: 9, State: paxos.State{Machine: "a"}},
		{Node: 2, Slot: 8, State: paxos.State{Machine: "b"}}}
	require.NoError(t, all.Check())
	require.False(t, all.Level())
	all[1].Slot = 9
	require.ErrorContains(t, all.Check(), "N1 and N2 have different states")
	all[1].State = all[0].State
	require.NoError(t, all.Check())
	require.True(t, all.Level())
	all[1].State.Sessions = paxos.Sessions{{ClientID: 1}}
	require.Error(t, all.Check())
	all[1].State = paxos.State{Machine: "a", Voters: paxos.Voters{{Address: 1}}}
	require.Error(t, all.Check())
}

func TestRemovedMembersAreNotCompared(t *testing.T) {
	before := paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3}}
	after := paxos.Voters{before[0], {Address: 1, From: 7}, before[1], before[2]}
	all := Replicas{{Node: 1, Slot: 5, State: paxos.State{Voters: before}},
		{Node: 2, Slot: 6, State: paxos.State{Voters: after}}, {Node: 3, Slot: 7, State: paxos.State{Voters: after}}}
	require.Equal(t, all[1:], all.onlyMembers())
	require.Equal(t, all[:2], all[:2].onlyMembers(), "N1 is a member up to slot 6")
	require.Empty(t, Replicas(nil).onlyMembers())
}

// A node responds before its fsync, and is killed. Only the client history can show that.
func TestResponseBeforeFsyncIsNotLinearizable(t *testing.T) {
	noticed := 0
	for seed := range uint64(20) {
		c := newCluster(t, seed, 60, "answers")
		c.run()
		h, err := linear.ReadFile(filepath.Join(c.dir, "history.ndjson"))
		require.NoError(t, err)
		report, err := linear.Check(h, linear.Options{})
		require.NoError(t, err)
		if report.Verdict == linear.Violation {
			noticed++
		}
	}
	assert.Greater(t, noticed, 5)
}

func TestTruncatedRecordingIsReportedAsPartial(t *testing.T) {
	c := newCluster(t, 3, 60, "")
	c.kills, c.limit = 0, 9000
	c.run()
	result, validated := mergeAndValidate(t, c.dir)
	requireNoViolation(t, result, validated)
	assert.Contains(t, result.Partial, "ended early: the journal has reached its limit")
	assert.Contains(t, result.String(), "only a part of the run")
}

func TestDuplicatedMessageEndsTraceWithoutViolation(t *testing.T) {
	c := newCluster(t, 3, 60, "repeats")
	c.kills = 0
	c.run()
	result, validated := mergeAndValidate(t, c.dir)
	requireNoViolation(t, result, validated)
	assert.Contains(t, result.Partial, "the network duplicates messages")
}

func TestRejectsIncompleteOrMismatchedJournals(t *testing.T) {
	c := newCluster(t, 3, 60, "")
	c.run()
	refused := func(want string) {
		_, err := Dir(c.dir, io.Discard, Options{})
		assert.ErrorContains(t, err, want)
	}
	other, err := journal.Create(filepath.Join(c.dir, "N3"), journal.HeaderOf(&c.config, "another", 3, c.machine), 0)
	require.NoError(t, err)
	require.NoError(t, other.Close())
	refused("journal belongs to another cluster: its Cluster is another, but test in")
	require.NoError(t, os.RemoveAll(filepath.Join(c.dir, "N3")))
	c.nodes[2].disk.Slot = 9
	c.start(c.nodes[2])
	require.NoError(t, c.nodes[2].journal.Close())
	refused("recording must be enabled when the cluster is bootstrapped")
	require.NoError(t, os.RemoveAll(filepath.Join(c.dir, "N3")))
	refused("the journal of N3 is missing")
	for _, left := range []string{"N1", "N2", "N4"} {
		require.NoError(t, os.RemoveAll(filepath.Join(c.dir, left)))
	}
	refused("directory contains no journals")
	old, err := os.ReadFile(testenv.Path("impl/journal/testdata/v2.journal"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "old.journal"), old, 0o644))
	refused("wire version 2 is not supported")
}

// The damage is found only after the merge has begun.
func TestDamagedJournalIsError(t *testing.T) {
	c := newCluster(t, 3, 60, "")
	c.kills = 0
	c.run()
	files, err := filepath.Glob(filepath.Join(c.dir, "N2", "*"+journal.Suffix))
	require.NoError(t, err)
	require.Len(t, files, 1)
	data, err := os.ReadFile(files[0])
	require.NoError(t, err)
	// Damage the contents of a block in the middle.
	const blockHead = 8
	block := bytes.IndexByte(data, '\n') + 1
	for block < len(data)/2 {
		block += blockHead + int(binary.LittleEndian.Uint32(data[block:]))
	}
	data[block+blockHead] ^= 0xff
	require.NoError(t, os.WriteFile(files[0], data, 0o644))

	_, err = Dir(c.dir, io.Discard, Options{})
	require.ErrorContains(t, err, files[0])
	steps, err := Alone(files[0], Options{})
	require.ErrorContains(t, err, files[0])
	require.Positive(t, steps)
}
