package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// loneNode writes the file of a cluster of one node with some accounts, and makes its keys.
func loneNode(t *testing.T, accounts string) (path string) {
	t.Helper()
	ports := freePorts(t, 2)
	path = writeConfig(t, fmt.Sprintf(
		"cluster = \"bank\"\n[nodes.N1]\naddress = \"127.0.0.1:%s\"\nhttp = \"127.0.0.1:%s\"\n[accounts]\n%s",
		ports[0], ports[1], accounts))
	code, _, stderr := cluster(t, "keys", "--config", path)
	require.Equal(t, 0, code, stderr)
	return path
}

// startRestored runs 'cluster restore' until the test ends or calls stop.
func startRestored(t *testing.T, path, backup string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- program(t.Output()).Run(ctx, []string{"cluster", "restore", "--config", path, "--node", "N1", backup})
	}()
	stop = func() {
		if cancel(); ended != nil {
			assert.NoError(t, <-ended)
			ended = nil
		}
	}
	t.Cleanup(stop)
	return stop
}

// TestRestore founds clusters with both kinds of backups, and restarts one without.
func TestRestore(t *testing.T) {
	ask := func(path, want string, args ...string) {
		t.Helper()
		code, stdout,
			stderr := cluster(t, append([]string{args[0], "--config", path, "--timeout", "60s"}, args[1:]...)...)
		require.Equal(t, 0, code, stderr)
		require.Equal(t, want, stdout)
	}
	old := loneNode(t, "alice = 100\n'b.c' = 7\n")
	startNode(t, old, "N1", true)
	ask(old, "alice 99\nb.c 8\n", "transfer", "alice", "b.c", "1")
	dir := t.TempDir()
	whole, printed := filepath.Join(dir, "bank.backup"), filepath.Join(dir, "accounts.toml")
	ask(old, "", "backup", "--to", whole)
	_, text, _ := cluster(t, "backup", "--config", old)
	require.Equal(t, withChecksum("[accounts]\nalice = 99\n'b.c' = 8\n"), text)
	require.NoError(t, os.WriteFile(printed, []byte(text), 0o600))

	for _, backup := range []string{whole, printed} {
		next := loneNode(t, "nobody = 5\n")
		stop := startRestored(t, next, backup)
		ask(next, "alice 99\n", "balance", "alice")
		ask(next, "alice 100\n", "deposit", "alice", "1") // signed by the new teller
		stop()
		code, _, stderr := cluster(t, "restore", "--config", next, "--node", "N1", backup)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, "already belongs to a cluster")
		startNode(t, next, "N1", false)
		ask(next, withChecksum("[accounts]\nalice = 100\n'b.c' = 8\n"), "backup")
	}

	packed, err := os.ReadFile(whole)
	require.NoError(t, err)
	bad := filepath.Join(dir, "bad")
	for want, text := range map[string]string{
		"unexpected EOF":    string(packed[:len(packed)-5]),
		"invalid checksum":  string(packed[:len(packed)-7]) + "1234567",
		"not a backup: 1: ": "nonsense",
	} {
		require.NoError(t, os.WriteFile(bad, []byte(text), 0o600))
		code, _, stderr := cluster(t, "restore", "--config", loneNode(t, ""), "--node", "N1", bad)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, want)
	}
}

// TestBackupFails checks that a failed backup leaves no file.
func TestBackupFails(t *testing.T) {
	path, dir := loneNode(t, ""), t.TempDir()
	began := time.Now()
	code, _, stderr := cluster(t, "backup", "--config", path, "--timeout", "100ms", "--to",
		filepath.Join(dir, "backup"))
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "backup: no answer in time: ")
	assert.Less(t, time.Since(began), time.Minute)
	three := localCluster(t)
	startNode(t, three, "N1", true) // the others do not run
	code, _, stderr = cluster(t, "backup", "--config", three, "--timeout", "5s", "--to", filepath.Join(dir, "backup"))
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "backup: no answer in time: ")
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, names)
}

// TestInspect inspects the disk of a running node, and a damaged disk.
func TestInspect(t *testing.T) {
	path := loneNode(t, "alice = 100\nbob = 1\n")
	stop := startNode(t, path, "N1", true)
	code, _, stderr := cluster(t, "transfer", "--config", path, "--timeout", "60s", "alice", "bob", "1")
	require.Equal(t, 0, code, stderr)
	dir := filepath.Join(filepath.Dir(path), "data", "N1")
	code, stdout, stderr := cluster(t, "inspect", dir)
	require.Equal(t, 0, code, stderr)
	assert.Regexp(t, regexp.MustCompile(
		`(?s)^disk        [0-9a-f]+ of N1, cluster "bank"\n.*members     \[N1\] in slot .*\nvotes       \d+, in slots 1 to \d+\..*\ndamaged     nothing\n$`),
		stdout)
	stop()
	logs, err := filepath.Glob(filepath.Join(dir, "log-*"))
	require.NoError(t, err)
	text, err := os.ReadFile(logs[len(logs)-1])
	require.NoError(t, err)
	text[30] ^= 1
	require.NoError(t, os.WriteFile(logs[len(logs)-1], text, 0o600))
	code, stdout, _ = cluster(t, "inspect", dir)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "damaged     log-")
	code, _, stderr = cluster(t, "inspect", t.TempDir())
	assert.Equal(t, 2, code)
	assert.True(t, strings.HasPrefix(stderr, "cluster: inspect: "), stderr)
}
