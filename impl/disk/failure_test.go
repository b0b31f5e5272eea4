package disk

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// TestLatestReportsOnlySyncedSlots matters because peers reject a node whose Latest has gone back.
func TestLatestReportsOnlySyncedSlots(t *testing.T) {
	for name, writes := range map[string][]paxos.Write{"vote": vote(2), "checkpoint": checkpoint(9, "state")} {
		files := &fragile{files: map[string]*fragileFile{}, left: 1 << 30}
		log, err := Create(files, node)
		require.NoError(t, err)
		log.Append(vote(1))
		require.NoError(t, log.Sync())
		log.Append(writes)
		require.EqualValues(t, 1, log.Latest(), "%s before Sync", name)
		files.left = 0
		require.ErrorIs(t, log.Sync(), errDisk)
		require.EqualValues(t, 1, log.Latest(), "%s after a failed Sync", name)
	}
}

func TestCloseStoresPendingLargeCheckpoint(t *testing.T) {
	setLarge(t, 1)
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	log.Append(checkpoint(5, "state"))
	require.NoError(t, log.Close())
	log, err = Open(files, node)
	require.NoError(t, err)
	require.Equal(t, "state", log.Durable().State.Machine)
}

func TestMissingNewestSegment(t *testing.T) {
	files, _ := newParts(t)
	withoutNewest := files.with("log-4", nil)
	withoutAny := withoutNewest.with("log-3", nil).with("log-2", nil).with("log-1", nil)
	for _, files := range []*Memory{withoutNewest, withoutAny} {
		_, err := Open(files, node)
		require.ErrorContains(t, err, "log-4: the newest segment is missing")
		require.NotErrorIs(t, err, fs.ErrNotExist, "that would let the node bootstrap or join")
		_, err = Create(files, node)
		require.ErrorContains(t, err, "log-4: the newest segment is missing")
		r, err := Inspect(files)
		require.NoError(t, err)
		require.ErrorContains(t, r.Damage[0], "log-4: the newest segment is missing")
	}
}

func TestDiscardRemovesRejectedSnapshots(t *testing.T) {
	setLarge(t, 1)
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	for _, state := range []string{"rejected", "rejected too", "accepted"} {
		require.NoError(t, log.Store(5, state))
		if state == "accepted" {
			log.Append(checkpoint(5, state))
		}
		log.Discard(state)
	}
	require.NoError(t, log.Sync())
	require.NoError(t, log.clean())
	requireFiles(t, files, "log-2", "state-3")
}

func TestCheckpointOfDiscardedSnapshotFails(t *testing.T) {
	setLarge(t, 100)
	log, err := Create(&Memory{}, node)
	require.NoError(t, err)
	reference := log.Keep(func(w io.Writer) error {
		_, err := w.Write(make([]byte, large))
		return err
	})
	log.Discard(reference)
	log.Append(checkpoint(5, reference))
	require.ErrorContains(t, log.Sync(), "discarded")
}

func TestReplacementByACopyBreaksTheLog(t *testing.T) {
	for name, test := range map[string]struct {
		replaced string
		writes   []paxos.Write
		call     func(*Log) error
	}{
		"vote":       {".", vote(1), (*Log).Sync},
		"checkpoint": {".", checkpoint(9, "state"), (*Log).Sync},
		"idle":       {".", nil, (*Log).Check},
		"one file":   {"log-1", nil, (*Log).Check},
	} {
		dir, copied := filepath.Join(t.TempDir(), "N1"), filepath.Join(t.TempDir(), "N1")
		log, err := Create(Dir(dir), node)
		require.NoError(t, err)
		require.NoError(t, os.CopyFS(copied, os.DirFS(dir)))
		require.NoError(t, log.Check())

		require.NoError(t, os.RemoveAll(filepath.Join(dir, test.replaced)))
		require.NoError(t, os.Rename(filepath.Join(copied, test.replaced), filepath.Join(dir, test.replaced)))
		log.Append(test.writes)
		require.ErrorContains(t, test.call(log), "replaced while the node ran", name)
		require.Error(t, log.Close())
	}
}

func TestUnknownFateOfAFileDoesNotStopTheNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "N1")
	log := must(Create(Dir(dir), node))
	require.NoError(t, os.Rename(dir, dir+".moved"))
	require.NoError(t, os.Symlink(dir, dir)) // each stat fails, but not with ErrNotExist
	require.NoError(t, log.Check())

	require.NoError(t, os.Remove(dir))
	require.NoError(t, os.Rename(dir+".moved", dir))
	require.NoError(t, log.Close())
}
