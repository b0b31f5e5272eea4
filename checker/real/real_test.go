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
)

// newCluster configures a cluster without starting it.
func newCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := New(t.Context(), binary(t, "cluster"), filepath.Join(t.TempDir(), "bank"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// Rolling back the data directories of all nodes loses acknowledged writes. Each checker must notice.
func TestCheckersDetectLostWrites(t *testing.T) {
	c, ctx := newCluster(t), t.Context()
	require.NoError(t, c.bootstrap(ctx))
	c.Close()
	data, old := filepath.Join(c.Dir, "data"), filepath.Join(c.Dir, "old")
	require.NoError(t, os.CopyFS(old, os.DirFS(data)))
	restart := func() {
		for _, n := range c.Nodes {
			require.NoError(t, n.Start())
		}
	}
	restart()
	l, err := c.startLoad(ctx, 3)
	require.NoError(t, err)
	require.NoError(t, l.awaitResponses(ctx, 50))
	c.Close()
	require.NoError(t, os.RemoveAll(data))
	require.NoError(t, os.Rename(old, data))
	restart()
	err = c.finish(ctx, l)
	assert.ErrorContains(t, err, "total balance: got ")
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
	verdict, err := refine.File(path)
	require.NoError(t, err)
	assert.NotNil(t, verdict.Violation, "a node restarted with less than it had synced")
}

func TestAwaitFailsOnCrashAndOnTimeout(t *testing.T) {
	c := newCluster(t)
	require.NoError(t, c.Nodes[0].Start()) // without --bootstrap or --join
	err := c.await(t.Context(), "a leader", converged)
	assert.Regexp(t, "^N1 exited unexpectedly: cluster: .*data directory is not initialized", err)

	c.Nodes[0].Stop(syscall.SIGTERM)
	ctx, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	assert.EqualError(t, c.await(ctx, "a leader", converged), "timed out waiting for a leader")
}
