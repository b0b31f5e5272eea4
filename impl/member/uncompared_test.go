package member_test

import (
	"bufio"
	"encoding/gob"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// A gobTable counts its commands. Its snapshots differ from call to call by the order of the map, and
// from process to process by gob's type numbers.
type gobTable struct{ Counts map[string]int }

func (g *gobTable) Apply(key string) string {
	g.Counts[key]++
	return ""
}

func (g *gobTable) Read(string) string { return fmt.Sprint(g.Counts) }

func (g *gobTable) Snapshot() string {
	var b strings.Builder
	_ = gob.NewEncoder(&b).Encode(g)
	return b.String()
}

func (g *gobTable) Restore(snapshot string) error { return g.load(strings.NewReader(snapshot)) }

func (g *gobTable) load(r io.Reader) error {
	clear(g.Counts)
	return gob.NewDecoder(r).Decode(g)
}

// A streamingGobTable encodes its frozen state anew at each write, like an FSM of hashicorp/raft.
type streamingGobTable struct{ *gobTable }

func (g streamingGobTable) RestoreFrom(r io.Reader) error { return g.load(r) }

func (g streamingGobTable) Stream() func(io.Writer) error {
	frozen := gobTable{maps.Clone(g.Counts)}
	return func(w io.Writer) error { return gob.NewEncoder(w).Encode(frozen) }
}

// gobNodeVariable makes the test a node. It holds "ID PORT PORT PORT".
const gobNodeVariable = "MULTIPAXOS_TEST_GOB_NODE"

// serveGobNode runs in the cluster's directory. It answers each line of its input, and ends with that.
func serveGobNode(t *testing.T, streams bool, id int, ports []string) {
	for _, value := range []any{[1]bool{}, [2]bool{}, [3]bool{}}[:id] {
		require.NoError(t, gob.NewEncoder(io.Discard).Encode(value))
	}
	var machines atomic.Int64
	o := member.Options{Cluster: "gob", Self: paxos.NodeID(id), Members: map[paxos.NodeID]string{}, Dir: fmt.Sprint(id),
		CompareEvery: -1, CheckpointBytes: 256, Window: 16,
		Log: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
		Machine: func() paxos.StateMachine {
			machines.Add(1)
			if streams {
				return streamingGobTable{&gobTable{map[string]int{}}}
			}
			return &gobTable{map[string]int{}}
		}}
	for i, port := range ports {
		o.Members[paxos.NodeID(i+1)] = "127.0.0.1:" + port
	}
	_, err := os.Stat(o.Dir)
	if o.Bootstrap = id == 1 && err != nil; o.Bootstrap {
		backup, _ := os.ReadFile("backup") // only a restored cluster has one
		o.Restore = string(backup)
	}
	o.Join = !o.Bootstrap
	m, err := member.Start(o)
	require.NoError(t, err)
	defer m.Close()

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var response string
		switch ctx := await.Context(t); lines.Text() {
		case "read":
			await.Until(t, "a vote", func() bool { return m.Status().Votes })
			response, err = m.Read(ctx, "")
		case "checkpoint":
			response = fmt.Sprintf("%09d", m.Status().Checkpoint)
		case "slot":
			response = fmt.Sprintf("%09d", m.Status().Slot)
		case "machines":
			response = fmt.Sprintf("%09d", machines.Load())
		case "backup":
			var backup strings.Builder
			require.NoError(t, m.Backup(ctx, &backup))
			err = os.WriteFile("backup", []byte(backup.String()), 0o600)
		default:
			response, err = m.Invoke(ctx, lines.Text())
		}
		require.NoError(t, err)
		require.Empty(t, m.Status().Differ)
		fmt.Println("=", response)
	}
}

type gobNode struct {
	ask  func(request string) string
	kill func()
}

func startGobNode(t *testing.T, dir string, id int, ports []string) gobNode {
	program, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(program, "-test.short=false", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	cmd.Dir, cmd.Stderr = dir, t.Output()
	cmd.Env = append(os.Environ(), fmt.Sprint(gobNodeVariable, "=", id, " ", strings.Join(ports, " ")))
	requests, err := cmd.StdinPipe()
	require.NoError(t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill := func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(kill)

	responses := bufio.NewReader(output)
	return gobNode{kill: kill, ask: func(request string) string {
		fmt.Fprintln(requests, request)
		line, _ := responses.ReadString('\n')
		response, ok := strings.CutPrefix(line, "=")
		if !ok {
			rest, _ := io.ReadAll(responses)
			t.Fatalf("N%d has failed at %q: %s%s", id, request, line, rest)
		}
		return strings.TrimSpace(response)
	}}
}

func TestLongSnapshotsMayVaryWithoutComparisons(t *testing.T) {
	testenv.Need(t, testenv.CI)
	node := strings.Fields(os.Getenv(gobNodeVariable))
	for _, method := range []string{"Snapshot", "Stream"} {
		t.Run(method, func(t *testing.T) {
			if len(node) > 0 {
				serveGobNode(t, method == "Stream", int(node[0][0]-'0'), node[1:])
			} else {
				runGobCluster(t)
			}
		})
	}
}

func runGobCluster(t *testing.T) {
	ports, err := freeport.Take(3)
	require.NoError(t, err)
	dir, restoredDir := t.TempDir(), t.TempDir()
	nodes, want := map[int]gobNode{}, map[string]int{}
	write := func() {
		for i := range 50 {
			key := fmt.Sprint("key ", i)
			nodes[2].ask(key)
			want[key]++
		}
	}
	requireState := func(when string) {
		for id, n := range nodes {
			require.Equal(t, fmt.Sprint(want), n.ask("read"), "N%d %s", id, when)
		}
	}
	restartAll := func(dir string) {
		for _, n := range nodes {
			n.kill()
		}
		for id := 1; id <= 3; id++ {
			nodes[id] = startGobNode(t, dir, id, ports)
		}
	}
	awaitCheckpoints := func() {
		write()
		slot := nodes[2].ask("slot")
		for _, n := range nodes {
			await.Until(t, "a checkpoint", func() bool {
				write()
				return n.ask("checkpoint") > slot
			})
		}
	}

	restartAll(dir)
	requireState("at the start")
	awaitCheckpoints()
	restartAll(dir)
	requireState("after a restart")

	nodes[3].kill()
	delete(nodes, 3)
	awaitCheckpoints()
	for _, n := range nodes {
		n.kill()
	}
	nodes[3] = startGobNode(t, dir, 3, ports) // alone, so that it cannot have a peer's snapshot yet
	machines := nodes[3].ask("machines")
	nodes[1], nodes[2] = startGobNode(t, dir, 1, ports), startGobNode(t, dir, 2, ports)
	requireState("after a transfer")
	require.Greater(t, nodes[3].ask("machines"), machines, "N3 has needed no snapshot")

	nodes[3].ask("backup")
	require.NoError(t, os.Rename(filepath.Join(dir, "backup"), filepath.Join(restoredDir, "backup")))
	restartAll(restoredDir)
	requireState("after a restore")
	write()
	requireState("at the end")
}
