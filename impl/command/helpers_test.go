package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
)

// TestMain lets the test binary act as the cluster command when it is started under that name.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "cluster" {
		hostname = func() (string, error) { return os.Getenv("HOSTNAME"), nil }
		Main()
	}
	os.Exit(m.Run())
}

// cluster runs the command in this process.
func cluster(t *testing.T, args ...string) (code int, stdout, stderr string) {
	var out, errOut strings.Builder
	code = run(t.Context(), append([]string{"cluster"}, args...), &out, &errOut)
	return code, out.String(), errOut.String()
}

// withConfig inserts the flags that tests need into a command line. A command that contacts the
// cluster gets a timeout that only a defect can reach.
func withConfig(path string, args []string) []string {
	flags := []string{"--config", path}
	if !slices.Contains([]string{"keys", "serve", "restore"}, args[0]) {
		flags = append(flags, "--timeout", await.Limit.String())
	}
	return slices.Insert(slices.Clone(args), 1, flags...)
}

// succeed runs a command with a configuration file and returns its output.
func succeed(t *testing.T, path string, args ...string) string {
	t.Helper()
	code, stdout, stderr := cluster(t, withConfig(path, args)...)
	require.Zero(t, code, "%v: %s", args, stderr)
	return stdout
}

// fail runs a command that must exit with code 2, and returns the last line of its standard error.
func fail(t *testing.T, path string, args ...string) string {
	t.Helper()
	code, _, stderr := cluster(t, withConfig(path, args)...)
	require.Equal(t, 2, code, "%v: %s", args, stderr)
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	return lines[len(lines)-1]
}

func writeConfig(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "cluster.toml")
	writeFile(t, path, text)
	return path
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func freePorts(t *testing.T, n int) []string {
	ports, err := freeport.Take(n)
	require.NoError(t, err)
	return ports
}

func nodeSection(t *testing.T, name string) string {
	ports := freePorts(t, 2)
	return fmt.Sprintf("\n[nodes.%s]\naddress = '127.0.0.1:%s'\nhttp = '127.0.0.1:%s'\n", name, ports[0], ports[1])
}

// configure writes the file of a cluster with n nodes on free ports, and creates its keys.
func configure(t *testing.T, n int, settings string) (path string) {
	text := "cluster = 'test'\n" + settings
	for i := range n {
		text += nodeSection(t, fmt.Sprint("N", i+1))
	}
	path = writeConfig(t, text)
	succeed(t, path, "keys")
	return path
}

const twoAccounts = "[accounts]\nalice = 100\nbob = 100\n"

// localCluster configures a bank on three nodes.
func localCluster(t *testing.T) (path string) { return configure(t, 3, twoAccounts) }

// loneNode configures a bank on one node.
func loneNode(t *testing.T, accounts string) (path string) {
	return configure(t, 1, "[accounts]\n"+accounts)
}

func dataDir(path, node string) string { return filepath.Join(filepath.Dir(path), "data", node) }

// startServer runs a command in the background until the test ends or stop is called. It returns
// when the node serves clients, so that a test may then change the files that the node has read.
func startServer(t *testing.T, path string, args ...string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	exited, log := make(chan int, 1), &serverLog{Writer: t.Output()}
	go func() { exited <- run(ctx, append([]string{"cluster"}, withConfig(path, args)...), log, log) }()
	stop = sync.OnceFunc(func() {
		cancel()
		assert.Zero(t, <-exited, args)
	})
	t.Cleanup(stop)

	await.Until(t, fmt.Sprint(args, " to start"), func() bool { return log.serving.Load() || len(exited) > 0 })
	require.True(t, log.serving.Load(), "%v has exited before it served clients", args)
	return stop
}

// A serverLog passes a node's log on, and notices the line that ends the node's start.
type serverLog struct {
	io.Writer
	serving atomic.Bool
}

func (l *serverLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("serving clients")) {
		l.serving.Store(true)
	}
	return l.Writer.Write(line)
}

func startNode(t *testing.T, path, name string, bootstrap bool) (stop func()) {
	flag := "--join"
	if bootstrap {
		flag = "--bootstrap"
	}
	return startServer(t, path, "serve", "--node", name, flag)
}

func startRestored(t *testing.T, path, backup string) (stop func()) {
	return startServer(t, path, "restore", "--node", "N1", backup)
}

// startCluster starts three nodes and waits until all vote. It returns their stop functions.
func startCluster(t *testing.T, path string) (stop map[string]func()) {
	stop = map[string]func(){}
	for _, name := range []string{"N1", "N2", "N3"} {
		stop[name] = startNode(t, path, name, false)
	}
	succeed(t, path, "init")
	awaitVotes(t, path)
	return stop
}

// poll waits for a condition that is expensive to check.
func poll(t *testing.T, what string, condition func() bool) {
	t.Helper()
	await.Until(t, what, func() bool {
		if condition() {
			return true
		}
		time.Sleep(50 * time.Millisecond)
		return false
	})
}

// statusOutput returns what "cluster status" prints, even if no node responds.
func statusOutput(t *testing.T, path string, flags ...string) string {
	_, stdout, _ := cluster(t, withConfig(path, append([]string{"status"}, flags...))...)
	return stdout
}

func awaitReports(t *testing.T, path, what string, condition func([]report) bool) {
	t.Helper()
	poll(t, what, func() bool {
		var reports []report
		require.NoError(t, json.Unmarshal([]byte(statusOutput(t, path, "--json")), &reports))
		return condition(reports)
	})
}

// awaitVotes waits until all nodes vote, are ready, and have applied the same slots.
func awaitVotes(t *testing.T, path string) {
	t.Helper()
	awaitReports(t, path, "all nodes to vote", func(reports []report) bool {
		return !slices.ContainsFunc(reports, func(r report) bool {
			return r.Status == nil || !r.Status.Votes || r.Status.Unready != "" || r.Status.Slot != reports[0].Status.Slot
		})
	})
}

// awaitStatus waits until the output of "cluster status" matches a pattern.
func awaitStatus(t *testing.T, path, pattern string, flags ...string) {
	t.Helper()
	poll(t, "status "+pattern, func() bool {
		return regexp.MustCompile("(?m)" + pattern).MatchString(statusOutput(t, path, flags...))
	})
}
