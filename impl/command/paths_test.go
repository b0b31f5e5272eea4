package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// deployBehindLink writes a configuration to app/releases/1, and returns its path through the link
// app/current. Its keys and data are in the parent directory.
func deployBehindLink(t *testing.T) (app, path string) {
	app = t.TempDir()
	require.NoError(t, os.MkdirAll(app+"/releases/1", 0o755))
	require.NoError(t, os.Symlink("releases/1", app+"/current"))
	path = app + "/current/cluster.toml"
	writeFile(t, path, "cluster = 'test'\ndata = '../data'\nkeys = '../keys'\n"+twoAccounts+nodeSection(t, "N1"))
	return app, path
}

func TestPathsLeaveALinkAsForTheKernel(t *testing.T) {
	t.Parallel()
	app, path := deployBehindLink(t)
	parent := app + "/current/.."
	succeed(t, parent+"/1/cluster.toml", "keys")
	stop := startServer(t, path, "serve", "--node", "N1", "--bootstrap", "--trace", parent+"/journals")
	succeed(t, path, "deposit", "--key", parent+"/keys/teller.key", "alice", "1")
	succeed(t, path, "backup", "--to", parent+"/backup")
	stop()
	for _, args := range [][]string{
		{"inspect", parent + "/data/N1"},
		{"salvage", "--perhaps", "--to", parent + "/salvaged", parent + "/data/N1"},
	} {
		code, _, stderr := cluster(t, args...)
		assert.Zero(t, code, stderr)
	}

	for _, pattern := range []string{"keys/teller.key", "data/N1/log-*", "journals/N1-*", "journals/.gitignore",
		"backup", "salvaged"} {
		found, _ := filepath.Glob(app + "/releases/" + pattern)
		assert.NotEmpty(t, found, pattern)
	}
	entries, err := os.ReadDir(app)
	require.NoError(t, err)
	assert.Len(t, entries, 2, "nothing belongs beside current and releases")
}

func TestNodeKeepsTheDirectoriesOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	app, path := deployBehindLink(t)
	succeed(t, path, "keys")
	stop := startNode(t, path, "N1", true)
	succeed(t, path, "transfer", "alice", "bob", "5")
	stop()
	for _, name := range []string{"data", "keys"} {
		require.NoError(t, os.Rename(app+"/releases/"+name, app+"/"+name))
	}

	stop = startNode(t, path, "N1", true)
	assert.Equal(t, "alice 96\n", succeed(t, path, "deposit", "alice", "1"))
	stop()

	require.NoError(t, os.CopyFS(app+"/releases/data", os.DirFS(app+"/data")))
	assert.Contains(t, fail(t, path, "serve", "--node", "N1", "--bootstrap"), "is ambiguous")
}
