package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodesExitCodes(t *testing.T) {
	// The node commits its argument at each order, and exits if it has none.
	const node = `while read -r line; do case $line in
		*'"init"'*) log= ;;
		*'"order"'*) [ "$1" ] || exit 3; log="{\"data\":\"$1${log:+$2}\"}" ;;
		*) echo '{"src":"n1","dest":"c0","body":{"type":"status_ok","commit":1,"log":['"$log"']}}' ;;
	esac; done`
	const models = `[
		{"name": "stable", "size": 1, "once": true, "command": ["sh", "node.sh", "a"], "may": ["N1 go", "N1 go"]},
		{"name": "changes", "size": 1, "once": true, "command": ["sh", "node.sh", "a", "b"], "may": ["N1 go", "N1 go"]},
		{"name": "exits", "size": 1, "once": true, "command": ["sh", "node.sh"], "may": ["N1 go"]}]`
	dir := t.TempDir()
	path := filepath.Join(dir, "models.json")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "node.sh"), []byte(node), 0o644))
	require.NoError(t, os.WriteFile(path, []byte(models), 0o644))
	for want, model := range []string{"stable", "changes", "exits"} {
		code, stdout, stderr := check(t, "nodes", "--pages", dir, path, model)
		require.Equal(t, want, code, stdout+stderr)
	}
	require.FileExists(t, filepath.Join(dir, "changes.html"))
}
