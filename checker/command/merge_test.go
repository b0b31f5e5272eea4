package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/testenv"
)

// Journals of an earlier release cannot be merged. The trace that that release merged must survive
// the attempt.
func TestOutdatedJournalsKeepTheirTrace(t *testing.T) {
	outdated, err := os.ReadFile(testenv.Path("impl/journal/testdata/v2.journal"))
	require.NoError(t, err)
	dir := recordRun(t)
	require.NoError(t, os.Remove(filepath.Join(dir, "verdict.json"))) // A real cluster has none.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "N1.journal"), outdated, 0o644))
	path := filepath.Join(dir, "trace.ndjson")
	before, err := os.ReadFile(path)
	require.NoError(t, err)

	for _, verb := range []string{"merge", "verify"} {
		code, _, stderr := check(t, verb, dir)
		assert.Equal(t, 2, code, verb)
		assert.Contains(t, stderr, "version", verb)
		after, err := os.ReadFile(path)
		require.NoError(t, err, verb)
		assert.Equal(t, string(before), string(after), verb)
	}
}

// After one large value, Porcupine expects all its states to be that large.
func TestVerifyAdvisesNoTimeoutIfMemoryWasTheLimit(t *testing.T) {
	h := &linear.History{Machine: "register", Initial: "0"}
	for seq, value := uint64(1), strings.Repeat("x", 50_000); seq <= 3000; seq, value = seq+1, "1" {
		h.Events = append(h.Events, linear.Event{Kind: linear.Call, Client: 1, Seq: seq, Input: "write " + value},
			linear.Event{Kind: linear.Return, Client: 1, Seq: seq, Output: "ok"})
	}
	dir := recordRun(t)
	require.NoError(t, linear.WriteFile(filepath.Join(dir, "history.ndjson"), h))

	code, stdout, stderr := check(t, "verify", dir)
	require.Equal(t, 0, code, stderr)
	assert.Contains(t, stdout, "at its memory limit; use fewer clients for each key")
	assert.NotContains(t, stdout, "--timeout")
}

func TestRecordingThatStoppedAtItsLimitHasNoVerdict(t *testing.T) {
	for limit, want := range map[int64]int{0: 0, 1000: 2} {
		dir := t.TempDir()
		w, err := workload.New("kv")
		require.NoError(t, err)
		config := paxos.Config{ID: 1, Members: []paxos.Address{1}, NewMachine: w.NewMachine, Alpha: 5}
		recorder, err := journal.Create(dir, journal.HeaderOf(&config, "test", 1, w.Machine), limit)
		require.NoError(t, err)
		var out paxos.Out
		disk := paxos.Durable{Disk: 1}
		paxos.NewNode(&config, 1, disk, false, &out)
		recorder.Started(time.Unix(1, 0), &disk, false, &out)
		for range 1000 {
			recorder.Synced(time.Unix(1, 0))
			_ = recorder.Flush() // It fails at the limit.
		}
		require.NoError(t, recorder.Close())

		for _, verb := range []string{"verify", "trace"} {
			code, stdout, stderr := check(t, verb, dir)
			assert.Equal(t, want, code, "%s: %s%s", verb, stdout, stderr)
			assert.Equal(t, want == 2, strings.Contains(stderr, "the journal has reached its limit"), verb)
		}
	}
}
