package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("KVSTORE_MAIN") != "" {
		main()
		return
	}
	m.Run()
}

// A node is a process of the service.
type node struct {
	pid int
	url string
}

// startAll runs the command that starts three processes.
func startAll(t *testing.T, args ...string) (nodes []node, stop func()) {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "KVSTORE_MAIN=1"), t.Output()
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	stop = sync.OnceFunc(func() {
		assert.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		assert.NoError(t, cmd.Wait())
	})
	t.Cleanup(stop)

	lines := bufio.NewReader(stdout)
	nodes = make([]node, 3)
	for i := range nodes {
		_, err := fmt.Fscanf(lines, "N%d is process %d, at %s\n", new(int), &nodes[i].pid, &nodes[i].url)
		require.NoError(t, err)
	}
	return nodes, stop
}

// do repeats a request until it has a final response. The test has one client, whose repeated
// writes are harmless.
func (n node) do(t *testing.T, method, path, body string) (code int, text string) {
	await.Until(t, method+" "+n.url+path, func() bool {
		request, err := http.NewRequestWithContext(await.Context(t), method, n.url+path, strings.NewReader(body))
		require.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		data, err := io.ReadAll(response.Body)
		code, text = response.StatusCode, string(data)
		return err == nil && code < 500
	})
	return code, text
}

func (n node) expect(t *testing.T, method, key, value string, wantCode int) {
	t.Helper()
	code, text := n.do(t, method, "/keys/"+key, value)
	require.Equal(t, wantCode, code, text)
}

func (n node) expectValue(t *testing.T, key, want string) {
	t.Helper()
	code, text := n.do(t, "GET", "/keys/"+key, "")
	require.Equal(t, http.StatusOK, code, text)
	require.Equal(t, want, text)
}

// awaitLeader returns the index of the leader, once the cluster tolerates its failure.
func awaitLeader(t *testing.T, nodes []node) (leader int) {
	await.Until(t, "a leader that may fail", func() bool {
		leader = (leader + 1) % len(nodes)
		_, text := nodes[leader].do(t, "GET", "/status", "")
		var s member.Status
		require.NoError(t, json.Unmarshal([]byte(text), &s))
		return s.Leads && s.Tolerance != nil && s.Tolerance.Failures == 1
	})
	return leader
}

func TestServiceSurvivesTheDeathOfItsLeader(t *testing.T) {
	ports, err := freeport.Take(6)
	require.NoError(t, err)
	addresses := func(ports []string) string { return "127.0.0.1:" + strings.Join(ports, ",127.0.0.1:") }
	args := []string{"-dir", t.TempDir(), "-peers", addresses(ports[:3]), "-http", addresses(ports[3:])}
	nodes, stop := startAll(t, append(args, "-init")...)

	i := awaitLeader(t, nodes)
	leader, second, third := nodes[i], nodes[(i+1)%3], nodes[(i+2)%3]
	leader.expect(t, "PUT", "a/b", "binary \xff", http.StatusNoContent)
	for _, key := range []string{"a//b", "a/./b", "c/../a/b", "/a/b", "a/b/", testenv.Path("impl/cmd"), "/", ""} {
		leader.expect(t, "PUT", key, key, http.StatusNoContent)
		leader.expectValue(t, key, key)
	}
	leader.expect(t, "PUT", "empty", "", http.StatusNoContent)
	leader.expect(t, "PUT", "%ff", "", http.StatusBadRequest)
	leader.expect(t, "PUT", "large", strings.Repeat("x", maxValueSize+1), http.StatusRequestEntityTooLarge)
	leader.expect(t, "PUT", "large", strings.Repeat("x", maxValueSize), http.StatusNoContent)
	require.NoError(t, syscall.Kill(leader.pid, syscall.SIGKILL))

	second.expectValue(t, "a/b", "binary \xff")
	second.expect(t, "PUT", "after", "the kill", http.StatusNoContent)
	third.expect(t, "DELETE", "large", "", http.StatusNoContent)
	third.expectValue(t, "after", "the kill")

	stop()
	nodes, _ = startAll(t, args...)
	nodes[i].expectValue(t, "after", "the kill")
	nodes[i].expectValue(t, "empty", "")
	nodes[i].expect(t, "GET", "large", "", http.StatusNotFound)
}

func TestStopReportsADamagedDirectory(t *testing.T) {
	ports, err := freeport.Take(2)
	require.NoError(t, err)
	dir, address := t.TempDir(), "127.0.0.1:"+ports[1]
	cmd := exec.CommandContext(await.Context(t), os.Args[0], "-node=1", "-init", "-dir", dir,
		"-peers", "127.0.0.1:"+ports[0], "-http", address)
	cmd.Env, cmd.Stderr = append(os.Environ(), "KVSTORE_MAIN=1"), t.Output()
	require.NoError(t, cmd.Start())
	node{url: "http://" + address}.expect(t, "PUT", "color", "blue", http.StatusNoContent)

	logs, _ := filepath.Glob(dir + "/N1/log-*")
	for _, log := range logs {
		_ = os.Truncate(log, 1) // A checkpoint may have removed it, and then there is no rescue.
	}
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	exit := cmd.Wait()
	rescues, _ := filepath.Glob(dir + "/N1/rescue-*.backup")
	require.Equal(t, len(rescues) > 0, exit != nil, "exit: %v", exit)
}

func TestRestoreReplacesTheState(t *testing.T) {
	from, to := &store{map[string][]byte{"a": {0xff}}}, &store{map[string][]byte{"b": nil}}
	require.NoError(t, to.Restore(from.Snapshot()))
	assert.Equal(t, from, to)
}
