package command

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/await"
)

func TestOldCopyStopsUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	path := localCluster(t)
	dir := dataDir(path, "N2")
	stop := startCluster(t, path)
	stop["N2"]()
	require.NoError(t, os.CopyFS(dir+".old", os.DirFS(dir)))
	stop["N3"]() // The next votes now need N2.
	stop["N2"] = startNode(t, path, "N2", false)
	for range 5 {
		succeed(t, path, "transfer", "alice", "bob", "1")
	}
	awaitReports(t, path, "N1 to know N2's votes", func(reports []report) bool {
		one, two := reports[0].Status, reports[1].Status
		return one != nil && two != nil && slices.ContainsFunc(one.Peers, func(p transport.Peer) bool {
			return p.Address == 2 && p.Voted == two.Voted
		})
	})
	stop["N1"]()
	stop["N2"]()

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Rename(dir+".old", dir))
	code, stdout, _ := cluster(t, "inspect", dir)
	require.Zero(t, code, "nothing shows yet that it is a copy: %s", stdout)

	const reason = "of N2 is an old copy: it had voted in slot"
	stop["N1"] = startNode(t, path, "N1", false)
	assert.Contains(t, serveUntilFailure(t, path, "N2"), reason)
	stop["N1"]()
	assert.Contains(t, serveUntilFailure(t, path, "N2"), reason, "the peer that noticed is down")
	code, stdout, _ = cluster(t, "inspect", dir)
	assert.Equal(t, 1, code)
	assert.Regexp(t, "damaged .* "+reason, stdout)

	code, stdout, _ = cluster(t, "salvage", dir, dataDir(path, "N3"))
	assert.Zero(t, code)
	assert.Contains(t, stdout, "old copy: N2 has voted in later slots")
	assert.Contains(t, stdout, "any later decisions that only [N1 N2] recorded")

	require.NoError(t, os.RemoveAll(dir))
	for _, name := range []string{"N1", "N2", "N3"} {
		startNode(t, path, name, false)
	}
	assert.Equal(t, "alice 95\n", succeed(t, path, "balance", "alice"))
}

// serveUntilFailure runs a node that must exit by itself, and returns its last line.
func serveUntilFailure(t *testing.T, path, node string) string {
	var log strings.Builder
	args := []string{"cluster", "serve", "--config", path, "--node", node, "--join"}
	require.Equal(t, 2, run(await.Context(t), args, &log, &log), "%s", &log)
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	return lines[len(lines)-1]
}
