package command

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/server/backup"
	"multipaxos/internal/testutil/await"
)

func TestRestoreFromBackupAndFromPrintedAccounts(t *testing.T) {
	t.Parallel()
	ask := func(path, want string, args ...string) {
		t.Helper()
		require.Equal(t, want, succeed(t, path, args...))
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
		assert.Regexp(t, `\nserial = '#\w{24}( #\w{24})*'\n\[accounts]\nalice = 100\n'b.c' = 8\n$`, succeed(t, next, "backup"))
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

func TestBackupToStandardOutputAndThroughLink(t *testing.T) {
	t.Parallel()
	path, dir := loneNode(t, "alice = 100\n"), t.TempDir()
	startNode(t, path, "N1", true)
	link, target := filepath.Join(dir, "link"), filepath.Join(dir, "target")
	require.NoError(t, os.Symlink(target, link))
	succeed(t, path, "backup", "--to", link)
	assert.Equal(t, readFile(t, target), succeed(t, path, "backup", "--to", "-"))
	unpacked, err := gzip.NewReader(strings.NewReader(readFile(t, target)))
	require.NoError(t, err)
	from, err := backup.NewReader(unpacked)
	require.NoError(t, err)
	assert.Equal(t, "bank", from.Machine)
	state, err := io.ReadAll(from)
	require.NoError(t, err)
	assert.Contains(t, string(state), " alice=100")
}

func TestInterruptedBackupLeavesNoFile(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Multipaxos-Node", "N1")
		w.Header().Set("Content-Length", "20000")
		io.WriteString(w, strings.Repeat("x", 10000))
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	path := writeConfig(t, "cluster = 'test'\n[nodes.N1]\naddress = '127.0.0.1:1'\n"+
		"http = '"+server.Listener.Addr().String()+"'\n")
	dir := t.TempDir()
	files := func() []string {
		names, err := filepath.Glob(filepath.Join(dir, "*"))
		require.NoError(t, err)
		return names
	}
	self, err := os.Executable()
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "cluster")
	require.NoError(t, os.Symlink(self, program))

	var stderr strings.Builder
	command := exec.CommandContext(await.Context(t), "sh", "-c", `trap "" HUP; exec "$@"`, "sh", program) // as nohup
	command.Args = append(command.Args, withConfig(path, []string{"backup", "--to", filepath.Join(dir, "backup")})...)
	command.Stderr = &stderr
	require.NoError(t, command.Start())
	await.Until(t, "the partial file", func() bool { return len(files()) > 0 })
	require.NoError(t, command.Process.Signal(syscall.SIGHUP))
	require.NoError(t, command.Process.Signal(syscall.SIGTERM))
	assert.EqualError(t, command.Wait(), "exit status 2")
	assert.Contains(t, stderr.String(), "terminated")
	assert.Empty(t, files())
}

func TestFailedBackupIsNotMistakenForComplete(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Multipaxos-Node", "N1")
		w.Header().Set("Content-Length", "10000")
		io.WriteString(w, strings.Repeat("x", 9999))
	}))
	defer server.Close()
	path := writeConfig(t, strings.Replace(example, "127.0.0.1:8001", server.Listener.Addr().String(), 1))
	file := filepath.Join(t.TempDir(), "backup")
	writeFile(t, file, "yesterday's")
	assert.Contains(t, fail(t, path, "backup", "--to", file), "unexpected EOF")
	assert.Equal(t, "yesterday's", readFile(t, file))

	code, stdout, _ := cluster(t, withConfig(path, []string{"backup", "--to", "-"})...)
	assert.Equal(t, 2, code)
	unpacked, err := gzip.NewReader(strings.NewReader(stdout))
	if err == nil {
		_, err = io.ReadAll(unpacked)
	}
	assert.Error(t, err)

	assert.Contains(t, fail(t, loneNode(t, ""), "backup", "--timeout", "10ms", "--to", file), "no response in time")
}

// A server whose Member has no StreamBackup sends the bare snapshot, which may have no bytes.
func TestBackupOfAnEmptyBareSnapshot(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Multipaxos-Node", "N1")
		w.Header().Set("Content-Length", "0")
	}))
	defer server.Close()
	path := writeConfig(t, strings.Replace(exampleFor("kv", "kv"), "127.0.0.1:8001", server.Listener.Addr().String(), 1))

	unpacked, err := gzip.NewReader(strings.NewReader(succeed(t, path, "backup", "--to", "-")))
	require.NoError(t, err)
	from, err := backup.NewReader(unpacked)
	require.NoError(t, err)
	assert.Equal(t, "kv", from.Machine)
	state, err := io.ReadAll(from)
	require.NoError(t, err)
	assert.Empty(t, state)
}

func TestInspectRunningAndCorruptDataDirectory(t *testing.T) {
	t.Parallel()
	path := loneNode(t, "alice = 100\nbob = 1\n")
	stop := startNode(t, path, "N1", true)
	code, _, stderr := cluster(t, "transfer", "--config", path, "--timeout", "60s", "alice", "bob", "1")
	require.Equal(t, 0, code, stderr)
	dir := filepath.Join(filepath.Dir(path), "data", "N1")
	assert.FileExists(t, filepath.Join(dir, ".gitignore"))
	code, stdout, stderr := cluster(t, "inspect", dir)
	require.Equal(t, 0, code, stderr)
	assert.Regexp(t, regexp.MustCompile(
		`(?s)^disk        [0-9a-f]+ of N1, cluster "test"\n.*members     \[N1\] in slot .*\nvotes       \d+, in slots 1 to \d+\..*\ndamaged     nothing\n$`),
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

func TestLocalBackupOfALearnerThatHasLostItsVoters(t *testing.T) {
	t.Parallel()
	path, file := loneNode(t, "alice = 100\n"), filepath.Join(t.TempDir(), "backup")
	writeFile(t, path, readFile(t, path)+nodeSection(t, "N2")+"learner = true\n")
	stop := startNode(t, path, "N1", false)
	startServer(t, path, "serve", "--node", "N2")
	succeed(t, path, "init")
	awaitStatus(t, path, `^N2 +follows N1, learner `)
	stop()

	assert.Contains(t, fail(t, path, "backup", "--local", "N3"), "not among the configured nodes")
	code, _, stderr := cluster(t, "backup", "--config", path, "--local", "N2", "--to", file)
	require.Zero(t, code, stderr)
	assert.Contains(t, stderr, "may lack acknowledged writes")
	next := loneNode(t, "")
	startRestored(t, next, file)
	assert.Equal(t, "alice 100\n", succeed(t, next, "balance", "alice"))
}
