package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/private"
)

func TestFilesWithStateArePrivate(t *testing.T) {
	t.Parallel()
	path, out := configure(t, 1, twoAccounts), filepath.Join(t.TempDir(), "out")
	require.NoError(t, os.Mkdir(out, 0o700))
	stop := startServer(t, path, "serve", "--node", "N1", "--bootstrap", "--trace", filepath.Join(out, "run", "N1"))
	succeed(t, path, "transfer", "alice", "bob", "1")
	succeed(t, path, "backup", "--to", filepath.Join(out, "backup"))
	stop()
	code, _, stderr := cluster(t, "salvage", "--perhaps", "--to", filepath.Join(out, "salvaged"), dataDir(path, "N1"))
	require.Zero(t, code, stderr)

	require.Regexp(t, `^backup \S+\.journal salvaged$`, strings.Join(private.Check(t, out, ".gitignore"), " "))
	require.NotEmpty(t, private.Check(t, dataDir(path, "N1"), ".gitignore"))
}
