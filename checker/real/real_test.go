package real

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/merge"
	"multipaxos/checker/refine"
	"multipaxos/impl/member"
)

// newCluster configures a cluster without starting it.
func newCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := New(t.Context(), binary(t, "cluster"), filepath.Join(t.TempDir(), "bank"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// TestLostAnswersAreFound puts the disks of all nodes back to an old copy: the clients' operations
// since then are lost.
func TestLostAnswersAreFound(t *testing.T) {
	c, ctx := newCluster(t), t.Context()
	for i, n := range c.Nodes {
		require.NoError(t, n.Start([]string{"--found", "--join", "--join"}[i]))
	}
	require.NoError(t, c.await(ctx, "votes", vote))
	c.Close()
	disks, old := filepath.Join(c.Dir, "data"), filepath.Join(c.Dir, "old")
	require.NoError(t, os.CopyFS(old, os.DirFS(disks)))
	restart := func() {
		for _, n := range c.Nodes {
			require.NoError(t, n.Start())
		}
	}
	restart()
	l, err := c.newLoad(ctx, 3)
	require.NoError(t, err)
	require.NoError(t, l.await(ctx, 50))
	c.Close()
	require.NoError(t, os.RemoveAll(disks))
	require.NoError(t, os.Rename(old, disks))
	restart()
	err = c.finish(ctx, l)
	assert.ErrorContains(t, err, "want a bank that holds ")
	t.Log(err)
	require.NoError(t, l.close())
	c.Close()

	h, err := linear.ReadFile(filepath.Join(c.Dir, "history.ndjson"))
	require.NoError(t, err)
	report, err := linear.Check(h, linear.Options{})
	require.NoError(t, err)
	assert.Equal(t, linear.Violation, report.Verdict)

	path := filepath.Join(c.Dir, "trace.ndjson")
	trace, err := os.Create(path)
	require.NoError(t, err)
	defer trace.Close()
	_, err = merge.Dir(c.Dir, trace, merge.Options{})
	require.NoError(t, err)
	judged, err := refine.File(path)
	require.NoError(t, err)
	assert.NotNil(t, judged.Violation, "a node started from another disk than its steps had written")
}

// TestNobodyWaitsInVain has a node end by itself, and a wish that never comes true.
func TestNobodyWaitsInVain(t *testing.T) {
	c := newCluster(t)
	require.NoError(t, c.Nodes[0].Start()) // neither founds nor joins
	err := c.await(t.Context(), "a leader", level)
	assert.ErrorContains(t, err, "want N1 to run, found that it has ended: cluster: member: data/N1: want a disk")

	require.NoError(t, c.Nodes[1].Start("--join"))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	c.Nodes[0].Stop(syscall.SIGTERM)
	err = c.await(ctx, "a leader", func([]*member.Status) bool { return false })
	assert.ErrorContains(t, err, "want a leader within")
}
