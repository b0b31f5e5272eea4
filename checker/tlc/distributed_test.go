package tlc

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// A server and a worker check a small model, whose pin is deliberately off by one.
func TestLongDistributedComparesStateCount(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Parallel()
	e := Entry{Name: "alone", Module: "MCLogAlone.tla", Cfg: "models/MCLogAlone.cfg", Expect: ExpectPass, HeapMB: 256,
		Distinct: 2292}
	var told int
	o := Options{Dir: testenv.Path("spec"), Distributed: 1, Port: freePort(t)}
	checks, err := checkModelsDistributed(t.Context(), o, []Entry{e}, Reporter{Done: func(Check) { told++ }})
	require.NoError(t, err)
	require.Len(t, checks, 1)
	require.Equal(t, 1, told)
	require.Equal(t, []string{"distinct: pinned 2292, found 2291"}, checks[0].Failures)
}

// The server listens only on the loopback interface. The worker waits until the test has seen that.
func TestLongDistributedServerListensOnLoopback(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	m := spec("Counter", "Counter")
	r, err := m.withWorkDir(t.Context(), func(ctx context.Context, toolbox Toolbox, dir string) (Result, error) {
		ports, err := freeport.Take(1)
		require.NoError(t, err)
		port, err := strconv.Atoi(ports[0])
		require.NoError(t, err)
		pid := filepath.Join(dir, "pid")
		return m.serve(ctx, 1, dir, func(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
			java, err := m.distributedProcess(ctx, toolbox, filepath.Join(dir, name), ports[0], args)
			if name == "server" {
				return shell(ctx, `echo $$ >"$0" && exec "$@"`, append([]string{pid}, java.Args...)...), err
			}
			worker := shell(ctx, `read _ && exec "$@"`, append([]string{name}, java.Args...)...)
			wait, sees := io.Pipe()
			worker.Stdin = wait
			go func() {
				var at []string
				for ctx.Err() == nil && !slices.ContainsFunc(at, func(a string) bool {
					return strings.HasSuffix(a, fmt.Sprintf(":%04X", port))
				}) {
					time.Sleep(20 * time.Millisecond)
					at = listenAddresses(pid)
				}
				for _, address := range at {
					assert.Regexp(t, "0100007F:", address, "not 127.0.0.1 or its IPv6 mapping")
				}
				_, _ = io.WriteString(sees, "go\n")
				_ = sees.Close()
			}()
			return worker, err
		})
	})
	require.NoError(t, err)
	require.EqualValues(t, 6, r.Distinct)
}

func shell(ctx context.Context, script string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "sh", append([]string{"-c", script}, args...)...)
}

// listenAddresses returns the listening sockets of the process whose ID is in file, in the
// hexadecimal format of /proc.
func listenAddresses(file string) (at []string) {
	pid, _ := os.ReadFile(file)
	process := filepath.Join("/proc", strings.TrimSpace(string(pid)))
	open, _ := filepath.Glob(process + "/fd/*")
	var sockets []string
	for _, file := range open {
		target, _ := os.Readlink(file)
		sockets = append(sockets, target)
	}
	for _, table := range []string{"/net/tcp", "/net/tcp6"} {
		text, _ := os.ReadFile(process + table)
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); f[3] == "0A" && slices.Contains(sockets, "socket:["+f[9]+"]") {
				at = append(at, f[1])
			}
		}
	}
	return at
}

func TestDistributedErrors(t *testing.T) {
	t.Parallel()
	_, err := RunDistributed(t.Context(), spec("Counter", "Spec"), 0)
	require.EqualError(t, err, "distributed mode needs at least 1 worker, not 0")
	var input *InputError
	_, err = RunDistributed(t.Context(), spec("Nope", "Spec"), 1)
	require.ErrorAs(t, err, &input)
	live, err := Entry{Module: "MCLive.tla", Cfg: "models/MCLiveL7.cfg"}.model(testenv.Path("spec"), 1)
	require.NoError(t, err)
	_, err = RunDistributed(t.Context(), live, 1)
	require.ErrorContains(t, err, "MCLiveL7.cfg: use INIT and NEXT instead of SPECIFICATION")
}

// A server whose workers have all failed would wait forever.
func TestDistributedWorkersFail(t *testing.T) {
	t.Parallel()
	m := spec("Counter", "Counter")
	for _, script := range []string{
		"echo no memory >&2; exit 3",
		"echo no memory >&2", // Java's exit code after an exception in a thread
	} {
		_, err := m.serve(t.Context(), 2, t.TempDir(),
			func(ctx context.Context, name string, _ ...string) (*exec.Cmd, error) {
				if name == "server" {
					return shell(ctx, "exec sleep 600"), nil
				}
				return shell(ctx, script), nil
			})
		var cut *CutOffError
		require.ErrorAs(t, err, &cut)
		require.ErrorContains(t, err, "all workers failed: exit status ")
		require.ErrorContains(t, err, ": no memory")
	}
}

func freePort(t *testing.T) string {
	ports, err := freeport.Take(1)
	require.NoError(t, err)
	return ports[0]
}
