package journalmerge

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

func init() { refine.Register(fullsim.Machine, fullsim.NewMachine) }

// The full-node simulator cuts the power at any moment. Its journals must merge like real ones.
func TestMergeJournalsOfSimulatedMembers(t *testing.T) {
	total := Result{}
	for seed := uint64(0); seed < 20 || testenv.AtLeast(testenv.CI) && (total.Undone == 0 || seed < 80); seed += 10 {
		o := fullsim.Random(seed) // small and traceable
		o.Journal = filepath.Join(t.TempDir(), "journals")
		_, err := fullsim.Run(o)
		require.NoError(t, err)
		result, validated := mergeAndValidate(t, o.Journal)
		requireNoViolation(t, result, validated, "seed %d", seed)
		assert.Empty(t, result.Partial, "seed %d", seed)
		total.Steps, total.Crashes, total.Undone = total.Steps+result.Steps, total.Crashes+result.Crashes,
			total.Undone+result.Undone
	}
	t.Logf("%+v", total)
}

// A leader of release 5 sends messages while its own votes are unsynced. In these journals it then
// loses them in a power failure, and the run must still be one of the specification. A server with
// that behavior recorded the journals. So that they replay, they have the checksums of release 10's
// roles, and lack one repetition of an Ask that those roles no longer send.
func TestMergeJournalOfLeaderThatLosesItsOwnVotes(t *testing.T) {
	journals, err := zip.OpenReader("testdata/lost-own-votes.zip")
	require.NoError(t, err)
	defer journals.Close()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, journals))

	all, err := findJournals(dir)
	require.NoError(t, err)
	m, err := newMerger(all, io.Discard, Options{})
	require.NoError(t, err)
	defer m.close()

	// In the recorded roles, a restarted leader does not resign, as if it had never campaigned.
	roles := paxos.DefaultRoles()
	roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		defer func(scouted paxos.Ballot) { d.Scouted = scouted }(d.Scouted)
		d.Scouted = paxos.NullBallot
		return paxos.NewReplica(n, d)
	}
	var text bytes.Buffer
	m.config.Roles, m.trace = roles, trace.NewRecorder(&text, m.result.Header)
	require.NoError(t, m.run())
	require.NoError(t, m.trace.Close())

	version := func(v int) []byte { return fmt.Appendf(nil, `"version":%d`, v) }
	oldTrace := bytes.Replace(text.Bytes(), version(trace.Version), version(12), 1)
	path := filepath.Join(dir, "trace.ndjson")
	require.NoError(t, os.WriteFile(path, oldTrace, 0o644))
	validated, err := refine.File(path)
	require.NoError(t, err)
	requireNoViolation(t, m.result, validated)
	require.Empty(t, m.result.Partial)
	require.Positive(t, m.result.Undone)
}
