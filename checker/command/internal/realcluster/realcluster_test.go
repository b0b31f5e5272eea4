package realcluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/checker/refine"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// newCluster configures a cluster without starting it.
func newCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := New(t.Context(), binary(t, "cluster"), filepath.Join(t.TempDir(), "bank"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// Rolling back the data directories of all nodes loses acknowledged writes. Each checker must
// notice.
func TestLongCheckersDetectLostWrites(t *testing.T) {
	testenv.Need(t, testenv.CI)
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
	_, err = journalmerge.Dir(c.Dir, trace, journalmerge.Options{})
	require.NoError(t, err)
	verdict, err := refine.File(path)
	require.NoError(t, err)
	assert.NotNil(t, verdict.Violation, "a node restarted with less than it had synced")
}

func TestNamesakeHasTheSameName(t *testing.T) {
	c := newCluster(t)
	namesake, err := c.newNamesake(t.Context(), filepath.Join(t.TempDir(), "bank"))
	require.NoError(t, err)
	defer namesake.Close()
	nameOf := func(c *Cluster) string {
		config, err := os.ReadFile(c.configPath())
		require.NoError(t, err)
		return string(nameSetting.Find(config))
	}
	assert.Equal(t, nameOf(c), nameOf(namesake))
	assert.NotEqual(t, nameOf(c), nameOf(newCluster(t)))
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

// The moved node is needed for the quorum while the others restart, and only its own file has its
// new address. A busy machine can cause any gap, so the best of three moves counts.
func TestLongMoveUnderLoad(t *testing.T) {
	testenv.Need(t, testenv.CI)
	const leaderTimeout = 500 * time.Millisecond
	c, ctx := newCluster(t), t.Context()
	config, err := os.ReadFile(c.configPath())
	require.NoError(t, err)
	config = fmt.Appendf(nil, "leader_timeout = '%v'\n%s", leaderTimeout, config)
	require.NoError(t, os.WriteFile(c.configPath(), config, 0o644))
	require.NoError(t, c.bootstrap(ctx))
	l, err := c.startLoad(ctx, 6)
	require.NoError(t, err)
	defer func() { assert.NoError(t, l.close()) }()
	restart := func(n *Node, flags ...string) {
		n.Stop(syscall.SIGTERM)
		require.NoError(t, l.awaitResponses(ctx, 100))
		require.NoError(t, n.Start(flags...))
		require.NoError(t, c.awaitCaughtUp(ctx, n))
		require.NoError(t, l.awaitResponses(ctx, 100))
	}
	gap := time.Hour
	for attempt := 0; attempt < 3 && gap > 2*leaderTimeout; attempt++ {
		ports, err := freeport.Take(1)
		require.NoError(t, err)
		address := regexp.MustCompile(`(\[nodes.N3\]\naddress = "127.0.0.1:)\d+`)
		moved := address.ReplaceAll(config, []byte("${1}"+ports[0]))
		require.NotEqual(t, config, moved)
		require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "moved.toml"), moved, 0o644))
		l.takeLongestStall()
		restart(c.Nodes[2], "--config", "moved.toml")
		restart(c.Nodes[0])
		restart(c.Nodes[1])
		gap = l.takeLongestStall()
		t.Logf("the longest gap between responses was %v", gap)
	}
	assert.LessOrEqual(t, gap, 2*leaderTimeout)
	require.NoError(t, c.finish(ctx, l))
}
