package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestSalvageAfterLosingMajority loses two data directories of three, and bootstraps a new cluster
// from the third.
func TestSalvageAfterLosingMajority(t *testing.T) {
	path := localCluster(t)
	var stops []func()
	for i, name := range []string{"N1", "N2", "N3"} {
		stops = append(stops, startNode(t, path, name, i == 0))
	}
	awaitVotes(t, path)
	code, _, stderr := cluster(t, "transfer", "--config", path, "--timeout", "60s", "alice", "bob", "5")
	require.Equal(t, 0, code, stderr)
	awaitVotes(t, path) // after this, N3 has executed it, too
	for _, stop := range stops {
		stop()
	}
	config, err := readConfig(path)
	require.NoError(t, err)
	o, err := config.member("N3")
	require.NoError(t, err)
	for _, name := range []string{"N1", "N2"} {
		require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(o.Dir), name)))
	}

	backup := filepath.Join(t.TempDir(), "bank.backup")
	code, stdout, stderr := cluster(t, "salvage", "--to", backup, "--perhaps", o.Dir)
	require.Equal(t, 0, code, stderr)
	t.Log(stdout)
	assert.Contains(t, stdout, "N3 knew the decisions up to slot ")
	assert.Contains(t, stdout, "certain  the state after slot ")
	assert.Contains(t, stdout, "lost     any later decisions that only [N1 N2] recorded\n")

	saved, err := os.ReadFile(backup)
	require.NoError(t, err)
	_, stdout, _ = cluster(t, "salvage", "--to", "-", "--perhaps", o.Dir)
	assert.Equal(t, string(saved), stdout)

	next := loneNode(t, "")
	startRestored(t, next, backup)
	code, stdout, stderr = cluster(t, "balance", "--config", next, "--timeout", "60s", "bob")
	require.Equal(t, 0, code, stderr)
	assert.Equal(t, "bob 105\n", stdout)

	for want, args := range map[string][]string{
		`not "kv", name it with --machine`:        {"salvage", "--machine", "kv", o.Dir},
		"salvage: expected DIR…, got 0 arguments": {"salvage"},
		"salvage: --perhaps requires --to":        {"salvage", "--perhaps", o.Dir},
		"no write-ahead log":                      {"salvage", t.TempDir()},
	} {
		code, _, stderr := cluster(t, args...)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, want)
	}
}
